"""A bank for the example applications. It listens on loopback, and keeps its payments in memory.

python3 examples/bank.py PORT

POST /transfers              pays {account, amount, reference}; needs the header Idempotency-Key
GET  /transfers?reference=R  finds one payment
GET  /transfers              lists all payments
"""

import argparse
import json
import threading
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qs, urlsplit

FIELDS = ("account", "amount", "reference")

Answer = tuple[HTTPStatus, object]


class Bank(ThreadingHTTPServer):
    request_queue_size = 128  # every thread of a worker may connect at once

    def __init__(self, port: int) -> None:
        super().__init__(("127.0.0.1", port), Handler)
        self.lock = threading.Lock()
        self.payments: list[dict[str, Any]] = []
        self.ids: dict[str, str] = {}  # by reference
        self.answers: dict[str, Answer] = {}  # by idempotency key

    def pay(self, key: str, order: dict[str, Any]) -> Answer:
        with self.lock:
            if key not in self.answers:
                self.answers[key] = self._book(order)
            return self.answers[key]

    def _book(self, order: dict[str, Any]) -> Answer:
        """A new key pays again even under a known reference, so that the list shows each double payment."""
        if order["account"].startswith("closed"):
            return HTTPStatus.UNPROCESSABLE_ENTITY, {"error": "account closed"}
        number = f"payment-{len(self.payments) + 1}"
        self.payments.append({"id": number, **order})
        self.ids.setdefault(order["reference"], number)
        return HTTPStatus.CREATED, {"id": number}

    def find(self, reference: str) -> Answer:
        with self.lock:
            number = self.ids.get(reference)
        return (HTTPStatus.OK, {"id": number}) if number else (HTTPStatus.NOT_FOUND, {"error": "no such transfer"})

    def statement(self) -> Answer:
        with self.lock:
            return HTTPStatus.OK, list(self.payments)


def parse_order(body: bytes) -> dict[str, Any] | None:
    try:
        given = json.loads(body)
        order = {field: given[field] for field in FIELDS}
    except ValueError, KeyError, TypeError:
        return None
    return order if isinstance(order["account"], str) and isinstance(order["reference"], str) else None


class Handler(BaseHTTPRequestHandler):
    server: Bank

    def do_POST(self) -> None:
        order = parse_order(self.rfile.read(int(self.headers.get("Content-Length", 0))))
        key = self.headers.get("Idempotency-Key")
        if self.path != "/transfers":
            self.answer(HTTPStatus.NOT_FOUND, {"error": "no such path"})
        elif not order or not key:
            needs = f"a transfer needs the headers Idempotency-Key and Content-Length, and JSON with {FIELDS}"
            self.answer(HTTPStatus.BAD_REQUEST, {"error": needs})
        else:
            self.answer(*self.server.pay(key, order))

    def do_GET(self) -> None:
        url = urlsplit(self.path)
        if url.path != "/transfers":
            self.answer(HTTPStatus.NOT_FOUND, {"error": "no such path"})
        elif references := parse_qs(url.query, keep_blank_values=True).get("reference"):
            self.answer(*self.server.find(references[0]))
        else:
            self.answer(*self.server.statement())

    def answer(self, status: HTTPStatus, value: object) -> None:
        body = json.dumps(value).encode()
        self.send_response(status)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.send_header("Connection", "close")  # Otherwise Java's client may reuse the closing socket.
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description="A bank for the example applications.")
    parser.add_argument("port", type=int)
    with Bank(parser.parse_args().port) as bank:
        bank.serve_forever()
