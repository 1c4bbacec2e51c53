"""A whole table as one resource, against edits, runs over its rows and the wait queue."""

import pytest

from contracts import code_of, edit, run_over
from label import ALL, EDITS, ONE, TWO, result
from rules import Meanwhile, command, eventually, start

PAIRS = [(ALL, ONE), (ONE, ALL), (ALL, ALL)]


@pytest.fixture(name="database")
def fixture_database(labelled):
    return labelled


def serve(lane, what="line"):
    served = lane.value(f"SELECT served FROM lease.serve_{what}(10)")
    lane.commit()
    return served


def test_whole__freezes_new_rows_too_and_writes_no_side_row(lane, editor):
    grant = run_over(lane, "r", ALL)
    assert lane.value("SELECT count(fence) FROM lease.side_row") == 0
    assert lane.query("SELECT state, lease FROM lease.who(%s)", (TWO,)) == [("taken", "r")]
    assert edit(editor, "INSERT INTO album_contract VALUES (50)") == "LE010"
    assert edit(editor, "UPDATE album_contract SET memo = 'free'") is None
    lane.decide(grant.says("finish"))
    assert edit(editor, "INSERT INTO album_contract VALUES (50)") is None


@pytest.mark.parametrize("first, second", PAIRS)
def test_whole__excludes_other_runs_and_overtakes_expired_ones(database, connect, lane, first, second):
    both = lane.apply(start("a", resources=[first]), start("b", resources=[second]))
    assert [answer.outcome for answer in both] == ["granted", "held"]
    lane.rollback()

    other = connect(database)
    grant = run_over(lane, "a", first)
    assert result(other, start("b", resources=[second]))["held_by"]["lease"] == "a"
    lane.let_lapse("a")
    assert run_over(other, "b", second)
    assert lane.outcomes(grant.says("finish")) == "stale"


@pytest.mark.parametrize("first, second", PAIRS)
def test_whole__an_uncommitted_start_in_another_lane_makes_it_busy(database, connect, lane, first, second):
    other = connect(database)
    assert run_over(lane, "a", first, commit=False)
    waiting = Meanwhile(other.outcomes, start("b", resources=[second]))
    for_journal = "SELECT count(*) FROM pg_locks WHERE pid = %s AND NOT granted AND classid = 1279611205"
    eventually(lambda: database.value(for_journal, (other.pid,)), 60, "the second start is decided")
    lane.commit()
    assert waiting.end() == "busy"


def test_whole__a_queued_start_is_passed_by_neither_runs_nor_overlapping_edits(database, connect, lane, editor):
    later = connect(database)
    editor.query(EDITS["row"])
    assert lane.outcomes(start("r", resources=[ALL], wait_ms=600_000)) == "waiting"
    assert result(lane, start("row", resources=[TWO]))["reason"] == "in_line"
    assert edit(later, EDITS["child insert"]) == "LE010"
    assert edit(editor, EDITS["child update"]) is None
    eventually(lambda: serve(lane), 60, "the start is served")
    assert lane.lease("settlement", "r")["state"] == "held"


def test_whole__edits_go_on_when_the_start_leaves_the_queue(database, connect, lane, editor):
    editor.query(EDITS["row"])
    assert lane.outcomes(start("r", resources=[ALL], wait_ms=600_000)) == "waiting"
    lane.decide(command("settlement", "leave", "r", holder="h1"))
    assert code_of(connect(database), EDITS["child insert"]) is None


def test_whole__edits_go_on_when_the_start_has_stopped_trying(database, lane, editor):
    editor.query(EDITS["row"])
    assert lane.outcomes(start("r", resources=[ALL], wait_ms=600_000)) == "waiting"
    editor.commit()
    assert edit(editor, EDITS["child insert"]) == "LE010"
    database.query("UPDATE lease.guard_stripe SET wanted_until = wanted_until - interval '10 seconds'")
    assert edit(editor, EDITS["child insert"]) is None


def test_whole__parks_edits_until_it_ends(database, lane):
    database.query("DROP TRIGGER keep_history ON album_contract; SELECT lease.allow_edits('album-contract')")
    grant = run_over(lane, "r", ALL)
    change = command("contract", "edit", ONE, holder="ann", payload='{"old": {"rate": 70}, "new": {"rate": 60}}')
    assert result(lane, change)["held_by"]["lease"] == "r"
    lane.decide(grant.says("finish"))
    assert result(lane, start("next", resources=[ALL]))["reason"] == "in_line"
    assert serve(lane, "edits") == 1
    assert database.query("SELECT rate, version FROM album_contract WHERE id = 1") == [(60, 1)]


def test_whole__needs_side_rows_and_differs_from_covering_in_parts(lane, editor):
    told = result(lane, start("r", resources=["other/*"]))
    assert told["outcome"] == "malformed" and "guard add" in told["detail"]
    assert lane.outcomes(start("r", resources=[ALL], more=True, tables=["album-contract"])) == "malformed"
    assert run_over(lane, "r", more=True, tables=["album-contract"])
    assert edit(editor, EDITS["row"]) is None
    assert lane.outcomes(start("whole", resources=[ALL])) == "held"
