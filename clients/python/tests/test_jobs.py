"""The invariants of jobs in RELIABILITY.md. JobsTest.java has the same for Java."""

import datetime
import json

import pytest
from payroll import JUNE, KIND, Crash

import leasehold
from leasehold._db import sql

RUN = f"pay/{JUNE}"
MONTHS = leasehold.Calendar("month", first=JUNE, zone="UTC")


def test_chunk__commits_together_with_its_position(payroll):
    def without_position(chunk):
        return payroll.pay(chunk) and (chunk.position + 1 if chunk.position < 1 else object())

    with pytest.raises(TypeError, match="a position must be"):
        payroll.settle(without_position)
    assert payroll.paid() == [1]
    payroll.crash_at(2)
    assert (payroll.settle(), payroll.positions, payroll.paid()) == ("FINISHED", [2, 3], [1, 2, 3])
    assert (payroll.settle(), payroll.paid()) == ("ALREADY_FINISHED", [1, 2, 3])


def test_chunk__does_not_commit_after_its_lease_is_lost(payroll):
    payroll.hooks[1] = lambda: payroll.kit.expire(KIND, RUN)
    with pytest.raises(leasehold.LeaseLost):
        payroll.settle()
    assert payroll.paid() == [1]


@pytest.mark.parametrize("change", ["basis", "version", "steps"])
def test_period__starts_over_after_a_change(payroll, change):
    # Only a step's name changes, because other code would make the period start over too.
    steps = {"main": payroll.pay, "more": lambda _: leasehold.DONE}
    payroll.crash_at(2, steps)
    payroll.earn("ann 10; bo 20; cy 30")
    if change == "basis":
        payroll.kit.change_basis(KIND, RUN)
    if change == "steps":
        steps["last"] = steps.pop("more")
    assert (payroll.settle(steps, version=int(change == "version")), payroll.paid()) == ("FINISHED", [10, 20, 30])


def test_period__is_left_alone_by_an_older_version(payroll):
    payroll.crash_at(2, version=2)
    assert (payroll.settle(version=1), payroll.paid()) == ("NOT_READY", [1, 2])


def test_rows_that_must_be_kept__block_a_start_over(payroll):
    payroll.crash_at(2)
    with pytest.raises(leasehold.BasisChanged, match="must be kept"):
        payroll.settle(version=1, keep="payout WHERE payee = 'ann'")
    assert payroll.paid() == [1, 2]


def test_rows_that_have_vanished__are_written_again(payroll):
    payroll.crash_at(2)
    payroll.query("DELETE FROM payout WHERE payee = 'ann'")
    assert (payroll.settle(), payroll.paid()) == ("FINISHED", [1, 2, 3])


def test_attempt_with_a_successor__commits_no_chunk(payroll):
    stale = []

    def succeed(parts):
        with pytest.raises(leasehold.LeaseLost):
            stale[0].run(payroll.pay, payroll.connect)
        assert payroll.paid() == []
        parts[0].run(payroll.pay, payroll.connect)

    with pytest.raises(leasehold.NotCommitted):
        payroll.settle(reads=[], dispatch=stale.extend)
    assert (payroll.settle(reads=[], dispatch=succeed), payroll.paid()) == ("FINISHED", [1, 2, 3])


def test_calendar__settles_each_period_oldest_first(payroll):
    payroll.kit.set_time(datetime.datetime(2026, 9, 1, tzinfo=datetime.UTC))
    payroll.crash_at(1, period=MONTHS)
    assert payroll.query("SELECT period FROM payout") == [[JUNE]]
    assert payroll.settle(period=MONTHS, ready=lambda chunk: chunk.period != "2026-07") == "NOT_READY"
    assert (payroll.paid(), payroll.paid("2026-08")) == ([1, 2, 3], [])
    assert payroll.kit.report(KIND, "pay/2026-07") == "its readiness function says no"
    payroll.kit.close_period(KIND, "pay/2026-07")
    assert payroll.settle(period=MONTHS) == "FINISHED"
    assert [payroll.paid(month) for month in ("2026-07", "2026-08", "2026-09")] == [[], [1, 2, 3], []]


def test_calendar__with_a_mistyped_first_period_pays_nothing(payroll):
    payroll.kit.set_time(datetime.datetime(2036, 9, 1, tzinfo=datetime.UTC))
    with pytest.raises(leasehold.LeaseError, match="would settle 123 periods"):
        payroll.settle(period=MONTHS)
    assert payroll.paid() == []


def test_record_that_is_lost__is_not_paid_again(payroll):
    payroll.settle(output=None)
    payroll.query("DELETE FROM leasehold_test_job")
    with pytest.raises(leasehold.LeaseError, match="Was the database restored"):
        payroll.settle(output=None)
    assert payroll.paid() == [1, 2, 3]


def test_foreign_rows__block_the_period(payroll):
    payroll.query("INSERT INTO payout (period, amount) VALUES (%s, 9)", JUNE)
    with pytest.raises(leasehold.LeaseError, match="has 1 row of this period, which the job did not write"):
        payroll.settle()
    assert payroll.paid() == [9]


def test_check_that_fails__keeps_the_period_from_finishing(payroll):
    with pytest.raises(leasehold.CheckFailed):
        payroll.settle(check=lambda _: False)
    assert (payroll.kit.state(KIND, RUN), payroll.client.result_of("pay", JUNE)) == ("failed", None)


def test_plan__has_what_doctor_reports_of_the_job(payroll):
    def lacks(name, **options):
        payroll.query("DELETE FROM payout")
        payroll.settle(name=name, **options)
        run = payroll.stored(f"{KIND}/{name}/{JUNE}")
        ((plan,),) = payroll.query("SELECT last_position FROM leasehold_test_job WHERE part = '' AND run = %s", run)
        return json.loads(plan).get("lacks")

    seal = leasehold.Seal(payee="payee", amount="amount")
    assert [lacks("a"), lacks("b", output=None, discard=print), lacks("c", seal=seal, check=bool)] == [None] * 3
    assert [lacks("d", output=None), lacks("e", seal=seal)] == [["no_output"], ["no_check"]]


def test_period_without_output__does_not_finish(payroll):
    payroll.query("DELETE FROM earning")
    assert (payroll.settle(), payroll.settle(allow_empty=True)) == ("NOT_READY", "FINISHED")


def state(chunk):
    sql.change(chunk.connection, "INSERT INTO statement VALUES (%s, 1)", chunk.period)
    if chunk.position:
        raise Crash
    return 1


def test_follower__waits_for_the_first_job(payroll):
    payroll.crash_at(1)
    assert payroll.settle(state, name="state", after="pay", output="statement.period") == "NOT_READY"
    assert payroll.query("SELECT * FROM statement") == []


def test_follower__deletes_no_output(payroll):
    options = {"name": "state", "after": "pay", "output": "statement.period"}
    payroll.settle()
    with pytest.raises(Crash):
        payroll.settle(state, **options)
    with pytest.raises(leasehold.BasisChanged, match="keep its rows"):
        payroll.settle(lambda _: leasehold.DONE, version=1, **options)
    assert payroll.query("SELECT * FROM statement") == [[JUNE, 1]]


def test_watch__may_list_functions_of_the_period(payroll):
    def watch(period):
        asked.append(period.name)
        return ["SELECT payee FROM advance"]

    asked = []
    assert payroll.settle(reads=None, watch=["SELECT * FROM earning", watch]) == "FINISHED"
    assert set(asked) == {JUNE}
    with pytest.raises(TypeError, match="must say what it depends on"):
        payroll.settle(reads=None)


def test_text_column_without_the_dash__finishes_with_the_entry_that_the_error_names(payroll):
    def pay(chunk):
        chunk.period = "202606"
        return payroll.pay(chunk)

    with pytest.raises(leasehold.BasisChanged) as refusal:
        payroll.settle(pay)
    condition = "= REPLACE(:period, '-', '')"
    assert f"TABLE WHERE COLUMN {condition}" in str(refusal.value)
    assert payroll.settle(pay, output=f"payout WHERE period {condition}") == "FINISHED"
    assert payroll.paid("202606") == [1, 2, 3]
