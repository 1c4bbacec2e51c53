"""What a job tells the coordinator, and what it makes of the answers."""

import json
import logging
import uuid

import pytest
from payroll import JUNE, KIND, Crash

import leasehold
from leasehold._db import sql

RUN = f"pay/{JUNE}"
MONTHS = leasehold.Calendar("month", first=JUNE, zone="UTC")


def test_failure_before_the_first_command__is_reported(payroll):
    reports = payroll.listen("report")
    with pytest.raises(ZeroDivisionError):
        payroll.settle(ready=lambda _: 1 / 0)
    payroll.crash_at(1)
    assert [report["code"] for report in reports] == ["unprepared"]


def test_lost_lease__is_reported_with_the_records_highest_fence(payroll):
    payroll.crash_at(1)
    payroll.edit_record("fence = 100")
    reports = payroll.listen("report")
    with pytest.raises(leasehold.LeaseLost):
        payroll.settle()
    payroll.client.request("other", "item")  # The job does not wait for its report, but this command follows that.
    assert [(report["code"], report["highest_fence"]) for report in reports] == [("lost", 100)]


def test_progress__names_each_part(payroll):
    failures, renewals = payroll.listen("fail"), payroll.listen("renew")
    payroll.crash_at(1, {"first": lambda _: leasehold.DONE, "pay": payroll.pay, "tax": pytest.fail})
    assert failures[0]["progress"] == "first: done; pay: 1 chunk, at 1; tax: 0 chunks"
    assert "at least first: done; pay: 0 chunks; tax: 0 chunks" in [renewal.get("progress") for renewal in renewals]


@pytest.mark.parametrize(
    ("edit", "options", "cause"),
    [
        ("state = 'mixed', last_position = NULL", {}, "an operator has started it over"),
        ("state = 'mixed'", {}, "has marked its output to be discarded"),
        ("basis = '0 0'", {}, "the list of what it reads changed"),
        ("basis = 'h64:0'", {}, "have a form that this database server does not give"),
        ("basis = basis", {"parts": 2}, "its steps changed from main to main in 2 parts"),
    ],
)
def test_blocked_period__says_what_has_changed(payroll, edit, options, cause):
    with pytest.raises(leasehold.CheckFailed):
        payroll.settle(output=None, check=lambda _: False)
    payroll.kit.retry(KIND, RUN)
    payroll.edit_record(edit)
    with pytest.raises(leasehold.BasisChanged, match=cause):
        payroll.settle(output=None, **options)


def test_idle_calendar__is_reported_when_it_changes_and_once_a_day(payroll):
    reports = payroll.listen("report")
    delayed = leasehold.Calendar("month", first=JUNE, zone="UTC", delay=1)
    for day, calendar in (("02", MONTHS), ("02", MONTHS), ("03", MONTHS), ("03", delayed)):
        payroll.set_day(f"2026-06-{day}")
        payroll.settle(period=calendar)
    assert [(report["next"], report["delay_ms"]) for report in reports] == [(JUNE, 0), (JUNE, 0), (JUNE, 1000)]


def test_host_whose_clock_is_ahead__does_not_begin(payroll):
    payroll.set_day("2026-07-01")
    payroll.answer_reports_with(time="2026-06-30T23:59:49Z")
    assert payroll.settle(period=MONTHS) == "NOT_READY"
    assert "due only in 11 seconds" in payroll.kit.report(KIND, RUN)


def test_paused_kind__stops_the_call_without_waiting(payroll):
    payroll.kit._coordinator._conflict = lambda *_: {"outcome": "held", "reason": "paused"}
    assert payroll.settle() == "STOPPED"


def test_period_that_this_client_holds__is_not_waited_for(payroll):
    payroll.client.run(KIND, RUN)
    assert payroll.settle() == "ELSEWHERE"


def test_release__reports_how_long_its_approval_may_take(payroll):
    payroll.seal("ann 1")
    reports = payroll.listen("report")
    payroll.client.release("send", JUNE, after="pay", to="transfers", approved=bool, approve_within=60)
    assert reports[0]["approve_ms"] == 60000


def test_follower__reports_rows_that_the_first_job_has_lost_even_after_a_crash(payroll):
    def crash(_):
        raise Crash

    options = {"name": "state", "after": "pay", "output": None}
    payroll.settle()
    payroll.query("DELETE FROM payout WHERE payee = 'ann'")
    with pytest.raises(Crash):
        payroll.settle(lambda _: leasehold.DONE, totals=crash, **options)
    payroll.settle(pytest.fail, **options)
    assert "finished with 3 rows in payout.period, and this job found 2" in payroll.kit.report(KIND, f"state/{JUNE}")


def test_late_row__is_reported_once_but_a_change_of_current_rows_is_not(payroll, caplog):
    def watch(period):
        return ["SELECT * FROM advance", f"SELECT * FROM statement WHERE period = '{period}'"]

    payroll.kit._backend.basis = None  # The watched queries really run.
    for day in (1, 3, 5, 7):
        payroll.set_day(f"2026-07-0{day}")
        payroll.settle(period=MONTHS, reads=[], watch=watch)
        payroll.query("UPDATE advance SET amount = amount + 1")
        if day == 3:
            payroll.query("INSERT INTO statement VALUES (%s, 1)", JUNE)
    (report,) = payroll.kit.report(KIND, RUN).splitlines()
    assert report.startswith("the rows that it read from statement have changed since (noticed at 20")
    assert caplog.text.count("[late_rows]") == 1


def test_redo__reports_the_paid_marks_that_it_has_discarded(payroll):
    payroll.seal("ann 1")
    payroll.release()
    payroll.send(record=lambda connection, *_: sql.change(connection, "UPDATE payout SET note = 'paid'"))
    payroll.start_over()
    payroll.seal("ann 1")
    assert payroll.kit.report(KIND, RUN).endswith("[paid_marks_lost]")


def test_correct_job__reports_nothing_and_logs_once_what_it_cannot_check(payroll, caplog):
    caplog.set_level(logging.INFO)
    payroll.kit._backend.may_share_transaction = False
    reports, name = payroll.listen("report"), uuid.uuid4().hex  # A process logs it once for each name.
    payroll.crash_at(2, name=name)
    payroll.settle(name=name, version=1, seal=leasehold.Seal(payee="payee", amount="amount"))
    assert (
        reports,
        payroll.client.result_of(name, JUNE).doubts,
        payroll.kit.lease(KIND, f"{name}/{JUNE}").payload,
    ) == ([], (), None)
    assert (caplog.text.count("[tables_unseen]"), caplog.text.count("[no_check]")) == (1, 1)
    assert payroll.record(f"{name}/{JUNE}")[1]["lacks"] == ["no_check"]


def test_release__leaves_the_rows_that_it_does_not_send_to_their_owner(payroll):
    payroll.seal("ann 1", output=["payout.period", "statement.period"])
    payroll.query("INSERT INTO statement VALUES (%s, 1)", JUNE)
    reports = payroll.listen("report")
    assert payroll.release() == "FINISHED" and not any("reason" in report for report in reports)


def test_follower_that_consumes_its_input__raises_no_alarm_in_the_kit(payroll, caplog):
    def consume(chunk):
        sql.change(chunk.connection, "DELETE FROM payout")
        return leasehold.DONE

    name = uuid.uuid4().hex
    caplog.set_level(logging.INFO)
    payroll.settle()
    payroll.settle(consume, name=name, after="pay", output=None)
    assert payroll.client.result_of(name, JUNE).doubts == () and "[tables_unseen]" not in caplog.text


def test_digest_in_another_servers_form__is_no_late_row(payroll, caplog):
    options = {"period": MONTHS, "reads": [], "watch": lambda period: f"SELECT '{period}'"}
    payroll.kit._backend.basis = None  # The watched queries really run.
    payroll.set_day("2026-07-01")
    payroll.settle(**options)
    _, plan = payroll.record()
    plan["watched"] = {f"h64:{key}": "h64:0" for key in plan["watched"]}
    payroll.edit_record("last_position = %s", json.dumps(plan))
    payroll.set_day("2026-07-03")
    payroll.settle(**options)
    assert payroll.kit.report(KIND, RUN) is None and "only later changes will be reported" in caplog.text


def test_period_that_finished_without_a_watch__is_not_searched_for_late_rows(payroll):
    payroll.set_day("2026-07-01")
    payroll.settle(period=MONTHS)
    assert payroll.settle(period=MONTHS, watch=pytest.fail) == "ALREADY_FINISHED"
