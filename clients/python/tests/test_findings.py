"""An exception has a finding's code as a field. A text that merely ends in brackets has none."""

import pickle

import pytest

import leasehold
from leasehold._wire import reason_of


@pytest.mark.parametrize("word", ["uq_payout", "too_late"])
def test_text_that_ends_in_brackets__is_no_finding(word):
    assert leasehold.LeaseError(f"it violates the constraint [{word}]").finding is None


def test_users_text__keeps_its_brackets_inside_a_finding(payroll):
    def check(_):
        raise AssertionError("duplicates in [uq_payout]")

    with pytest.raises(leasehold.CheckFailed, match=r"duplicates in \[uq_payout\]\. Correct") as refusal:
        payroll.settle(check=check)
    assert refusal.value.finding == "check_failed"


def test_finding__survives_a_pickle_and_leaves_the_arguments_as_text(payroll):
    payroll.settle()
    with pytest.raises(leasehold.LeaseError, match="has 3 rows") as refusal:
        payroll.settle(name="other")
    copy = pickle.loads(pickle.dumps(refusal.value))
    assert copy.finding == "foreign_rows" and copy.args[0].endswith(" [foreign_rows]")


def test_long_reason__keeps_only_a_code_of_the_catalogue():
    assert reason_of("x" * 600 + " [too_late]") == "x" * 489 + " [too_late]"
    assert reason_of("x" * 600 + " [uq_payout]") == "x" * 500
