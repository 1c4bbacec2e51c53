"""A sealed month, and what its release has enqueued and paid."""

import pytest

PAYEES = {"ann": 70, "이영희/1 %s'😀": "80.50", "cy": 0, "di": 90, "Di": 91}
PAID = {payee: [pytest.approx(float(amount))] for payee, amount in PAYEES.items() if amount}
WHO = ("--actor", "ann", "--reason", "a test")


def received(month):
    return {payee: list(map(float, amounts)) for payee, amounts in month.received().items()}


def enqueued(month):
    in_outbox = month.app.keys(f"kind = '{month.kind}'")
    return in_outbox + month.place.database.query("SELECT lease FROM lease.leases WHERE kind = %s", [month.kind])


def sealed(month, rows=PAYEES, **options):
    month.earn(rows)
    assert month.compute(**options) == "finished"
    return month.result()["seal"]
