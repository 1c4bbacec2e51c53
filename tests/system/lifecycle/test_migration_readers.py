"""Those who read the views do not keep a rolling migration from its end."""

import contextlib
import shutil

import pytest

from leasectl import TEMPORARY, YES, Leasectl
from release import ROOT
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
