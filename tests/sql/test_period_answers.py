"""A dismissal covers only what its author has seen, and the coordinator remembers it."""

import json
import re

import pytest

from calendar_commands import OLD, act, period, report

pytestmark = pytest.mark.default

FIRST, SECOND = (f"the sales have changed, at {hour} [late_rows]" for hour in (1, 2))
SEALED = {"seal": "a" * 64}


def finish(lane, again=None, **result):
    lane.decide(lane.grant_of(period(again=again)).says("finish", payload=json.dumps(SEALED | result)))


def commands(lane, code):
    rows = lane.query("SELECT choices FROM lease.run_problems WHERE code = %s", (code,))
    return [choice["command"] for (choices,) in rows for choice in choices]


def token(lane, code):
    return re.search(r"--seen (\w+)", " ".join(commands(lane, code)))[1]


def dismiss(lane, what, seen):
    return lane.decide(act("dismiss", code=what, seen=seen)).outcome


def answer_to(lane, **fields):
    lane.decide(report(**fields))
    return lane.value("SELECT basis FROM lease.journal ORDER BY number DESC LIMIT 1") or {}


def is_corrected(lane):
    return lane.value("SELECT lease.is_corrected('settlement', %s)", (OLD,))


@pytest.mark.parametrize(("again", "later"), [(True, SECOND), (None, FIRST)], ids=["present", "released"])
def test_change_after_the_reading__is_not_dismissed(lane, again, later):
    finish(lane)
    lane.decide(report(code="changed", why=FIRST, again=again))
    seen = token(lane, "late_rows")
    lane.decide(report(code="changed", why=later, again=again))
    assert not is_corrected(lane)
    assert dismiss(lane, "late_rows", seen) == "out_of_step"
    assert is_corrected(lane)
    assert dismiss(lane, "late_rows", token(lane, "late_rows")) == "dismissed"


@pytest.mark.parametrize("what", ["late_rows", None])
def test_repeated_report__keeps_the_token_and_learns_of_the_answer(lane, what):
    finish(lane)
    lane.decide(report(code="changed", why=FIRST, again=True))
    seen = token(lane, "late_rows")
    assert answer_to(lane, code="changed", why=FIRST, again=True) == {}
    assert dismiss(lane, what, seen) == "dismissed"
    assert answer_to(lane, code="changed", why=FIRST, again=True) == {"dismissed_by": "ann"}
    assert commands(lane, "late_rows") == []
    assert answer_to(lane, code="changed", why=SECOND, again=True) == {}
    finish(lane, again=True)
    assert is_corrected(lane)


@pytest.mark.parametrize(("what", "code"), [(None, "late_rows"), ("late_rows", "late_rows"), ("doubts", "step_failed")])
def test_dismissal_without_a_token__is_refused(lane, what, code):
    finish(lane, doubts=["a step has failed [step_failed]"])
    lane.decide(report(code="changed", why=FIRST, again=True))
    assert dismiss(lane, what, None) == "out_of_step"
    assert lane.value("SELECT reason FROM lease.journal ORDER BY number DESC LIMIT 1") == "unseen"
    assert dismiss(lane, what, token(lane, code)) == "dismissed"


def test_retire_of_a_period__does_not_answer_its_change(lane):
    finish(lane)
    lane.decide(report(code="changed", why=FIRST, again=True))
    assert lane.outcomes(act("retire")) == "retired"
    assert answer_to(lane, code="changed", why=FIRST, again=True) == {}
    assert commands(lane, "late_rows") != []


def test_dismissed_rollback__is_no_correction(lane):
    finish(lane)
    lane.decide(report(code="changed", why="version 1 has computed it [older_version]"))
    assert dismiss(lane, "older_version", token(lane, "older_version")) == "dismissed"
    assert not is_corrected(lane)


def test_doubts_of_a_later_result__are_not_dismissed(lane):
    finish(lane, doubts=["it has read a table [unprotected_read]"])
    seen = token(lane, "unprotected_read")
    finish(lane, again=True, doubts=["it has read a table [unprotected_read]"])
    assert dismiss(lane, "doubts", seen) == "out_of_step"
    assert dismiss(lane, "doubts", token(lane, "unprotected_read")) == "dismissed"


def test_doubt_that_the_release_finds_later__needs_its_own_dismissal(lane):
    late_doubt = {"code": "blocked", "why": "it pays 9 again [redo_in_doubt]"}
    finish(lane, doubts=["it has read a table [unprotected_read]"])
    seen = token(lane, "unprotected_read")
    assert dismiss(lane, "doubts", seen) == "dismissed"
    assert answer_to(lane, **late_doubt) == {}
    assert dismiss(lane, "doubts", seen) == "out_of_step"
    assert dismiss(lane, "doubts", token(lane, "redo_in_doubt")) == "dismissed"
    assert answer_to(lane, **late_doubt) == {"doubts_dismissed_by": "ann"}


def test_change__is_offered_a_redo_first_until_the_release_has_begun(lane):
    release = OLD.replace("pay", "out")
    finish(lane)
    lane.decide(report(release, calendar={"after": "pay"}))
    lane.decide(report(code="changed", why=FIRST, again=True))
    assert [command.split()[1] for command in commands(lane, "late_rows")] == ["start-over", "dismiss"]
    lane.decide(period(release) | {"job": "out"})
    assert [command.split()[1] for command in commands(lane, "late_rows")] == ["dismiss", "start-over"]


def test_redo_for_a_late_sale__is_offered_only_at_unchanged_rates(lane):
    def condition_of_the_redo():
        choices = lane.value("SELECT choices FROM lease.run_problems WHERE code = 'late_rows'")
        return next(choice["condition"] for choice in choices if "start-over" in choice["command"])

    release = OLD.replace("pay", "out")
    finish(lane)
    lane.decide(report(release, calendar={"after": "pay"}))
    lane.decide(report(code="changed", why=FIRST, again=True))
    assert "no rate or formula has changed" in condition_of_the_redo()
    lane.decide(period(release) | {"job": "out"})
    assert "no rate or formula has changed" in condition_of_the_redo()
