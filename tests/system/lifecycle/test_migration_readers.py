"""Those who read the views do not keep a rolling migration from its end."""

import contextlib
import shutil

import pytest

from leasectl import TEMPORARY, YES, Leasectl, small_topics
from place import Place
from postgres import Postgres
from release import ROOT
from system import temporary_folder
from waiting import eventually

WAIT_FOR_A_READER = """
DO $$ BEGIN
  FOR tries IN 1..3000 LOOP
    EXIT WHEN EXISTS (SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid)));
    PERFORM pg_sleep(0.01);
  END LOOP;
END $$;
"""
IS_TABLE_LOCKED = """SELECT count(*) FROM pg_locks l JOIN pg_database d ON d.oid = l.database
                      WHERE d.datname = current_database() AND l.relation = 'lease.step'::regclass
                        AND l.mode = 'AccessExclusiveLock' AND l.granted"""


@pytest.fixture
def next_version(small_place, folder):
    """The files of a version that changes the view lease.steps, for a database on which coordinators have worked."""
    files = shutil.copytree(ROOT / "sql", folder / "sql")
    view = "CREATE OR REPLACE VIEW lease.steps AS SELECT kind, step, after, 1 AS added FROM lease.step;\n"
    (files / "views/R__views_next.sql").write_text(view, encoding="utf-8")
    coordinator = small_place.coordinator().start()
    eventually(lambda: small_place.database.value("SELECT count(*) FROM lease.relay"), 60, "the relay has begun")
    assert coordinator.stop()
    return files


def test_reader_between_a_table_and_its_view__waits_for_the_migration(small_place, next_version):
    change = "ALTER TABLE lease.step ADD COLUMN added int;" + WAIT_FOR_A_READER
    (next_version / "migrations/V901__next.sql").write_text(change, encoding="utf-8")
    with Leasectl.of(small_place).start("migrate", "--sql-dir", next_version) as migration:
        eventually(lambda: small_place.database.value(IS_TABLE_LOCKED), 60, "the table is altered")
        small_place.database.query("SELECT * FROM lease.steps")
        _, notes = migration.communicate(timeout=120)
    assert migration.returncode == YES
    assert b"retrying" not in notes


def test_reader_of_an_unchanged_view__is_not_waited_for(small_place, next_version):
    reader = small_place.database.connect()
    try:
        reader.cursor().execute("BEGIN; SELECT FROM lease.kinds, lease.guard_run, lease.step")
        done = Leasectl.of(small_place)("migrate", "--sql-dir", next_version).check(YES)
    finally:
        reader.close()
    assert "retrying" not in done.err


def test_long_reader_of_a_changed_table__is_named_and_awaited_without_a_request_for_a_lock(small_place, next_version):
    (next_version / "migrations/V901__next.sql").write_text("ALTER TABLE lease.step ADD added int;", encoding="utf-8")
    backup = small_place.database.connect()
    backup.cursor().execute("SET application_name = 'nightly'; BEGIN; LOCK lease.step IN ACCESS SHARE MODE")
    with Leasectl.of(small_place).start("migrate", "--sql-dir", next_version) as migration:
        try:
            assert f"waiting for process {backup.get_backend_pid()} (nightly" in migration.stderr.readline().decode()
            small_place.database.query("SELECT lease.keep_schema(), count(*) FROM lease.steps")
        finally:
            backup.close()
        _, notes = migration.communicate(timeout=120)
    assert (migration.returncode, b"retrying" in notes) == (YES, False)


def test_reader_that_outlasts_the_wait__is_named_and_nothing_is_applied(small_place, next_version):
    (next_version / "migrations/V901__next.sql").write_text("ALTER TABLE lease.step ADD added int;", encoding="utf-8")
    with contextlib.closing(small_place.database.connect()) as backup:
        backup.cursor().execute("BEGIN; LOCK lease.step IN ACCESS SHARE MODE")
        done = Leasectl.of(small_place)("migrate", "--sql-dir", next_version).check(TEMPORARY)
        assert f"a lock is still held by process {backup.get_backend_pid()}" in done.err
    assert "added" not in str(small_place.database.query("SELECT to_json(s) FROM lease.steps s"))


def test_long_reader__is_awaited_without_coordinators_too(bare_place, folder):
    Leasectl.of(bare_place)("migrate").check(YES)
    files = shutil.copytree(ROOT / "sql", folder / "sql")
    (files / "migrations/V901__next.sql").write_text("ALTER TABLE lease.step ADD added int;", encoding="utf-8")
    backup = bare_place.database.connect()
    backup.cursor().execute("BEGIN; LOCK lease.step IN ACCESS SHARE MODE")
    with Leasectl.of(bare_place).start("migrate", "--sql-dir", files) as migration:
        with contextlib.closing(backup):
            assert f"waiting for process {backup.get_backend_pid()}" in migration.stderr.readline().decode()
        migration.communicate(timeout=120)
    assert migration.returncode == YES


@pytest.fixture
def eager_place(kafka, build, folder):
    """A place on a server of its own, whose autovacuum comes at once."""
    with temporary_folder(in_memory=True) as data, contextlib.ExitStack() as ending:
        server = Postgres(f"{data}/postgres").start()
        ending.callback(server.stop)
        server.query("ALTER SYSTEM SET autovacuum_naptime = 1")
        server.query("SELECT pg_reload_conf()")
        place = ending.enter_context(contextlib.closing(Place(server, kafka, build, folder)))
        place.ctl("migrate")
        yield small_topics(place)


def test_autovacuum__gives_way_to_a_rolling_migration(eager_place, folder):
    files = shutil.copytree(ROOT / "sql", folder / "sql")
    (files / "migrations/V901__next.sql").write_text("ALTER TABLE lease.large ADD added int;", encoding="utf-8")
    eager_place.database.query(
        "CREATE TABLE lease.large WITH (autovacuum_vacuum_cost_delay = 100, autovacuum_vacuum_cost_limit = 1)"
        " AS SELECT generate_series(1, 500000)"
    )
    eager_place.coordinator().start()
    eventually(lambda: eager_place.database.value("SELECT count(*) FROM lease.relay"), 60, "the relay has begun")
    vacuums = "SELECT count(*) FROM pg_stat_progress_vacuum WHERE relid = 'lease.large'::regclass"
    eventually(lambda: eager_place.database.value(vacuums), 60, "the slow vacuum has begun")
    assert "holds a lock" not in Leasectl.of(eager_place)("migrate", "--sql-dir", files).check(YES).err
