"""A bank on loopback. It stores its answer to each idempotency key, and replays it until it forgets the key.

POST /transfers?reference=&key=&amount= answers 200 with a receipt, 402 for a refusal, 503 if it did nothing, and 500
for an error that says nothing about the money. 423 says that it is closed, and that the key is used up.
GET /transfers?reference= answers 200 with the receipt, or 404.
GET /transfers?notice=N answers with the reference and the receipt of one of the payments that were returned, or 404.
"""

import collections
import decimal
import socket
import socketserver
import threading
import urllib.parse

import loopback
from waiting import eventually

ACCOUNT = "110-222-333333"  # which its errors name, and which must stay out of Kafka and the logs


class Bank(socketserver.ThreadingMixIn, loopback.Server):
    daemon_threads = True

    class Handler(loopback.Handler):
        def do_POST(self):
            self.answer(self.server.transfer)

        def do_GET(self):
            self.answer(self.server.look_up)

        def answer(self, call):
            status, text = call(**dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(self.path).query)))
            if status is not None:  # otherwise the caller times out
                self.reply(status, text or f"the account {ACCOUNT} has a problem")

    def __init__(self):
        super().__init__(self.Handler)
        self.url, self.lock = f"http://127.0.0.1:{self.server_port}/transfers", threading.RLock()
        self.paid = collections.defaultdict(list)
        """The amounts that have left, by reference."""
        self.receipts, self.currencies, self.returned = {}, {}, []
        self.calls, self.answers = collections.defaultdict(list), {}
        self.is_down, self.forgets, self.connections = False, False, set()
        self.fate = lambda reference: "ok"
        """ok, refused, unavailable, closed, error, bounced (returned at once), or a time-out: lost or unanswered."""
        self.lookup = lambda reference: "found" if self.paid.get(reference) else "none"

    def process_request(self, request, address):
        self.connections.add(request)
        super().process_request(request, address)

    def shutdown_request(self, request):
        super().shutdown_request(request)
        self.connections.discard(request)

    def drain(self):
        """Returns once every request that has been sent until now is carried out."""
        with socket.create_connection(self.server_address) as last:
            last.sendall(b"GET /transfers?reference=- HTTP/1.0\r\n\r\n")
            last.recv(1)
        earlier = set(self.connections)
        eventually(lambda: not earlier & self.connections)

    def transfer(self, reference, key, amount, currency=None):
        fate = "unavailable" if self.is_down else self.fate(reference)
        with self.lock:
            self.calls[reference].append(key)
            if fate == "closed":
                return 423, None
            if fate in ("unavailable", "lost"):
                return (503 if fate == "unavailable" else None), None
            if self.forgets or key not in self.answers:
                self.answers[key] = {"refused": (402, None), "error": (500, None)}.get(fate, (200, f"r-{key}"))
                if self.answers[key][0] == 200:
                    self.paid[reference].append(decimal.Decimal(amount))
                    self.receipts[reference], self.currencies[reference] = f"r-{key}", currency
                    self.returned += [reference] * (fate == "bounced")
            return (None, None) if fate == "unanswered" else self.answers[key]

    def look_up(self, reference=None, notice=None):
        with self.lock:
            if notice:
                one = self.returned[int(notice) % len(self.returned)] if self.returned else None
                return (200, f"{one} {self.receipts[one]}") if one else (404, None)
            self.calls[reference].append("find")
            found = "error" if self.is_down else self.lookup(reference)
            answers = {"none": (404, None), "error": (503, None), "returned": (200, "r-returned")}
            return answers.get(found, (200, self.receipts.get(reference, "r-found")))

    def give_back(self, reference):
        """Returns the receipt. A lookup still finds the payment."""
        with self.lock:
            self.returned += [reference] * (reference not in self.returned)
            return self.receipts[reference]

    def received(self, prefix):
        """By payee."""
        with self.lock:
            return {key.removeprefix(prefix): list(paid) for key, paid in self.paid.items() if key.startswith(prefix)}
