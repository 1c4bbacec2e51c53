"""Adding, converting, damaging and removing a guard with side rows, and what it reports as unprotected."""

import subprocess

import pytest

import label
from contracts import edit, run_over
from label import ALL, EDITS, ONE, TWO, result
from postgres import program_folder
from rules import start
from test_registration import TABLES, dump, schema_of


@pytest.fixture(name="database")
def fixture_database(request):
    return request.getfixturevalue("labelled" if "labelled" in request.fixturenames else "bare")


def codes(database):
    return {code for (code,) in database.query("SELECT code FROM lease.guard_findings")} - {"no_coordinator"}


def test_side__a_start_leaves_the_rows_alone_and_removal_leaves_no_trace(database, lane):
    database.query(label.TABLES)
    schema, rows = schema_of(database), database.query("SELECT xmin::text, * FROM album_contract")
    database.query(label.GUARD)
    grant = run_over(lane, "r", ONE, TWO)
    assert database.query("SELECT xmin::text, * FROM album_contract") == rows
    assert database.query("TABLE history") == [] and codes(database) == set()
    assert edit(lane, "SELECT lease.unguard_table('album-contract')") == "LE021"
    assert edit(lane, "SELECT lease.ignore_related('album-contract', 'track')") == "LE021"
    lane.let_lapse("r")
    database.query("SELECT lease.unguard_table('album-contract')")
    assert schema_of(database) == schema and database.query("TABLE lease.side_row") == []
    assert database.query("SELECT proname FROM pg_proc WHERE pronamespace = 'lease_stamp'::regnamespace") == []
    assert result(lane, grant.says("finish"))["basis"] == "changed"


@pytest.mark.parametrize("table", TABLES)
def test_side__every_key_is_spelled_alike_in_every_session(database, lane, table):
    name, column, ids, made = TABLES[table]
    odd_session = "SET LOCAL timezone = 'Asia/Seoul'; SET LOCAL datestyle = 'SQL, DMY';"
    database.query(made)
    assert edit(lane, odd_session + "SELECT lease.add_guard(%s, 'row', %s)", (name, [column])) is None
    grant = run_over(lane, "r", *[f"row/{one}" for one in ids])
    assert edit(lane, f"{odd_session} DELETE FROM {name}") == "LE010"
    lane.decide(grant.says("finish"))
    assert edit(lane, f"{odd_session} DELETE FROM {name}") is None
    assert database.query("TABLE lease.side_row") == []


@pytest.mark.parametrize(
    "key, own, foreign_key, other",
    [
        ("numeric", "7", "numeric(5,2)", "7.00"),
        ("citext", "Abc", "citext", "aBC"),
        ("char(5)", "ab", "varchar", "ab "),
        ('text COLLATE "C"', "가", 'varchar COLLATE "POSIX"', "가"),
        ("date", "2026-11-30", "timestamp", "2026-11-30 00:00"),
    ],
)
def test_side__a_child_may_spell_the_key_differently(database, lane, key, own, foreign_key, other):
    database.query(
        f"CREATE EXTENSION citext; CREATE TABLE p (n int, id {key}, rate int, PRIMARY KEY (n, id));"
        f"CREATE TABLE c (id {foreign_key}, n bigint, FOREIGN KEY (id, n) REFERENCES p (id, n));"
        f"SELECT lease.add_guard('p', 'p', '{{rate}}', '{{c}}'); INSERT INTO p VALUES (1, '{own}')"
    )
    assert lane.outcomes(start("r", resources=[f"p/01:{own}"])) == "unknown"
    assert run_over(lane, "r", f"p/1:{own}")
    assert edit(lane, f"SET LOCAL datestyle = 'German'; INSERT INTO c VALUES ('{other}', 1)") == "LE010"


def test_side__a_wide_partitioned_child_is_guarded_through_each_foreign_key(database, lane):
    more = ", ".join(f"c{n} json" for n in range(60))
    database.query(
        "CREATE TABLE p (id int PRIMARY KEY, code text UNIQUE, rate int); INSERT INTO p VALUES (1, 'a'), (2, 'b');"
        f"CREATE TABLE c (id int REFERENCES p, code text REFERENCES p (code), {more}) PARTITION BY LIST (id);"
        "CREATE TABLE c1 PARTITION OF c DEFAULT; SELECT lease.add_guard('p', 'p', '{rate}', '{c}')"
    )
    grant = run_over(lane, "r", "p/1")
    met = [edit(lane, "INSERT INTO c VALUES (%s, %s)", row) for row in [(1, "b"), (2, "a"), (2, "b")]]
    assert met == ["LE010", "LE010", None]
    lane.let_lapse("r")
    database.query("UPDATE c SET code = 'a'")
    assert len(result(lane, grant.says("finish"))["changes"][0]["new"]) == 62


def test_side__rows_follow_keys_that_shift_in_one_statement(database):
    database.query(
        "CREATE TABLE p (id int PRIMARY KEY DEFERRABLE, rate int); SELECT lease.add_guard('p', 'p', '{rate}');"
        "INSERT INTO p VALUES (1), (2), (3); UPDATE p SET id = id + 1"
    )
    assert database.query("SELECT id FROM lease.side_row ORDER BY 1") == [("2",), ("3",), ("4",)]


def test_side__renames_and_new_columns_break_neither_edits_nor_the_guard(labelled, lane):
    labelled.query(
        "ALTER TABLE album_contract RENAME rate TO pct; ALTER TABLE album_contract RENAME TO deal;"
        "ALTER TABLE track RENAME contract_id TO deal_id; ALTER TABLE track_share ADD bonus int"
    )
    assert run_over(lane, "r", ONE)
    for value, findings in enumerate([{"table_renamed", "column_renamed"}, set()]):
        assert codes(labelled) == findings
        for change in ("deal SET pct", "track_share SET bonus"):
            assert [edit(lane, f"UPDATE {change} = {value} WHERE id = {n}") for n in (1, 2)] == ["LE010", None]
        labelled.query("SELECT lease.repair_guard('album-contract')")


@pytest.mark.parametrize(
    "code, damage",
    [
        ("trigger_disabled", "ALTER TABLE track_share DISABLE TRIGGER USER"),
        ("table_dropped", "DROP TABLE track_share CASCADE"),
        ("link_broken", "ALTER TABLE track DROP contract_id"),
        ("trigger_missing", 'DROP TRIGGER "lease_guard.album-contract.0" ON album_contract'),
    ],
)
def test_side__damage_stops_starts_until_it_is_repaired(labelled, lane, code, damage):
    labelled.query(f"{damage}; INSERT INTO album_contract VALUES (50)")
    assert codes(labelled) == {code}
    for resource in (ONE, ALL):
        assert result(lane, start("r", resources=[resource]))["reason"] == "guard_not_in_place"
    if code == "link_broken":
        assert edit(lane, "SELECT lease.repair_guard('album-contract')") == "LE020"
        labelled.query("SELECT lease.ignore_related('album-contract', 'track')")
    labelled.query("SELECT lease.repair_guard('album-contract')")
    assert codes(labelled) == set() and run_over(lane, "r", "album-contract/50")


def test_side__a_run_that_loses_a_partition_is_told(database, lane):
    database.query(TABLES["partitions below partitions"][3] + "; SELECT lease.add_guard('parted', 'p', '{rate}')")
    grant = run_over(lane, "r", "p/jp:2026")
    database.query("DROP TABLE parted_jp")
    assert codes(database) == set() and lane.outcomes(start("next", resources=["p/jp:2026"])) == "held"
    assert result(lane, grant.says("finish"))["basis"] == "changed"


@pytest.mark.parametrize("is_repaired", [False, True])
@pytest.mark.parametrize(
    "damage",
    [
        "DROP TABLE c1",
        "CREATE TABLE c2 AS SELECT 1 AS id, 2 AS year; ALTER TABLE c ATTACH PARTITION c2 FOR VALUES IN (2)",
        "ALTER TABLE c1 DISABLE TRIGGER USER; DELETE FROM c; ALTER TABLE c1 ENABLE TRIGGER USER",
    ],
)
def test_side__damage_during_a_run_changes_its_basis(database, lane, damage, is_repaired):
    database.query(
        "CREATE TABLE p (id int PRIMARY KEY, rate int); CREATE TABLE c (id int REFERENCES p, year int)"
        "PARTITION BY LIST (year); CREATE TABLE c1 PARTITION OF c FOR VALUES IN (1); INSERT INTO p VALUES (1);"
        "INSERT INTO c VALUES (1, 1); SELECT lease.add_guard('p', 'p', '{rate}', '{c}')"
    )
    grant = run_over(lane, "r", "p/1")
    database.query(damage)
    if is_repaired:
        database.query("SELECT lease.repair_guard('p')")
    told = result(lane, grant.says("finish"))
    assert told["basis"] == "changed" and [change["resource"] for change in told["changes"]] == ["p/*"]


def test_side__a_finish_does_not_wait_for_a_migration(labelled, lane, connect):
    grant, migration = run_over(lane, "r", ONE), connect(labelled)
    migration.query("LOCK TABLE album_contract, share_ratio")
    lane.query("SET lock_timeout = '5s'")
    assert result(lane, grant.says("finish"))["basis"] == "unchanged"


def test_side__the_child_of_a_reference_is_reported_and_can_be_guarded(database, lane):
    database.query(label.TABLES + "CREATE TABLE price (album_id int REFERENCES album)")
    add = "SELECT * FROM lease.add_guard('album_contract', 'album-contract', '{rate}', %s, '{album}', p_dry_run => %s)"
    assert ("public.price", False) in [row[:2] for row in database.query(add, (None, True))]
    database.query(add, ("{price}", False))
    assert run_over(lane, "r", ONE)
    assert [edit(lane, f"INSERT INTO price VALUES ({album})") for album in (1, 2)] == ["LE010", None]


def test_side__a_second_link_to_a_reference_is_reported(labelled):
    labelled.query("ALTER TABLE share_ratio ADD payee int REFERENCES studio")
    assert codes(labelled) == {"related_not_guarded"}
    remedy = labelled.value("SELECT remedy FROM lease.guard_findings WHERE finding LIKE 'referenced by%'")
    labelled.query(remedy.removeprefix("if runs read it and no job watches it: ").split("; otherwise")[0])
    labelled.query("SELECT lease.ignore_links('album-contract')")
    assert codes(labelled) == set()


def test_side__a_dump_restores_the_guard(labelled, lane, server, connect):
    assert run_over(lane, "r", ONE, ttl=600_000)
    copy = server.create_database("lease_guard")
    try:
        restore = [f"{program_folder()}/pg_restore", "-e", "-d", copy.conninfo]
        subprocess.run(restore, input=dump(labelled, "-Fc"), check=True, timeout=60)
        restored = connect(copy)
        assert {edit(restored, sql) for sql in EDITS.values()} == {"LE010"} and codes(copy) == set()
        restored.close()
    finally:
        copy.drop()


def test_convert__a_failing_trigger_is_named_and_conversion_cures_it(database, lane):
    database.query(label.TABLES + label.FENCE_COLUMN)
    told = result(lane, start("r", resources=[ONE]))
    assert (told["outcome"], told["reason"]) == ("busy", "stamp_refused")
    assert told["detail"].startswith('trigger keep_history on public.album_contract failed: relation "history"')
    assert "trigger_may_fail" in codes(database)
    database.query("SELECT lease.convert_guard('album-contract')")
    assert run_over(lane, "r", TWO) and edit(lane, EDITS["row"]) is None


def test_convert__keeps_live_runs_and_parked_edits(database, lane):
    database.query(label.TABLES + label.FENCE_COLUMN + "DROP TRIGGER keep_history ON album_contract")
    grant = run_over(lane, "r", ONE)
    database.query("SELECT lease.allow_edits('album-contract')")
    database.query("""SELECT lease.ask_edit(%s, '{"rate": 5}', '{"rate": 70}')""", (ONE,))
    database.query("SELECT lease.serve_edits(10)")
    add_child = "SELECT lease.guard_related('album-contract', 'share_ratio', 'child')"
    assert edit(lane, add_child) == "LE020" and "version_not_declared" in codes(database)
    database.query("SELECT lease.convert_guard('album-contract')")
    database.query("SELECT lease.set_version_column('album-contract', 'version')")
    assert edit(lane, EDITS["row"]) == "LE010"
    assert lane.outcomes(start("whole", resources=[ALL])) == "held"
    assert result(lane, grant.says("finish"))["basis"] == "unchanged"
    database.query("SELECT lease.serve_edits(10)")
    assert database.query("SELECT rate, version FROM album_contract WHERE id = 1") == [(5, 1)]
    assert run_over(lane, "next", ONE)
    database.query(add_child)
    assert edit(lane, EDITS["child insert"]) == "LE010"


@pytest.mark.parametrize("is_live", [True, False])
@pytest.mark.parametrize(
    "call",
    [
        "guard_related('album-contract', 'share_ratio', 'child')",
        "guard_linked('album-contract', lease.link('share_ratio', '{contract_id}'))",
    ],
)
def test_adding_a_table__warns_of_a_live_run_that_began_without_it(database, lane, call, is_live):
    database.query(label.TABLES + "SELECT lease.add_guard('album_contract', 'album-contract', '{rate}')")
    grant = run_over(lane, "june", ONE)
    if not is_live:
        result(lane, grant.says("finish"))
    lane.query(f"SELECT lease.{call}")
    warnings = [notice for notice in lane.connection.notices if notice.startswith("WARNING")]
    assert ["june" in warning and "share_ratio" in warning for warning in warnings] == [True] * is_live


def test_findings__list_related_tables_until_they_are_guarded_or_ignored(database, lane):
    related = "SELECT array_agg(table_name ORDER BY table_name) FROM lease.guard_findings WHERE code LIKE 'related%'"
    database.query(label.TABLES + "SELECT lease.add_guard('album_contract', 'album-contract', '{rate}', '{track}')")
    assert database.value(related) == ["album", "share_ratio", "track_share"]
    database.query("SELECT lease.guard_related('album-contract', 'album', 'reference', '{price}')")
    database.query("SELECT lease.ignore_related('album-contract', 'share_ratio')")
    assert database.value(related) == ["studio", "track_share"]
    assert run_over(lane, "r", ONE)
    assert (edit(lane, EDITS["reference"]), edit(lane, "UPDATE album SET title = 'free'")) == ("LE010", None)


def test_coverage__a_misspelled_type_is_reported_or_refused(labelled, lane):
    labelled.query("SELECT lease.add_guard('album', 'album', '{price}')")
    names, unguarded = [ONE, "album_contract/9"], {"unguarded": ["album_contract"]}
    assert result(lane, start("r", resources=names, require_guarded=True)) == {
        "outcome": "unknown",
        "reason": "not_guarded",
        "detail": "no table is guarded as album_contract; the nearest guarded type is album-contract",
        **unguarded,
    }
    grant = run_over(lane, "r", *names)
    assert result(lane, grant.says("finish")) == {"outcome": "finished", "basis": "unchanged", **unguarded}
    assert result(lane, start("s", resources=names)) == {"outcome": "granted", **unguarded}


@pytest.mark.default
@pytest.mark.parametrize(
    ("resource", "fields", "outcome"),
    [
        ("seller/1", {}, "unknown"),
        ("seller/1", {"pinned": ["seller"]}, "granted"),
        ("seller/1", {"require_guarded": False}, "granted"),
        ("seller-report/1", {}, "granted"),
    ],
)
def test_coverage__a_type_that_a_set_up_file_guards_needs_its_pin(lane, resource, fields, outcome):
    entries = '["login application ann", "guarded_type application seller"]'
    lane.query("INSERT INTO lease.setup VALUES ('shop', 'db', %s) ON CONFLICT DO NOTHING", (entries,))
    assert lane.outcomes(start("r", resources=[resource], **fields)) == outcome
    if outcome == "granted":
        grant = lane.grant_of(start("in parts", more=True, **fields))
        assert lane.outcomes(grant.says("cover", resources=["seller/2"])) == ("covered" if fields else "unknown")


def test_coverage__the_requirement_binds_kinds_and_the_covers_of_a_queued_start(labelled, lane):
    lane.query("UPDATE lease.kind SET require_guarded = true")
    assert lane.apply(start("r", resources=["typo/1"])).outcome == "unknown"
    lane.rollback()
    first = run_over(lane, "first", ONE)
    assert lane.outcomes(start("r", resources=[ONE], more=True, wait_ms=600_000, require_guarded=True)) == "waiting"
    number = lane.decide(first.says("finish")).number
    labelled.query("SELECT lease.serve_line(10)")
    (grant,) = lane.grants_after(number)
    assert result(lane, grant.says("cover", resources=["typo/1"]))["reason"] == "not_guarded"
    assert lane.outcomes(grant.says("cover", resources=[TWO])) == "covered"


def test_guard_without_columns__has_later_ones_and_takes_parked_edits(database, lane):
    database.query(label.TABLES + "DROP TRIGGER keep_history ON album_contract")
    database.query("SELECT lease.add_guard('album_contract', 'album-contract', p_version_column => 'version')")
    database.query("SELECT lease.allow_edits('album-contract')")
    grant = run_over(lane, "r", ONE)
    assert "edits_outdated" not in codes(database)
    database.query("ALTER TABLE album_contract ADD bonus int DEFAULT 1, ADD extra json")
    for change in ("memo = 'x'", "bonus = 2", "extra = '1'", "version = 7"):
        assert edit(lane, f"UPDATE album_contract SET {change} WHERE id = 1") == "LE010"
    assert "edits_outdated" in codes(database)
    database.query("SELECT lease.repair_guard('album-contract')")
    assert "edits_outdated" not in codes(database)
    database.query("""SELECT lease.ask_edit(%s, '{"bonus": 5}', '{"bonus": 1}')""", (ONE,))
    assert result(lane, grant.says("finish"))["basis"] == "unchanged"
    database.query("SELECT lease.serve_edits(10)")
    assert database.query("SELECT bonus, version FROM album_contract WHERE id = 1") == [(5, 1)]
