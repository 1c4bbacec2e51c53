"""What the approval page shows, apart from Django."""

from decimal import Decimal

import pytest
from payroll import JUNE

from leasehold import Payment, SealedList
from leasehold._job.sealing.minor_units import format_amount
from leasehold._money import spreadsheet
from leasehold._money.review import Review
from leasehold._money.sealed_periods import SealedPeriods
from rule_tables import rows


@pytest.mark.parametrize(("amount", "currency", "text"), rows("approvals", 3))
def test_amount__follows_the_rules(amount, currency, text):
    assert format_amount(Decimal(amount), currency.strip("-")) == text


@pytest.mark.parametrize(("name", "cell"), rows("approvals", 2))
def test_name__follows_the_rules(name, cell):
    assert spreadsheet.as_name(name.replace("¶", "\n")) == cell


def test_names__are_read_in_batches_and_only_for_the_rows_shown():
    def find_names(payees):
        batches.append(len(payees))
        return {int(payee): f"Seller {payee}" for payee in payees}

    batches = []
    payments = tuple(Payment("r", str(number), Decimal("1.5"), None) for number in range(1, 1002))
    review = Review(SealedList(JUNE, "seal", payments), "KRW", find_names)
    assert review.payment_tables()[1].title.endswith("smallest unit (100 of 1,001)")
    assert review.to_csv().endswith(b"r,1001,Seller 1001,1.5,KRW\r\n")
    assert batches == [10, 100, 500, 500, 1]


def test_names_that_fail__leave_the_amounts_readable(caplog):
    review = Review(SealedList(JUNE, "seal", (Payment("r", "ann", Decimal(5), None),)), "KRW", lambda _: 1 / 0)
    assert review.to_csv().endswith(b"r,ann,Name unavailable: see the application's log,5,KRW\r\n")
    assert "ZeroDivisionError" in caplog.text


def test_period_without_a_list__says_why(payroll):
    def explain():
        return SealedPeriods(payroll.connect, "settlement/pay").explain_missing_list(JUNE)

    assert "check the job's name" in explain()
    payroll.crash_at(1)
    assert "has not finished" in explain()
    payroll.edit_record("state = 'closed'")
    assert "has closed" in explain()


def test_totals__are_unknown_after_a_column_was_renamed(payroll):
    payroll.seal("ann 70; bo -5")
    periods = SealedPeriods(payroll.connect, "settlement/pay")
    assert periods.read_totals(JUNE) == {"amount": 70}
    payroll.query("ALTER TABLE payout RENAME COLUMN amount TO due")
    assert periods.read_totals(JUNE) is None
