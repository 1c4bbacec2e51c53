"""Random orders of late sales, redos, holds and bookings, in which each payee has other amounts.

tests/clients/histories/test_earnings.py has the same rules with the real programs, and with restores.
For a longer search, set LEASE_TEST_BOOKS_SEEDS to the number of orders.
"""

import collections
import os
import random
from decimal import Decimal

import pytest
from test_books_rules import Months

PAYEES = [f"p{number}" for number in range(12)]
SEEDS = int(os.environ.get("LEASE_TEST_BOOKS_SEEDS", "3"))
EVENTS = ["late_sales", "late_sales", "redo", "redo_with_other_rates", "release", "release", "send", "book", "advice"]


class History:
    def __init__(self, payroll, seed):
        self.payroll, self.chance, self.months = payroll, random.Random(seed), Months(payroll, "100")
        self.worth = {}
        """What each payee has earned in each period, as it is known now."""
        self.most = collections.defaultdict(collections.Counter)
        """The most that each payee was ever thought to have earned in each period."""
        self.steps, self.has_released = [], False

    def do(self, step):
        self.steps.append(step)
        self.months.do(step)

    def note_worth(self, period, payee, amount):
        self.worth[period][payee] = amount
        self.most[payee][period] = max(self.most[payee][period], amount)

    def any_period(self):
        return self.chance.choice(list(self.worth)[-3:])

    def some_payees(self):
        return self.chance.sample(PAYEES, len(PAYEES) // 2)

    def seal(self, period, payees_with_new_amounts=()):
        for payee in payees_with_new_amounts:
            self.note_worth(period, payee, self.chance.choice([0, 30, 60, 90, 120, 300]))
        self.do(f"{period}: " + "; ".join(f"{payee} {amount}" for payee, amount in self.worth[period].items()))

    def month(self):
        period = f"{len(self.worth) + 1:02}"
        self.worth[period] = {}
        self.seal(period, PAYEES)

    def late_sales(self):
        period = self.any_period()
        for payee in self.some_payees():
            change = self.chance.choice([-100, -40, 40, 100])
            self.note_worth(period, payee, self.worth[period][payee] + change)
            self.do(f"{payee} {change:+} of {period}")

    def redo(self):
        self.seal(self.any_period())

    def redo_with_other_rates(self):
        self.seal(self.any_period(), self.some_payees())

    def release(self, last=None):
        """Releases the periods in order, as a calendar does. Returns the one that waits, if any."""
        last, self.has_released = last or self.any_period(), True
        for period in (one for one in self.worth if one <= last):
            if self.months.release(f"2026-{period}") == "NOT_READY":
                return period
            self.steps.append(f"release {period}")
        return None

    def send(self, *, holds_some=True):
        held = self.some_payees() if holds_some else []
        self.payroll.send(hold=lambda _, transfer: "unverified" if transfer.payee in held else None)
        self.steps.append(f"send without {' '.join(held)}")
        for payee, paid in self.months.bank().items():
            assert paid <= self.most[payee].total(), f"{payee} was paid earnings again"

    def book(self):
        if self.has_released:
            self.do(f"book {self.any_period()}")

    def advice(self):
        """Does what `pays_debtor` says. Returns whether a period had that finding."""
        waiting = self.release(max(self.worth))
        for period in self.worth:
            self.do(f"book {period}")
        if waiting:
            self.seal(waiting)
        return bool(waiting)

    def pay_all(self):
        self.send(holds_some=False)
        assert any(not self.advice() for _ in range(len(self.worth) + 1)), "the advice does not end"
        self.send(holds_some=False)


@pytest.mark.parametrize("seed", range(SEEDS))
def test_any_order__pays_no_earnings_twice_and_loses_none(payroll, seed):
    history = History(payroll, seed)
    try:
        for _ in range(3):
            history.month()
            for event in history.chance.choices(EVENTS, k=6):
                getattr(history, event)()
        history.pay_all()
        history.month()
        history.pay_all()
    finally:
        print("\n".join(history.steps))
    carried = {row[0]: Decimal(row[-1]) for row in history.months.statement("2026-04")}
    for payee in PAYEES:
        earned = sum(amounts[payee] for amounts in history.worth.values())
        assert history.months.bank()[payee] + carried[payee] == earned, payee
