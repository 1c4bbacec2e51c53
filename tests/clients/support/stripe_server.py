"""The part of Stripe's API that a payout needs, on loopback, after Stripe's public documentation.

A key's first answer is stored once its endpoint has begun, and is replayed, also an error. The rate limiter
comes before that.
"""

import collections
import hashlib
import hmac
import json
import time
import urllib.parse

import loopback

SECRET = "whsec_local"


def error(status, code, kind="invalid_request_error"):
    return status, {"error": {"type": kind, "code": code, "message": code}}


class Stripe(loopback.Server):
    class Handler(loopback.Handler):
        def do_GET(self):
            address = urllib.parse.urlsplit(self.path)
            self.answer(self.server.get, address.path, address.query)

        def do_POST(self):
            self.answer(self.server.post, self.path, self.rfile.read(int(self.headers["Content-Length"])).decode())

        def answer(self, call, path, fields):
            self.server.requests.append(path)
            found = call(path.removeprefix("/v1/"), dict(urllib.parse.parse_qsl(fields)), self.headers)
            if found:  # otherwise the answer is lost
                self.reply(found[0], json.dumps(found[1]))

    def __init__(self):
        super().__init__(self.Handler)
        self.url, self.answers = f"http://127.0.0.1:{self.server_port}", {}
        self.objects, self.closed = {"transfers": [], "payouts": []}, set()
        self.requests = []
        self.balances = collections.Counter()
        """By account and currency. The platform's account is None."""
        self.faults = collections.defaultdict(list)
        """What happens to the next requests to an endpoint: limited, lost, crashed, or drained by another request."""
        self.lags, self.disconnected = False, set()
        self.pending = set()
        """The accounts whose funds are not available yet."""

    def get(self, path, fields, headers):
        if (account := headers["Stripe-Account"]) in self.disconnected:
            return error(403, "account_invalid")
        if path == "balance":
            own = [{"amount": amount, "currency": key[1]} for key, amount in self.balances.items() if key[0] == account]
            available, pending = ([], own) if account in self.pending else (own, [])
            return 200, {"object": "balance", "available": available, "pending": pending}
        since = int(fields.pop("created[gte]", 0))
        wanted = {name: fields[name] for name in fields.keys() - {"limit"}} | {"account": headers["Stripe-Account"]}
        found = [one for one in self.objects[path] if wanted.items() <= one.items() and not self.lags]
        found = [one for one in found if one["created"] >= since]
        return 200, {"object": "list", "data": found[::-1], "has_more": False, "url": f"/v1/{path}"}

    def post(self, path, fields, headers):
        fault, key = self.faults[path].pop(0) if self.faults[path] else None, headers["Idempotency-Key"]
        if headers["Stripe-Account"] in self.disconnected:
            return error(403, "account_invalid")
        if fault == "limited":
            return error(429, "rate_limit")
        if fault == "drained":
            self.balances[None, fields["currency"]] = 0
        if key not in self.answers:
            crash = error(500, "crash", "api_error") if fault == "crashed" else None
            self.answers[key] = fields, crash or self.create(path, fields, headers["Stripe-Account"])
        first, answer = self.answers[key]
        return None if fault == "lost" else answer if first == fields else error(400, "reuse", "idempotency_error")

    def create(self, path, fields, account):
        amount, currency = int(fields["amount"]), fields["currency"]
        if account in self.closed:
            return error(400, "bank_account_unusable")
        if fields.get("destination") in self.disconnected:
            return error(403, "account_invalid")
        if self.balances[account, currency] < amount or account in self.pending:
            return error(400, "balance_insufficient")
        self.balances[account, currency] -= amount
        self.balances[fields.get("destination", "banks"), currency] += amount
        own = {"id": f"{path[:2]}_{len(self.objects[path])}", "object": path[:-1], "account": account, "amount": amount}
        reference = {"reference": fields["metadata[reference]"]} if "metadata[reference]" in fields else {}
        own |= {"amount_reversed": 0, "status": "pending", "failure_code": None, "metadata": reference}
        own["created"] = int(time.time())
        self.objects[path].append(fields | own)
        return 200, fields | own

    def fail(self, payout):
        """Returns the body and the signature of its event."""
        payout |= {"status": "failed", "failure_code": "account_closed"}
        self.balances[payout["account"], payout["currency"]] += payout["amount"]
        self.balances["banks", payout["currency"]] -= payout["amount"]
        return self.failure_event(payout, livemode=True)

    def failure_event(self, payout, livemode):
        event = {"id": "evt_1", "object": "event", "type": "payout.failed", "livemode": livemode}
        body = json.dumps(event | {"data": {"object": payout}})
        now = int(time.time())
        return body, f"t={now},v1={hmac.new(SECRET.encode(), f'{now}.{body}'.encode(), hashlib.sha256).hexdigest()}"

    def holdings(self):
        """What has left the platform, by account and currency."""
        return {
            f"{account} {currency}": amount
            for (account, currency), amount in self.balances.items()
            if account and amount
        }
