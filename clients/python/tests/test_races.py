"""What an attempt refuses if another party acts between two of its transactions."""

import itertools
import sqlite3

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


def test_period_that_finishes_just_before_the_grant__gets_no_work(payroll):
    def reads(_):
        payroll.edit_record("state = 'finished'")
        return "contract/*"

    payroll.crash_at(2)
    assert payroll.settle(pytest.fail, reads=reads) == "FINISHED"


def test_row_that_is_edited_while_the_list_is_read__is_not_shown_to_an_approver(payroll):
    def edit_before_the_listing(statement):
        if statement.startswith("SELECT CAST(payee") and next(readings) == 2:  # The first reading is for the digest.
            payroll.query("UPDATE payout SET amount = 7000")

    class Cursor(sqlite3.Cursor):
        def execute(self, statement, *parameters):
            edit_before_the_listing(statement)
            return super().execute(statement, *parameters)

    class Connection(sqlite3.Connection):
        def cursor(self):
            return super().cursor(Cursor)

    readings = itertools.count(1)
    payroll.seal("ann 70")
    with pytest.raises(leasehold.Unsendable, match="have changed since they were sealed"):
        payroll.client.sealed_list("pay", JUNE, database=lambda: payroll.connect(factory=Connection))
