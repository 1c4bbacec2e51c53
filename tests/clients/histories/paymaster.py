"""A person who stops transfers, pays by hand and uploads batch files, and who believes each exit status."""

import contextlib
import http.client
import json
import secrets
from decimal import Decimal
from typing import NamedTuple

from leasectl import NO, YES, all_problems
from operators import Operator, in_parallel

NAME = "settlement/royalties"
JOB = f"{NAME}/"
BY_HAND = "cheque for "
"""With this before its reference, the bank's lookup does not find a payment by hand."""


class Line(NamedTuple):
    """A payment on the bank's statement, or in the books."""

    month: str
    payee: str
    amount: Decimal
    is_by_hand: bool

    @classmethod
    def of(cls, reference, amount, is_by_hand):
        month, _, payee = reference.partition(JOB)[2].partition("/payment-")[0].partition("/")
        return cls(month, payee, Decimal(amount), is_by_hand)


class Paymaster:
    def __init__(self, shop):
        self.shop = shop
        self.stops = set()
        """The month and the payee of each transfer that is stopped."""

    def read_statement(self):
        rows = self.shop.read_statement()
        return [Line.of(row["reference"], row["amount"], row["reference"].startswith(BY_HAND)) for row in rows]

    def read_books(self):
        """Returns the lines of each state."""
        books = {"paid": [], "returned": [], "unknown": [], "unexported": []}
        for row in self.shop.ctl("books", "payments", NAME, "-o", "json").check(YES).json:
            books[row["state"]].append(Line.of(row["reference"], row.get("amount") or 0, row.get("method") == "hand"))
        return books

    def stop(self, month, payee):
        """Like the next two methods, it returns the command's outcome."""
        done = self._operate("cancel", month, payee)
        if done.code == YES:
            self.stops.add((month, payee))
        return done

    def clear(self, month, payee):
        done = self._operate("retry", month, payee)
        if done.code == YES:
            self.stops.discard((month, payee))
        return done

    def pay_by_hand(self, month, payee, amount):
        done = self._operate("transfer resolve", month, payee, "--paid-elsewhere", "--amount", str(amount))
        if done.code == YES:
            self.stops.discard((month, payee))
            assert self._order(f"{BY_HAND}{JOB}{month}/{payee}", "a cheque", amount)
        return done

    def upload(self, month):
        self._upload(self._export(month))

    def reconcile(self, months):
        """After a restore, the bank's statement decides what the books cannot know."""
        statement = {(line.month, line.payee): line for line in self.read_statement()}
        undecided = [one for one in all_problems(self.shop.ctl) if one["problem"] == "transfer_undecided"]
        in_parallel(lambda problem: self._decide(problem, statement), undecided)
        for month in months:
            self._answer_for_lost_export(month, statement)

    def _answer_for_lost_export(self, month, statement):
        unknown = self._read_lost_export(month)
        if unknown and all((month, payee) in statement for payee in unknown):
            self.shop.operate("books", "export", JOB + month, "--sent")
            unknown = self._read_lost_export(month)
        for payee in unknown:
            if (line := statement.get((month, payee))) and self._resolve(month, payee).code == NO:
                self._resolve(month, payee, "--amount", str(line.amount)).check(YES)
        if any((month, payee) not in statement for payee in unknown):
            self.shop.operate("books", "export", JOB + month, "--not-sent").check(YES)

    def _read_lost_export(self, month):
        rows = self.shop.ctl("books", "payments", JOB + month, "-o", "json").json
        unknown = [row for row in rows if (row["state"], row.get("method")) == ("unknown", "file")]
        return [Line.of(row["reference"], 0, False).payee for row in unknown]

    def _resolve(self, month, payee, *options):
        return self._operate("transfer resolve", month, payee, "--sent", *options)

    def _decide(self, problem, statement):
        follow, transfer = Operator(self.shop, {}).follow, Line.of(problem["subject"], 0, False)[:2]
        if line := statement.get(transfer):
            if "--amount" in follow(problem, "--sent").err:
                follow(problem, "--sent", "--amount", str(line.amount)).check(YES)
        else:
            follow(problem, "--not-sent").check(YES)

    def _export(self, month, *options):
        done = self.shop.ctl("books", "export", JOB + month, "-o", "json", *options)
        assert done.code in (YES, NO), done
        return done.json if done.code == YES else []

    def _upload(self, rows):
        for row in rows:
            if not self._order(row["reference"], row["account"], row["amount"]):
                transfer = Line.of(row["reference"], 0, False)[:2]
                self._operate("transfer resolve", *transfer, "--returned").check(YES)

    def _order(self, reference, account, amount):
        """Returns whether the bank has paid. Its key is new, so a line that is uploaded twice is paid twice."""
        order = json.dumps({"reference": reference, "account": account, "amount": str(amount)}).encode()
        with contextlib.closing(http.client.HTTPConnection(self.shop.bank_url.removeprefix("http://"))) as bank:
            bank.request("POST", "/transfers", order, {"Idempotency-Key": secrets.token_hex(8)})
            return bank.getresponse().status == 201

    def _operate(self, command, month, payee, *options):
        done = self.shop.operate(*command.split(), f"transfers/{JOB}{month}/{payee}", *options)
        assert done.code in (YES, NO), done
        return done
