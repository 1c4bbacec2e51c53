"""A guard over the life of a schema: migrations neither fail because of it nor slip past it."""

import subprocess
import time

import pytest

from contracts import code_of, edit, run_over
from label import ALL, EDITS, LEVELS, ONE, TWO, begin, result
from postgres import program_folder
from rules import Meanwhile, eventually, start
from test_registration import dump

PARTED = """
CREATE TABLE p (id int PRIMARY KEY, rate int); INSERT INTO p VALUES (1, 70), (2, 70);
CREATE TABLE c (id int REFERENCES p, year int) PARTITION BY LIST (year);
CREATE TABLE c1 PARTITION OF c FOR VALUES IN (1); INSERT INTO c VALUES (1, 1);
SELECT lease.add_guard('p', 'p', '{rate}', '{c}');
"""
HARMLESS = {
    "column with a default": (
        "ALTER TABLE album_contract ADD paid bool NOT NULL DEFAULT false; ALTER TABLE track ADD n int"
    ),
    "unguarded column": (
        "ALTER TABLE album_contract DROP memo, ADD memo varchar(9); ALTER TABLE history DROP memo, ADD memo text"
    ),
    "default and index": "ALTER TABLE album_contract ALTER rate SET DEFAULT 1; CREATE INDEX ON track (contract_id)",
    "foreign key made anew": "ALTER TABLE track DROP CONSTRAINT track_contract_id_fkey;"
    "ALTER TABLE track ADD CONSTRAINT other FOREIGN KEY (contract_id) REFERENCES album_contract ON DELETE CASCADE",
    "new file": "CLUSTER album_contract USING album_contract_pkey",
    "new owner": "ALTER TABLE track OWNER TO lease_reader",
}
REWRITES = {
    "guarded column": "ALTER TABLE album_contract ALTER rate TYPE numeric",
    "same type": "ALTER TABLE share_ratio ALTER pct TYPE int USING pct + 1",
    "keys": "ALTER TABLE track ALTER id TYPE bigint; ALTER TABLE track_share ALTER track_id TYPE bigint;"
    "ALTER TABLE album ALTER id TYPE bigint",
    "spelling of the key": "ALTER TABLE album_contract ALTER id TYPE numeric",
    "columns swapped": "ALTER TABLE album_contract ADD fresh int; ALTER TABLE album_contract RENAME rate TO retired;"
    "ALTER TABLE album_contract RENAME fresh TO rate",
    "triggers off and on": 'ALTER TABLE track DISABLE TRIGGER "lease_guard.album-contract.2";'
    'ALTER TABLE track ENABLE ALWAYS TRIGGER "lease_guard.album-contract.2"',
}
DAMAGE = {
    "column_dropped": "ALTER TABLE album_contract DROP rate",
    "link_broken": "ALTER TABLE track DROP contract_id",
    "table_dropped": "DROP TABLE track CASCADE",
    "privilege_missing": "REVOKE ALL ON ALL TABLES IN SCHEMA public FROM PUBLIC, lease_owner",
    "row_security": "ALTER TABLE track ENABLE ROW LEVEL SECURITY",
}


@pytest.fixture(name="database")
def fixture_database(labelled):
    labelled.query("DROP TRIGGER keep_history ON album_contract")
    return labelled


def codes(database):
    return {code for (code,) in database.query("SELECT code FROM lease.guard_findings")} - {"no_coordinator"}


def outcomes_of_edits(editor):
    met = set()
    for sql in EDITS.values():
        met.add(code_of(editor, sql))
        editor.rollback()
    return met


def swap(table):
    return (
        f"CREATE TABLE fresh (LIKE {table} INCLUDING ALL); "
        f"INSERT INTO fresh TABLE {table}; GRANT ALL ON fresh TO PUBLIC;"
        f"ALTER TABLE {table} RENAME TO retired; ALTER TABLE fresh RENAME TO {table}"
    )


def test_lifetime__harmless_migrations_change_nothing_for_a_live_run(database, lane, editor):
    grant = run_over(lane, "r", ONE)
    for name, migration in HARMLESS.items():
        database.query(migration)
        assert outcomes_of_edits(editor) == {"LE010"}, name
        assert edit(editor, "UPDATE track_share SET pct = pct + 1 WHERE id = 3") is None, name
        lane.decide(run_over(lane, name, TWO).says("release"))
        assert codes(database) == set(), name
    assert result(lane, grant.says("finish"))["basis"] == "unchanged"


@pytest.mark.parametrize("name", REWRITES)
def test_lifetime__a_rewrite_changes_the_basis_and_needs_no_repair(database, lane, editor, name):
    assert outcomes_of_edits(editor) == {None}  # the session now has plans for the old types
    grant = run_over(lane, "r", ONE)
    database.query(REWRITES[name])
    assert outcomes_of_edits(editor) == {"LE010"}
    assert result(lane, grant.says("finish"))["basis"] == "changed"
    assert outcomes_of_edits(editor) == {None} and codes(database) == set()

    grant = run_over(lane, "next", TWO)
    assert outcomes_of_edits(editor) == {None}
    assert edit(editor, "UPDATE album_contract SET rate = 1 WHERE id = 2") == "LE010"
    assert result(lane, grant.says("finish"))["basis"] == "unchanged"


def test_lifetime__a_start_after_a_rewrite_tells_the_runs_before_it(database, lane):
    grant = run_over(lane, "r", ONE)
    database.query(REWRITES["same type"])
    assert run_over(lane, "other", TWO)
    assert result(lane, grant.says("finish"))["basis"] == "changed"


@pytest.mark.parametrize("code", DAMAGE)
def test_lifetime__damage_stops_starts_but_no_write(database, lane, code):
    database.query(DAMAGE[code])
    assert code in codes(database)
    assert result(lane, start("r", resources=[ONE]))["reason"] == "guard_not_in_place"
    database.query(
        "INSERT INTO album_contract VALUES (50); "
        "UPDATE album_contract SET album_id = 2; UPDATE track_share SET pct = 1;"
        "UPDATE studio SET fee = 1; DELETE FROM share_ratio; TRUNCATE track_share"
    )
    assert database.value("SELECT count(*) FROM album_contract WHERE album_id = 2") == 10


DECISIONS = {code: DAMAGE[code] for code in ("link_broken", "row_security")} | {
    "inherits": "CREATE TABLE heir () INHERITS (track)",
    "table_dropped": "DROP TABLE album_contract CASCADE",
}


@pytest.mark.parametrize("place", [0, -1])
@pytest.mark.parametrize("code", DECISIONS)
def test_lifetime__each_choice_for_damage_is_a_whole_command_that_ends_it(database, code, place):
    database.query(DECISIONS[code])
    finding = database.value("SELECT min(finding) FROM lease.guard_findings WHERE code = %s", (code,))
    choice = database.value("SELECT choices FROM lease.stopping_findings() WHERE finding = %s", (finding,))[place]
    if choice["condition"] == "once you have restored the link":
        database.query("ALTER TABLE track ADD contract_id int REFERENCES album_contract")
    assert ("destroys" in choice) == ("unguard_table" in choice["command"])
    database.query(choice["command"])
    assert code not in codes(database)


@pytest.mark.parametrize("table", ["album_contract", "share_ratio", "album"])
def test_lifetime__a_repair_moves_the_guard_to_the_table_that_took_the_name(database, lane, editor, table):
    grant = run_over(lane, "r", ONE)
    database.query(swap(table))
    assert result(lane, grant.says("finish"))["basis"] == "changed"
    assert "table_replaced" in codes(database) and not run_over(lane, "next", ONE)
    database.query("SELECT lease.repair_guard('album-contract')")
    assert run_over(lane, "next", ONE) and outcomes_of_edits(editor) == {"LE010"}
    assert (
        database.value("SELECT count(*) FROM pg_trigger WHERE tgrelid = 'retired'::regclass AND tgname ~ '^lease'") == 0
    )


def test_lifetime__a_column_that_takes_a_retired_name_later_stops_starts(database, lane, editor):
    database.query("ALTER TABLE album_contract RENAME rate TO retired")
    lane.decide(run_over(lane, "r", ONE).says("finish"))
    database.query("ALTER TABLE album_contract ADD rate int")
    assert codes(database) == {"column_replaced"} and not run_over(lane, "next", ONE)
    database.query("SELECT lease.repair_guard('album-contract')")
    assert run_over(lane, "next", ONE) and edit(editor, EDITS["row"]) == "LE010"


def test_lifetime__a_renamed_enum_label_changes_the_basis(bare, connect):
    lane = connect(bare)
    bare.query(
        "CREATE TYPE region AS ENUM ('kr'); CREATE TABLE p (id region PRIMARY KEY, "
        "rate int); INSERT INTO p VALUES ('kr');"
        "SELECT lease.add_guard('p', 'p', '{rate}')"
    )
    grant = run_over(lane, "r", "p/kr")
    bare.query("ALTER TYPE region RENAME VALUE 'kr' TO 'ko'")
    assert result(lane, grant.says("finish"))["basis"] == "changed"
    assert lane.outcomes(start("next", resources=["p/kr"])) == "unknown"
    assert run_over(lane, "next", "p/ko") and edit(lane, "UPDATE p SET rate = 1") == "LE010"


@pytest.mark.parametrize(
    "migration, basis",
    [
        ("CREATE TABLE c2 PARTITION OF c FOR VALUES IN (2); INSERT INTO c VALUES (2, 2)", "unchanged"),
        ("CREATE TABLE c2 (LIKE c); ALTER TABLE c ATTACH PARTITION c2 FOR VALUES IN (2)", "unchanged"),
        (
            (
                "CREATE TABLE c2 (LIKE c); INSERT INTO c2 VALUES (1, "
                "2); ALTER TABLE c ATTACH PARTITION c2 FOR VALUES IN (2)"
            ),
            "changed",
        ),
        (
            "ALTER TABLE c DETACH PARTITION c1; DELETE FROM c1; ALTER TABLE c ATTACH PARTITION c1 FOR VALUES IN (1)",
            "changed",
        ),
    ],
)
def test_lifetime__a_partition_changes_the_basis_only_if_it_brings_or_takes_rows(bare, connect, migration, basis):
    lane = connect(bare)
    bare.query(PARTED)
    grant = run_over(lane, "r", "p/1")
    bare.query(migration)
    assert result(lane, grant.says("finish"))["basis"] == basis
    assert codes(bare) == set() and run_over(lane, "next", "p/1")


def test_lifetime__truncating_a_later_partition_is_detected(bare, connect):
    lane = connect(bare)
    bare.query(PARTED + "CREATE TABLE c2 PARTITION OF c FOR VALUES IN (2); INSERT INTO c VALUES (1, 2)")
    grant = run_over(lane, "r", "p/1")
    assert edit(lane, "DELETE FROM c2") == "LE010"
    bare.query("TRUNCATE c2")
    assert result(lane, grant.says("finish"))["basis"] == "changed"


def test_lifetime__truncate_is_refused_only_under_a_live_run(database, lane, editor):
    grant = run_over(lane, "r", ONE)
    assert edit(editor, "TRUNCATE track_share") == "LE011"
    lane.let_lapse("r")
    assert edit(editor, "TRUNCATE studio CASCADE") is None
    assert result(lane, grant.says("finish"))["basis"] == "changed"
    assert lane.outcomes(start("next", resources=[TWO])) == "unknown"
    assert database.query("SELECT id FROM lease.side_row") == [("1",)]


@pytest.mark.parametrize("form", ["add_guard", "guard_table"])
def test_lifetime__a_migration_can_be_repeated_after_its_schema_is_dropped(bare, connect, form):
    lane = connect(bare)
    for run in ("first", "second"):
        bare.query(
            "DROP SCHEMA IF EXISTS shop CASCADE; CREATE SCHEMA shop; "
            "CREATE TABLE shop.p (id int PRIMARY KEY, rate int);"
            f"SELECT lease.{form}('shop.p', 'p', '{{rate}}'); TRUNCATE shop.p; INSERT INTO shop.p VALUES (1)"
        )
        grant = run_over(lane, run, "p/1")
        assert edit(lane, "DELETE FROM shop.p") == "LE010"
        assert result(lane, grant.says("finish"))["basis"] == "unchanged"


def test_lifetime__a_column_that_takes_parked_edits_can_be_widened(database):
    database.query("SELECT lease.allow_edits('album-contract'); ALTER TABLE album_contract ALTER rate TYPE bigint")
    assert codes(database) == set()


def test_lifetime__a_copy_of_the_schema_takes_writes_and_a_new_guard(database, server, connect):
    copy = server.create_database("lease_guard")
    try:
        restore = [f"{program_folder()}/pg_restore", "-e", "-d", copy.conninfo]
        subprocess.run(restore, input=dump(database, "-Fc", "--schema-only"), check=True, timeout=60)
        writer = connect(copy)
        for number, level in enumerate(LEVELS):
            begin(writer, level)
            rows = "".join(
                f"INSERT INTO {t} VALUES ({number}, {number});"
                for t in ("studio", "album", "album_contract", "track", "track_share")
            )
            assert (
                edit(
                    writer, rows + "UPDATE track SET contract_id = 0; UPDATE album SET price = 2; TRUNCATE share_ratio"
                )
                is None
            )
        assert edit(writer, "SELECT lease.add_guard('album_contract', 'album-contract', '{rate}', '{track}')") is None
        assert copy.value("SELECT count(*) FROM pg_trigger WHERE tgname ~ '^lease_guard'") == 10
        writer.close()
    finally:
        copy.drop()


@pytest.mark.parametrize(
    "first", ["INSERT INTO track_share VALUES (50, 1)", "DELETE FROM track_share WHERE id = %(n)s"]
)
def test_lifetime__the_guard_locks_none_of_the_users_rows(database, connect, editor, first):
    other = connect(database)
    database.query("INSERT INTO track_share VALUES (11, 1), (12, 1)")
    for number, clerk in enumerate((editor, other), 11):
        clerk.query(first, {"n": number})
    then = "UPDATE track SET contract_id = 2 WHERE id = 1" if "INSERT" in first else "SELECT FROM track FOR UPDATE"
    assert edit(editor, f"SET LOCAL lock_timeout = '2s'; {then}") is None


def test_lifetime__a_row_without_a_side_row_is_protected(database, lane, editor):
    database.query("DELETE FROM lease.side_row")
    editor.query(EDITS["child update"])
    assert lane.outcomes(start("r", resources=[ONE])) == "busy"
    begin(editor, "REPEATABLE READ")
    assert run_over(lane, "r", ONE)
    assert edit(editor, EDITS["row"]) == "40001" and outcomes_of_edits(editor) == {"LE010"}


def test_lifetime__a_waiting_guard_lets_readers_and_writers_pass(database, connect, lane, editor):
    editor.query("UPDATE album_contract SET memo = 'open' WHERE id = 9")
    repairer = connect(database)
    repair = Meanwhile(edit, repairer, "SELECT lease.repair_guard('album-contract')")
    sleeps = "SELECT count(*) FROM pg_stat_activity WHERE pid = %s AND wait_event = 'PgSleep'"
    eventually(lambda: database.value(sleeps, (repairer.pid,)), 60, "the repair has given way")
    for _ in range(10):
        assert edit(lane, "SET LOCAL lock_timeout = '20s'; TABLE album_contract; " + EDITS["row"]) is None
        time.sleep(0.06)
    editor.commit()
    assert repair.end() is None and run_over(lane, "r", ALL)


def test_lifetime__a_guard_that_gets_no_lock_gives_up(database, lane, editor):
    editor.query("UPDATE album_contract SET memo = 'open'")
    assert edit(lane, "SET LOCAL lock_timeout = '200ms'; SELECT lease.unguard_table('album-contract')") == "55P03"
