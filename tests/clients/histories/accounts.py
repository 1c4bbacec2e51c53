"""The bank of the search, and what the checker knows about each payee's money. It reads nothing of Leasehold's."""

import dataclasses
import secrets
import socketserver
import threading
import time
import urllib.parse

import loopback

REFUSED, CLOSED, UNAVAILABLE, UNCLEAR, NOT_FOUND = ((status, "no") for status in (402, 423, 503, 500, 404))


@dataclasses.dataclass
class Payment:
    reference: str
    amount: int
    receipt: str = dataclasses.field(default_factory=lambda: secrets.token_hex(8))
    made_at: float = dataclasses.field(default_factory=time.time)
    is_returned: bool = False
    is_return_known: bool = False
    """Whether the application has been told of the return, and no restore can have lost the notice."""


class Account:
    """One payee's money in one currency. `key` is the end of its transfer's name."""

    def __init__(self, payee, currency, bank):
        self.key, self.bank = f"{payee}/{currency}", bank
        self.due = 0
        self.payments, self.by_hand = [], []
        self.correction = 0
        """What the operator has booked for a later period."""
        self.stops = set()
        """Why nothing may leave until a person asks for it."""
        self.is_dismissed = False
        self.dismissed_problem = None
        self.dismissed_amount = None
        """What the dismissed attempt had tried to pay. A redo's other amount is rightly listed again."""
        self.is_held = False
        self.faults = []
        self.answers = {}
        """What the bank repeats for each idempotency key."""
        self.broken_rules = []

    @property
    def standing(self):
        """The payment that the payee holds, if any."""
        return next((one for one in self.payments if not one.is_returned), None)

    @property
    def total(self):
        return sum(one.amount for one in self.payments if not one.is_returned) + sum(self.by_hand)

    def check(self, holds, rule, finding):
        if not holds:
            self.broken_rules.append(f"{rule}: {finding}")

    def pay_by_hand(self, amount):
        self.check(not self.standing and not self.by_hand, "Once", "a second payment by hand was allowed")
        self.by_hand.append(amount)

    def send(self, reference, key, amount):
        if "unavailable" in self.faults:
            return UNAVAILABLE
        if "loses-request" in self.faults:
            return UNCLEAR
        answer = self.answers.get(key) or self._carry_out(reference, int(amount))
        # A worker that crashes before it stores a refusal must ask again, so each bank repeats one until it is listed.
        if self.bank == "keys" or answer == REFUSED:
            self.answers[key] = answer
        return UNCLEAR if "loses-answer" in self.faults else answer

    def _carry_out(self, reference, amount):
        self.check(not self.standing and not self.by_hand, "Once", "it was sent twice")
        self.check(amount == self.due and amount > 0, "Approved", f"{amount} was sent")
        self.check(not self.stops, "Stopped stays stopped", f"it was sent after {' and '.join(sorted(self.stops))}")
        self.check(not self.is_held, "Stopped stays stopped", "it was sent while held")
        if "closed" in self.faults:
            return CLOSED
        if "refuses" in self.faults:
            self.stops.add("a refusal")
            return REFUSED
        self.payments.append(Payment(reference, amount))
        return 200, self.payments[-1].receipt

    def find(self, reference, since):
        """As a bank that looks up by day, it finds nothing that is older than the caller says. Its clock is behind."""
        if "find-fails" in self.faults:
            return UNCLEAR
        found = [one for one in self.payments if one.reference == reference and one.made_at - 300 >= float(since)]
        return (200, found[-1].receipt) if found else NOT_FOUND


class Bank(socketserver.ThreadingMixIn, loopback.Server):
    """GET /send and GET /find call that method of the account that the query names."""

    daemon_threads = True

    class Handler(loopback.Handler):
        def do_GET(self):
            url = urllib.parse.urlsplit(self.path)
            fields = dict(urllib.parse.parse_qsl(url.query))
            with self.server.lock:
                account = self.server.accounts[fields.pop("account")]
                account.check(not self.server.is_paused, "Stopped stays stopped", "the bank was called in a pause")
                answer = account.send(**fields) if url.path == "/send" else account.find(**fields)
                self.server.before_answer()
            self.reply(*answer)

    def __init__(self):
        super().__init__(self.Handler)
        self.url, self.lock = f"http://127.0.0.1:{self.server_port}", threading.Lock()
        self.accounts = {}
        self.is_paused = False
        self.before_answer = lambda: None
