"""Each choice that `stuck` prints for a job or a transfer is run in the state that prints it, and must succeed."""

import functools
import shlex
import tomllib

import pytest

from leasectl import NO, YES
from pages import ROOT
from waiting import eventually

WHO = ("--actor", "ann", "--reason", "a test")
FINDINGS = tomllib.loads("".join((ROOT / f"findings/{name}.toml").read_text() for name in ("jobs", "money")))
REPORT_CODES = {"late_change": "changed", "blocked": "blocked", "owed": "waiting"}
OWN_REPORT_CODES = {"foreign_rows": "foreign", "first_call_failed": "unprepared", "no_calendar": "unprepared"}
REACHED_BY_A_JOB = ("redo_pays_carried", "redo_pays_corrected", "payouts_edited")
REACHED_BY_A_RESTORE = ("restore_differs", "may_be_paid")  # The search of histories runs their choices.


def run_each_choice(month, reach, problem):
    """A choice may end the state, so each one gets a new job that has reached it."""
    number, count = 0, 1
    while number < count:
        month.begin_anew()
        reach(month)
        listed = eventually(lambda: month.problems(problem), 60, f"{reach} is listed as {problem}", every=0.2)
        choices = listed[0]["choices"]
        if choices[number]["command"].startswith("leasectl recover"):
            recover(month, choices[number]["command"])
        else:
            month.run_advice(choices[number]["command"])
        number, count = number + 1, len(choices)


def recover(month, command):
    """It exits with 1 until the job has computed the period again, and the release has confirmed it."""
    words = shlex.split(command)[1:]
    assert f"let the job compute {month.run} again" in month.ctl(*words).check(NO).err
    assert (month.compute(), month.release()) == ("finished", "finished")
    assert month.run not in month.ctl(*words).err


def finish(month, amount=1, **options):
    month.earn({"ann": amount})
    assert month.compute(**options) == "finished"


def release(month, **options):
    finish(month, **options)
    assert month.release() == "finished"


def report(month, finding):
    """Sends what a client sends when it has the finding, and lets it grow old enough to be listed."""
    problem = FINDINGS[finding]["problem"]
    if finding == "pays_debtor":  # A client reports it only before the release.
        finish(month)
    elif problem == "late_change" or finding == "redo_in_doubt":
        release(month)
    fields = ("holder=a", f"code={OWN_REPORT_CODES.get(finding, REPORT_CODES[problem])}", f"reason=seen [{finding}]")
    month.ctl("send", "settlement.report", f"{month.job}/{month.period}", *fields, "--wait").check(YES)
    age = "UPDATE lease.period_report SET since = since - interval '9 days', late_at = late_at - interval '9 days'"
    month.place.database.query(age)


def test_late_rows_of_a_released_period__offer_a_redo_that_runs_and_names_the_loss(month):
    report(month, "late_rows")
    outdated = month.ctl("dismiss", month.run, "--finding", "finished_in_copy", "--actor", "ann", "--reason", "stopped")
    assert "run 'leasectl stuck', and then the dismiss command that it prints" in outdated.check(NO).err
    (problem,) = month.problems("late_change")
    assert "paid again" in problem["choices"][1]["condition"]
    month.follow(problem, "start-over")


def test_findings_that_a_client_reports(month):
    finish(month)  # It creates the table of jobs.
    for finding, entry in FINDINGS.items():
        if "choices" in entry and finding not in REACHED_BY_A_JOB + REACHED_BY_A_RESTORE:
            run_each_choice(month, functools.partial(report, finding=finding), entry["problem"])


def crash(month):
    month.earn({"ann": 1, "bo": 2, "cy": 3})
    assert month.compute(crash=True) != "finished"


def cancel(month):
    crash(month)
    month.ctl("cancel", month.run, *WHO).check(YES)


def lose_the_record_of_a_released_period(month):
    release(month)
    month.app.query("DELETE FROM leasehold_job WHERE run = %s", month.run)
    assert month.compute() != "finished"


def redo_rows_that_must_stay(month):
    release(month, keep="royalty")
    month.ctl("start-over", month.run, "--discard", "--despite", month.release_job, *WHO).check(YES)
    assert month.compute(keep="royalty") != "finished"


def edit_the_sealed_rows(month):
    finish(month)
    month.app.query("UPDATE royalty SET amount = '9'")
    assert month.release() != "finished"


def redo_with_an_unprotected_table(month):
    release(month)
    month.ctl("start-over", month.run, "--discard", "--despite", month.release_job, *WHO).check(YES)
    assert month.compute(unprotected=True) == "finished"


@pytest.mark.parametrize(
    "reach", [crash, cancel, lose_the_record_of_a_released_period, redo_rows_that_must_stay, edit_the_sealed_rows]
)
def test_failed_periods(month, reach):
    run_each_choice(month, reach, "unfinished" if reach is cancel else "failed")


def test_doubts_about_a_period_that_was_released_before(month):
    if month.is_blind:
        pytest.skip("this server does not say which tables a chunk reads")
    run_each_choice(month, redo_with_an_unprotected_table, "doubted")


def edit_before_the_approval(month):
    finish(month)
    month.app.query("UPDATE royalty SET amount = '9'")
    assert month.release(seal="none") == "not_ready"


def redo_after_a_correction(month):
    report(month, "late_rows")
    month.follow(month.problems("late_change")[0], "dismiss")
    month.ctl("start-over", month.run, "--discard", "--despite", month.release_job, *WHO).check(YES)
    assert month.compute() == "finished"


def test_edits_and_corrections(month):
    run_each_choice(month, edit_before_the_approval, "blocked")
    run_each_choice(month, redo_after_a_correction, "doubted")


def send(month, fate="ok", amount=1):
    month.bank.fate = lambda _: fate
    release(month, amount=amount)


def give_back(month, receipt=None):
    send(month)
    month.await_counts(sent=1)
    reference = f"{month.run}/ann"
    month.payer.notice(month.kind, reference, receipt or month.bank.give_back(reference))


def redo_with_another_amount(month):
    send(month)
    month.await_counts(sent=1)
    month.redo({"ann": 2})
    assert month.release() == "finished"


def redo_in_another_currency(month):
    send(month)
    month.await_counts(sent=1)
    month.redo({"ann": 2}, currency="status")
    assert month.release() == "finished"
    eventually(lambda: [one["code"] for one in month.problems("transfer_refused")] == ["currency_moved"], 60, every=0.2)


def test_transfers(month):
    month.payer.work(month.kind, "no")
    run_each_choice(month, functools.partial(send, fate="refused"), "transfer_refused")
    run_each_choice(month, functools.partial(send, amount=-1), "transfer_refused")
    run_each_choice(month, redo_in_another_currency, "transfer_refused")
    run_each_choice(month, functools.partial(send, fate="unanswered"), "transfer_undecided")
    run_each_choice(month, functools.partial(give_back, receipt="another"), "transfer_undecided")
    run_each_choice(month, give_back, "transfer_returned")
    run_each_choice(month, redo_with_another_amount, "late_change")
