"""What an attempt refuses if another party acts between two of its transactions."""

import pytest
from payroll import JUNE, KIND

import leasehold


def after_update(payroll, condition, statement):
    """Runs the statement as soon as the attempt has written such a row of its record."""
    payroll.query(f"CREATE TRIGGER other AFTER UPDATE ON leasehold_test_job WHEN {condition} BEGIN {statement}; END")


def test_row_that_is_paid_just_before_the_discard__is_kept(payroll):
    payroll.crash_at(2)
    after_update(payroll, "new.state = 'mixed'", "UPDATE payout SET note = 'paid'")
    with pytest.raises(leasehold.BasisChanged, match="must be kept"):
        payroll.settle(version=1, keep="payout WHERE note = 'paid'")
    assert payroll.paid() == [1, 2]


def test_first_job_that_starts_over_while_its_follower_begins__makes_the_follower_wait(payroll):
    payroll.settle(lambda _: leasehold.DONE, name="import", output=None)
    start_over = "UPDATE leasehold_test_job SET state = 'mixed' WHERE state = 'finished'"
    after_update(payroll, "new.last_position LIKE '%after%'", start_over)
    assert payroll.settle(pytest.fail, after="import") == "NOT_READY"
    assert payroll.kit.report(KIND, f"pay/{JUNE}") == "the job import has started this period over"


def test_successor_that_takes_a_part_first__ends_the_attempt_before_any_work(payroll):
    payroll.crash_at(2)
    after_update(payroll, "new.part = ''", "UPDATE leasehold_test_job SET fence = 100 WHERE part = 'main'")
    with pytest.raises(leasehold.LeaseLost):
        payroll.settle(pytest.fail)
