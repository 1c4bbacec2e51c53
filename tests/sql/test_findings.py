"""Each finding of a period is listed with its own code and choices."""

import itertools
import json

import pytest

from calendar_commands import LAST, MIDDLE, OLD, act, dismissal, period, report
from pages import ROOT
from rules import command, start

pytestmark = pytest.mark.default

BLIND, LATE = "it started over [blind_start_over]", "the sales have changed since [late_rows]"
APPROVAL = {"code": "waiting", "why": "the result is not approved [awaiting_approval]"}


def listed(lane):
    rows = lane.query("SELECT lease, problem, code, remedy FROM lease.run_problems WHERE lease IN (%s, 'pay')", (OLD,))
    return {code: (problem, remedy) for _, problem, code, remedy in rows}


def states(lane):
    return dict(lane.query("SELECT lease, state FROM lease.periods"))


@pytest.mark.parametrize("reasons", [(BLIND, LATE), (LATE, BLIND, LATE)])
def test_blind_start_over__is_never_offered_a_redo(lane, reasons):
    lane.decide(lane.grant_of(period()).says("finish"))
    for reason in reasons:
        lane.decide(report(code="changed", why=reason))
    assert listed(lane) == {
        "blind_start_over": ("late_change", ["writes_corrected"]),
        "late_rows": ("late_change", ["settled_later"]),
    }
    assert "start-over" not in str(
        lane.query("SELECT advice, command FROM lease.run_problems WHERE lease = %s", (OLD,))
    )
    assert lane.value("SELECT count(*) FROM lease.watched_state WHERE first_label = %s", (f"settlement/{OLD}",)) == 1


@pytest.mark.parametrize("is_sealed", [False, True])
@pytest.mark.parametrize(
    ("doubt", "remedy"),
    [
        ("blind_start_over", ["settled_later"]),
        ("undiscarded_write", ["settled_later"]),
        ("items_skipped", ["settled_later", "redo"]),
    ],
)
def test_dismissed_doubt__still_rules_out_a_redo_that_would_repeat_a_write(lane, is_sealed, doubt, remedy):
    cause = f"a cause [{doubt}]"
    result = {"doubts": [cause], "seal": "a" * 64 if is_sealed else None}
    lane.decide(lane.grant_of(period()).says("finish", payload=json.dumps(result)))
    if not is_sealed:
        lane.decide(report(code="changed", why=cause))
    assert lane.outcomes(dismissal(lane, code="doubts" if is_sealed else doubt)) == "dismissed"
    lane.decide(report(code="changed", why=LATE))
    assert listed(lane) == {"late_rows": ("late_change", remedy)}


@pytest.mark.parametrize(("doubt", "is_offered"), [("undiscarded_write", False), ("items_skipped", True)])
def test_doubt_of_the_earlier_job__rules_out_the_redo_that_a_release_offers(lane, doubt, is_offered):
    earlier = start(OLD.replace("pay", "compute"), job="compute", afresh=True)
    lane.decide(lane.grant_of(earlier).says("finish", payload=json.dumps({"doubts": [f"a cause [{doubt}]"]})))
    lane.decide(report(calendar={"after": "compute"}))
    lane.decide(lane.grant_of(period()).says("fail", why="it has no seal", code="unsendable"))
    _, remedy = listed(lane)["unsendable"]
    assert "rows_back" in remedy
    assert ("redo_earlier" in remedy) == is_offered


@pytest.mark.parametrize("is_found_by_the_release", [False, True])
def test_period_that_may_be_paid__is_answered_by_closing_its_release(lane, is_found_by_the_release):
    doubt, release = "it may have been paid [may_be_paid]", OLD.replace("pay", "send")
    result = {"seal": "a" * 64} | ({} if is_found_by_the_release else {"doubts": [doubt]})
    lane.decide(lane.grant_of(period()).says("finish", payload=json.dumps(result)))
    lane.decide(report(release, release.partition("/")[2], calendar={"after": "pay"}))
    if is_found_by_the_release:
        lane.decide(report(code="blocked", why=doubt))
    assert listed(lane)["may_be_paid"][1] == ["unpaid_in_gap", "paid_in_gap"]
    assert lane.outcomes(act("cancel", release, code="paid_elsewhere")) == "cancelled"
    assert "may_be_paid" not in listed(lane)


def test_recover__waits_for_the_own_release_of_a_period_that_may_be_paid(lane):
    def awaited():
        return list(lane.value((ROOT / "coordinator/cli/recover/queries/may_be_paid.sql").read_text(encoding="utf-8")))

    result = {"seal": "a" * 64, "doubts": ["it may have been paid [may_be_paid]"]}
    lane.decide(lane.grant_of(period()).says("finish", payload=json.dumps(result)))
    assert awaited() == [f"settlement/{OLD}"]
    assert lane.outcomes(dismissal(lane, code="doubts")) == "dismissed"
    assert awaited() == []
    release, other_release = OLD.replace("pay", "send"), OLD.replace("pay", "refund")
    for name, after in ((release, "pay"), (other_release, "returns")):
        lane.decide(report(name, name.partition("/")[2], calendar={"after": after}))
    assert lane.outcomes(act("cancel", other_release, code="paid_elsewhere")) == "cancelled"
    assert awaited() == [f"settlement/{OLD}"]
    assert lane.outcomes(act("cancel", release, code="paid_elsewhere")) == "cancelled"
    assert awaited() == []


def advised_dismissal(lane, code):
    choices = lane.value("SELECT choices FROM lease.run_problems WHERE lease = %s AND code = %s", (OLD, code))
    (words,) = [choice["command"].split() for choice in choices if " dismiss " in choice["command"]]
    options = dict(itertools.pairwise(words))
    return act("dismiss", code=options["--finding"], seen=options.get("--seen"))


@pytest.mark.parametrize(
    ("report_code", "finding"),
    [("blocked", "finished_in_copy"), ("changed", "items_skipped")],
)
def test_advised_dismissal__keeps_a_later_finding_listed(lane, report_code, finding):
    lane.decide(lane.grant_of(period()).says("finish"))
    lane.decide(report(code=report_code, why=f"a cause [{finding}]"))
    outdated = advised_dismissal(lane, finding)
    lane.decide(report(code="changed", why=LATE))
    assert lane.outcomes(outdated) == "out_of_step"
    if report_code == "changed":
        assert lane.outcomes(advised_dismissal(lane, finding)) == "dismissed"
    assert list(listed(lane)) == ["late_rows"]
    assert lane.outcomes(advised_dismissal(lane, "late_rows")) == "dismissed"
    assert listed(lane) == {}


@pytest.mark.parametrize(
    ("doubts", "remedy"),
    [('"a [items_skipped]"', ["amounts_right", "redo"]), (f'"a [items_skipped]", "{BLIND}"', ["writes_confirmed"])],
)
def test_doubts__are_listed_one_by_one(lane, doubts, remedy):
    lane.decide(lane.grant_of(period()).says("finish", payload=f'{{"seal": "{"a" * 64}", "doubts": [{doubts}]}}'))
    found = listed(lane)
    assert len(found) == doubts.count("[") and found["items_skipped"] == ("doubted", remedy)


@pytest.mark.parametrize("reason", ["it has changed", "an error [not_a_code]"])
def test_reason_without_a_code__keeps_its_text_and_its_problem(lane, reason):
    lane.decide(lane.grant_of(period()).says("finish"))
    lane.decide(report(code="changed", why=reason))
    assert listed(lane) == {"late_change": ("late_change", ["settled_later", "redo"])}
    assert lane.value("SELECT cause FROM lease.run_problems WHERE lease = %s", (OLD,)).endswith(reason)


def test_jobs_findings__add_up_until_its_next_attempt(lane):
    grant = lane.grant_of(period())
    for reason in ("it reads rate [unprotected_read]", "it updates balance [updated_apart]"):
        lane.decide(report(code="unprotected", why=reason))
    assert listed(lane).keys() >= {"unprotected_read", "updated_apart"}
    lane.decide(grant.says("release"))
    lane.grant_of(period())
    assert "updated_apart" not in listed(lane)


@pytest.mark.parametrize(("limit", "days"), [({}, 7), ({"approve_ms": 2 * 86400_000}, 2)])
def test_approval__is_late_only_after_its_limit(lane, limit, days):
    def wait(interval):
        lane.query("UPDATE lease.period_report SET since = since - %s::interval", (interval,))
        lane.decide(report(**APPROVAL, calendar=limit))

    lane.decide(report(code="waiting", why="the job has not finished this period"))
    wait("30 days")
    wait(f"{days} days - 1 minute")
    assert lane.query("SELECT lease FROM lease.run_problems") == []
    assert states(lane) == {OLD: "awaiting_approval", MIDDLE: "due", LAST: "due"}
    wait("2 minutes")
    assert listed(lane) == {"awaiting_approval": ("owed", ["approved", "paid_elsewhere"])}
    assert set(states(lane).values()) == {"owed"}


def test_follower__is_not_late_until_an_hour_after_its_earlier_job_has_finished(lane):
    def is_listed():
        return bool(lane.query("SELECT 1 FROM lease.run_problems WHERE lease = %s", (OLD,)))

    earlier = OLD.replace("pay", "compute")
    lane.decide(report(code="waiting", why="the job has not finished this period", calendar={"after": "compute"}))
    assert is_listed()
    grant = lane.grant_of(start(earlier, job="compute", afresh=True))
    assert not is_listed()
    lane.decide(grant.says("finish"))
    ended = "UPDATE lease.lease SET ended_at = now() - %s::interval WHERE lease = %s"
    lane.query(ended, ("59 minutes", earlier))
    assert not is_listed()
    lane.query(ended, ("61 minutes", earlier))
    assert is_listed()


def test_failure_of_the_earlier_job__is_not_listed_again_for_its_follower(lane):
    earlier = OLD.replace("pay", "compute")
    lane.decide(report(code="waiting", why="the job has not finished this period", calendar={"after": "compute"}))
    lane.decide(lane.grant_of(start(earlier, job="compute", afresh=True)).says("fail", why="a bug"))
    found = lane.query("SELECT lease, problem FROM lease.run_problems WHERE lease IN (%s, %s)", (earlier, OLD))
    assert found == [(earlier, "failed")]


def test_release_that_failed_before__awaits_its_approval(lane):
    lane.decide(lane.grant_of(period(OLD)).says("fail", why="it adds up two currencies", code="unsendable"))
    lane.decide(report(**APPROVAL), at=60)
    assert states(lane)[OLD] == "awaiting_approval"
    jobs = (ROOT / "coordinator/report/queries/jobs.sql").read_text().replace("$1", "NULL").replace("$2", "100")
    assert "failed" not in [row[3] for row in lane.query(jobs)]


def test_approval_query_that_fails__is_late_within_an_hour(lane):
    lane.decide(report(**APPROVAL))
    lane.decide(command("settlement", "report", OLD, holder="h1", code="unprepared", why="no such table"))
    assert listed(lane) == {}
    lane.query("UPDATE lease.period_report SET late_at = late_at - interval '61 minutes'")
    assert "no such table" in lane.value("SELECT cause FROM lease.run_problems WHERE lease = %s", (OLD,))


def test_deleter__is_noted_only_for_a_pool(lane):
    def declare(kind, **fields):
        return lane.outcomes(command(kind, "report", "deleter", holder="w1", **fields))

    assert declare("cleanup", code="deleter", why="none [no_quarantine]") == "reported"
    assert lane.query("SELECT kind FROM lease.deleters") == [("cleanup",)]
    assert declare("cleanup", code="deleter") == "reported"
    assert lane.query("SELECT code FROM lease.deleters") == [(None,)]
    assert declare("settlement", code="deleter") == declare("cleanup", code="blocked") == "malformed"
