"""What the coordinator knows of a job's calendar: the periods that are owed, reported on, closed or reopened."""

from pathlib import Path

import pytest

from calendar_commands import LAST, MIDDLE, OLD, act, dismissal, month, period, report
from rules import command, resolve, start

pytestmark = pytest.mark.default

TABLE = Path(__file__).parents[1] / "clients" / "rules" / "calendars.txt"
RULES = [[cell.strip() for cell in line.split("|")] for line in TABLE.read_text().splitlines() if line[0] != "#"]


def problems(lane):
    rows = lane.query("SELECT lease, problem, advice FROM lease.run_problems ORDER BY lease")
    assert len(rows) == len({row[0] for row in rows}), rows
    return {name: f"{problem}: {advice}" for name, problem, advice in rows}


def last_basis(lane):
    return lane.value("SELECT basis FROM lease.journal ORDER BY number DESC LIMIT 1") or {}


def purge(lane):
    lane.query("UPDATE lease.kind SET keep_final = '0'; SELECT lease.housekeep()")


def start_over(lane, name=OLD):
    stopped = lane.decide(act("cancel", name, start_over=True, fence=lane.lease("settlement", name)["fence"]))
    assert lane.outcomes(act("retry", name, start_over=True, fence=stopped.fence)) == "retried"


@pytest.mark.parametrize(
    "rule", [one for one in RULES if one[5] not in ("refused future", "refused delay")], ids=" ".join
)
def test_due_periods__are_those_of_the_clients(lane, rule):
    every, first, zone, hours, time, due = rule[:6]
    calendar = {"every": every, "first": first, "next": first, "zone": zone, "delay_ms": int(hours) * 3_600_000}
    outcome = lane.outcomes(report(f"pay/{first}", calendar=calendar))
    assert outcome == ("malformed" if due.startswith("refused") else "reported")
    found = lane.query("SELECT d.period FROM lease.calendar c, lease.due_periods(c, %s) d", (time,))
    assert [name for (name,) in found] == ([] if outcome == "malformed" or due == "-" else due.split())


def test_owed__lists_each_late_period_and_what_it_waits_for(lane):
    lane.decide(report())
    found = problems(lane)
    assert found.pop(OLD).startswith("owed: no call has settled it")
    assert found == dict.fromkeys([MIDDLE, LAST], f"owed: it waits for {OLD}")
    lane.decide(lane.grant_of(period()).says("finish"))
    assert list(problems(lane)) == [MIDDLE, LAST]
    assert lane.outcomes(act("retire", "pay")) == "retired"
    assert problems(lane) == {}


def test_owed__is_silent_until_the_period_is_late(lane):
    lane.decide(report(LAST, code="waiting", why="no import", calendar={"late_ms": 40 * 86_400_000}))
    assert (problems(lane), lane.query("SELECT lease, is_late FROM lease.owed_periods")) == ({}, [(LAST, False)])
    lane.decide(report(LAST, code="waiting", why="no import"))
    assert problems(lane)[LAST].startswith("owed: at the job's last call, no import: ")


def test_owed__includes_an_older_period_that_was_started_over(lane):
    for name in (OLD, MIDDLE, LAST):
        lane.decide(report(name))
        lane.decide(lane.grant_of(period(name)).says("finish"))
    lane.decide(report(f"pay/{month(0)}"))
    purge(lane)
    assert problems(lane) == {}
    start_over(lane)
    assert list(problems(lane)) == [OLD] and problems(lane)[OLD].endswith("the job tries again at its next call")


def test_advice__promises_no_call_without_a_calendar(lane):
    lane.decide(lane.grant_of(period()).fails())
    assert "only when the job is called for this period" in problems(lane)[OLD]


def test_advice__shows_no_error_of_an_earlier_attempt(lane):
    lane.decide(lane.grant_of(period()).fails() | {"why": "the bank is down"})
    assert "the bank is down" in problems(lane)[OLD]
    lane.grant_of(period())
    lane.let_lapse(OLD)
    lane.query("SELECT lease.reap(9)")
    assert "the bank is down" not in problems(lane)[OLD]


def test_period_that_was_not_ready__is_listed_once_a_later_one_has_finished(lane):
    lane.decide(lane.grant_of(period()).says("release", rolled_back=True))
    assert problems(lane) == {}
    lane.decide(lane.grant_of(period(MIDDLE)).says("finish"))
    assert problems(lane)[OLD].startswith("owed: it was not ready, and a later period has finished")
    lane.decide(act("dismiss"), lane.grant_of(period(LAST)).says("finish"))
    assert problems(lane) == {}


@pytest.mark.parametrize(("code", "problem"), [("foreign", "blocked"), ("blocked", "blocked"), ("waiting", "owed")])
def test_report__is_listed_until_a_grant(lane, code, problem):
    lane.decide(report(LAST, code=code, why="500 rows"))
    assert problems(lane)[LAST].startswith(f"{problem}: ") and "500 rows" in problems(lane)[LAST]
    lane.decide(lane.grant_of(period(LAST)).says("finish"))
    assert problems(lane) == {}


@pytest.mark.parametrize("code", ["changed", "record_lost", "basis_changed"])
def test_advice__offers_no_discard_to_a_job_that_may_have_sent_money(lane, code):
    grant, follower = lane.grant_of(period(LAST)), {"after": "terms"}
    lane.decide(grant.says("finish") if code == "changed" else grant.fails(retry=False, code=code))
    lane.decide(report(LAST, code="changed" if code == "changed" else None, calendar=follower))
    ((advice, remedy),) = lane.query("SELECT advice, command FROM lease.run_problems")
    assert "discard" not in advice and "start-over" not in advice
    assert remedy.split()[1] == ("dismiss" if code == "changed" else "show")


@pytest.mark.parametrize("cure", ["dismiss", "grant"])
def test_unprotected__is_listed_under_the_job_and_outlasts_the_finish(lane, cure):
    grant = lane.grant_of(period(LAST))
    lane.decide(report(LAST, code="unprotected", why="it reads exchange"), grant.says("finish"))
    lane.decide(report(f"pay/{month(0)}"))
    assert problems(lane) == {
        "pay": f"unprotected: it reads exchange. The total of {LAST} may be wrong already: check it"
    }
    assert lane.outcomes(act("dismiss", "pay") if cure == "dismiss" else period("pay/other")) in (
        "dismissed",
        "granted",
    )
    assert problems(lane) == {}


@pytest.mark.parametrize("cure", ["dismiss", "redo"])
def test_late_change__is_listed_until_it_is_dismissed_or_redone(lane, cure):
    lane.decide(lane.grant_of(period(LAST)).says("finish"))
    lane.decide(report(LAST, month(0), code="changed", why="a sale"), report(f"pay/{month(0)}"))
    assert problems(lane)[LAST].startswith("late_change: it has finished, but a sale")
    if cure == "dismiss":
        assert lane.outcomes(dismissal(lane, LAST)) == "dismissed"
    else:
        start_over(lane, LAST)
        lane.decide(lane.grant_of(period(LAST)).says("finish"))
    assert problems(lane) == {}


def test_close_before_paying__succeeds_once_and_only_for_a_known_job_that_has_not_begun(lane):
    def close(name):
        return lane.outcomes(act("cancel", name, code="before_paying"))

    assert close(LAST) == "unknown"
    lane.decide(report(LAST, code="waiting", why="it is not approved")), lane.grant_of(period(MIDDLE))
    assert [close(MIDDLE), close(LAST), close(LAST)] == ["final", "cancelled", "final"]
    purge(lane)
    assert close(LAST) == "final" and (LAST, "closed") in lane.query("SELECT lease, state FROM lease.periods")


@pytest.mark.parametrize("before", ["nothing", "held", "failed"])
def test_close__outlasts_retry_and_purge_until_a_start_over(lane, before):
    if before != "nothing":
        grant = lane.grant_of(period(LAST))
        lane.decide(grant.fails(retry=False) if before == "failed" else grant.says("renew", committing=True))
    assert lane.outcomes(act("cancel", LAST, code="paid_elsewhere")) == "cancelled"
    purge(lane)
    assert lane.outcomes(act("retry", LAST), period(LAST), report(LAST)) == ["out_of_step", "final", "reported"]
    assert (last_basis(lane), problems(lane)) == ({"code": "paid_elsewhere"}, {})
    start_over(lane, LAST)
    assert lane.outcomes(period(LAST)) == "granted"


def test_close__is_refused_for_what_is_no_open_period(lane):
    lane.decide(report(), lane.grant_of(period()).says("finish"), lane.grant_of(start("plain/run")).fails())
    names = [OLD, "pay/2026-6", "pay", "plain/run"]
    assert lane.outcomes(*[act("cancel", name, code="abandoned") for name in names]) == ["final", *["unknown"] * 3]
    lane.claim_one("file-1")
    assert lane.outcomes(command("cleanup", "cancel", "file-1", code="abandoned")) == "malformed"


def test_cancel__of_a_period_outlasts_the_purge_even_if_dismissed(lane):
    lane.grant_of(period())
    lane.decide(act("cancel"), act("dismiss"))
    purge(lane)
    assert lane.outcomes(period()) == "final"


@pytest.mark.parametrize("is_purged", [False, True])
def test_results__name_the_period_and_mark_a_correction(lane, is_purged):
    named, grant = {"job": "pay", "period": OLD[4:]}, lane.grant_of(period())
    lane.decide(grant.says("renew", why="its rows changed"))
    assert last_basis(lane) == named | {"started_over": "its rows changed"}
    lane.decide(grant.says("finish"))
    assert last_basis(lane) == named
    if is_purged:
        purge(lane)
    stopped = lane.decide(act("cancel", start_over=True, fence=None if is_purged else grant.fence))
    assert last_basis(lane) == named | {"code": "starting_over"}
    lane.decide(act("retry", start_over=True, fence=stopped.fence))
    grant = lane.grant_of(period())
    lane.decide(grant.fails(), resolve("settlement", OLD, "done", grant.fence))
    assert last_basis(lane).items() >= (named | {"replaces": True, "by_operator": True}).items()


@pytest.mark.parametrize("ending", ["cancel", "check_failed"])
def test_reopened__is_in_each_grant_until_the_period_finishes(lane, ending):
    grant = lane.grant_of(period())
    assert "reopened" not in last_basis(lane)
    lane.decide(act("cancel") if ending == "cancel" else grant.fails(retry=False, code=ending))
    assert ("its result is wrong" in problems(lane)[OLD]) == (ending == "check_failed")
    assert lane.outcomes(period(), act("retry")) == ["final", "retried"]
    for word in ("release", "finish"):
        grant = lane.grant_of(period())
        assert last_basis(lane)["reopened"] is True
        lane.decide(grant.says(word))
    start_over(lane)
    lane.grant_of(period())
    assert "reopened" not in last_basis(lane)


def test_failed_call__replaces_what_the_period_has_waited_for(lane):
    lane.decide(report(code="waiting", why="it is not approved"))
    lane.decide(command("settlement", "report", OLD, holder="h1", code="unprepared", why="no such table: approval"))
    assert problems(lane)[OLD].startswith("owed: at the job's last call, the call failed: no such table: approval")
