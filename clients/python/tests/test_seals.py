"""Every row of seals.txt. tests/clients/money/test_seals_on_servers.py runs them on the servers."""

import pytest

from leasehold._job import seal_faults
from rule_tables import rows

SEALS = rows("seals", 4)


def check(payroll, amount, also, earnings, result):
    payroll.seal(earnings, amount, also.strip("-").split())
    outcome, result = payroll.release(), result.removeprefix("lenient ").removeprefix("filter ")
    if result.startswith("refused "):
        assert result.removeprefix("refused ") in outcome and payroll.send() == ""
    else:
        assert (outcome, payroll.send()) == ("FINISHED", result)


@pytest.mark.parametrize("row", SEALS, ids=lambda row: " | ".join(row[:3]))
def test_seal(payroll, row):
    check(payroll, *row)


@pytest.mark.parametrize(("kind", "codes"), [("code", seal_faults.CURRENCIES), ("word", seal_faults.WORDS)], ids=len)
def test_currencies__are_those_of_the_table(kind, codes):
    assert codes == " ".join(text for one, text in rows("seals", 2) if one == kind).split()
