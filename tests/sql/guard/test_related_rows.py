"""Edits of related rows against starts, in both orders and at every isolation level: exactly one may succeed."""

import pytest

import label
from contracts import code_of, edit, run_over
from label import ALL, EDITS, LEVELS, ONE, TWO, begin, result
from rules import Meanwhile, start, waits_for_a_lock


@pytest.fixture(name="database")
def fixture_database(labelled):
    return labelled


@pytest.mark.parametrize("resource", [ONE, ALL])
@pytest.mark.parametrize("level", LEVELS)
def test_related__edit_and_start_exclude_each_other(database, connect, lane, editor, level, resource):
    watcher = connect(database)
    refusal = "LE010" if level == "READ COMMITTED" else "40001"
    for name, sql in EDITS.items():
        begin(editor, level)
        editor.query(sql)
        assert lane.outcomes(start(name, resources=[resource])) == "busy", name

        begin(editor, level)
        grant = run_over(lane, name, resource, commit=False)
        waiting = Meanwhile(edit, editor, sql)
        waits_for_a_lock(watcher, editor)
        lane.commit()
        assert waiting.end() == refusal, name
        lane.decide(grant.says("release"))

        begin(editor, level)
        grant = run_over(lane, name, resource)
        assert edit(editor, sql) == refusal, name
        begin(editor, level)
        assert edit(editor, sql) == "LE010", name
        assert result(lane, grant.says("finish")) == {"outcome": "finished", "basis": "unchanged"}


@pytest.mark.parametrize("level", LEVELS)
def test_related__a_run_over_another_resource_is_not_in_the_way(lane, editor, level):
    for name, sql in EDITS.items():
        is_shared = name.startswith("reference")
        begin(editor, level)
        grant = run_over(lane, name, TWO)
        if is_shared:
            begin(editor, level)
        assert code_of(editor, sql) is None, name
        lane.decide(grant.says("release"))
        if not is_shared:
            lane.decide(run_over(lane, name, TWO).says("release"))


@pytest.mark.parametrize("resource", [ONE, ALL])
def test_related__a_late_finish_lists_the_child_rows(lane, editor, resource):
    grant = run_over(lane, "r", resource)
    lane.let_lapse("r")
    for name in ("child insert", "child delete", "grandchild update"):
        assert edit(editor, EDITS[name]) is None
    told = result(lane, grant.says("finish"))
    share = {"id": "1", "track_id": "1", "pct": "40"}
    assert told["basis"] == "changed"
    assert [(c["resource"], c["table"], c["old"], c["new"]) for c in told["changes"]] == [
        (ONE, "public.share_ratio", None, {"id": "100", "contract_id": "1", "pct": "60"}),
        (ONE, "public.share_ratio", {"id": "1", "contract_id": "1", "pct": "40"}, None),
        (ONE, "public.track_share", share, {**share, "pct": "60"}),
    ]


MOVE = "UPDATE track SET contract_id = 2 WHERE id = 1"


@pytest.mark.parametrize(
    "move",
    [MOVE, "SET CONSTRAINTS ALL DEFERRED; UPDATE track SET id = 50 WHERE id = 1; INSERT INTO track VALUES (1, 2)"],
)
def test_related__an_open_grandchild_edit_cannot_be_moved_under_a_run(database, connect, lane, editor, move):
    editor.query(EDITS["grandchild update"])
    assert edit(connect(database), f"SET LOCAL lock_timeout = '5s'; {move}") is None
    assert run_over(lane, "other", "album-contract/3")
    assert lane.outcomes(start("r", resources=[TWO])) == "busy"
    editor.commit()
    assert run_over(lane, "r", TWO)


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize(
    "relink, name",
    [(MOVE, "grandchild insert"), ("UPDATE album_contract SET album_id = 1 WHERE id = 2", "reference")],
)
def test_related__an_old_snapshot_does_not_follow_an_old_link(database, lane, editor, level, relink, name):
    begin(editor, level)
    database.query(relink)
    assert run_over(lane, "r", TWO)
    assert edit(editor, EDITS[name]) == ("LE010" if level == "READ COMMITTED" else "40001")


@pytest.mark.parametrize(
    "sql, link",
    [
        (EDITS["reference"], "SELECT 1"),
        ("SET CONSTRAINTS ALL DEFERRED; INSERT INTO share_ratio VALUES (50, 50)", "SELECT 1"),
        ("SET CONSTRAINTS ALL DEFERRED; INSERT INTO track_share VALUES (50, 50)", "INSERT INTO track VALUES (50, 50)"),
    ],
)
def test_related__an_open_edit_that_a_new_resource_adopts_keeps_its_start_out(database, lane, editor, sql, link):
    editor.query(sql)
    database.query(f"INSERT INTO album_contract VALUES (50, 1); {link}")
    assert lane.outcomes(start("r", resources=["album-contract/50"])) == "busy"
    editor.commit()
    assert run_over(lane, "r", "album-contract/50")


@pytest.mark.parametrize("level", LEVELS)
@pytest.mark.parametrize("table", ["album_contract", "share_ratio", "track_share"])
def test_related__applications_do_not_conflict_over_side_rows(database, connect, editor, level, table):
    other = connect(database)
    for one in (editor, other):
        begin(one, level)
    for number, (one, parent) in enumerate([(editor, 1), (other, 2), (editor, 2), (other, 1)], 100):
        assert code_of(one, f"SET LOCAL lock_timeout = '5s'; INSERT INTO {table} VALUES ({number}, {parent})") is None
    assert [edit(one, "SELECT 1") for one in (editor, other)] == [None, None]


def test_related__an_exception_admits_child_edits_of_its_resource_only(database, lane, editor):
    grant = run_over(lane, "r", ONE, TWO)
    login = editor.value("SELECT session_user")
    database.query("SELECT lease.allow_exception('album-contract', %s, '{1}', 'typo', now() + '1 hour')", (login,))
    assert edit(editor, MOVE) == "LE010"
    assert edit(editor, "DELETE FROM album_contract WHERE id = 1") == "LE010"
    assert edit(editor, EDITS["child delete"]) is None
    assert [change["by"] for change in result(lane, grant.says("finish"))["changes"]] == [login]


def test_related__a_row_that_is_deleted_and_inserted_again_still_overtakes_the_expired_run(lane, editor):
    grant = run_over(lane, "r", ONE)
    lane.let_lapse("r")
    assert edit(editor, "DELETE FROM album_contract WHERE id = 1") is None
    assert lane.outcomes(start("next", resources=[ONE])) == "unknown"
    assert edit(editor, "INSERT INTO album_contract VALUES (1)") is None
    assert run_over(lane, "next", ONE)
    assert lane.outcomes(grant.says("finish")) == "stale"


@pytest.mark.parametrize("level", LEVELS[1:])
def test_related__a_snapshot_older_than_the_guard_is_not_trusted(database, lane, editor, level):
    database.query("SELECT lease.unguard_table('album-contract')")
    begin(editor, level)
    database.query(label.GUARD)
    assert run_over(lane, "r", ONE)
    assert edit(editor, EDITS["child insert"]) == "40001"
