"""The other versions of PostgreSQL that the documentation names: what of sql/ depends most on the server is tried on each. All of `sql` and `guard`: `./dev test --postgres 18 sql guard`."""
import contextlib
import os
import pathlib
import subprocess
import sys

import psycopg2
import pytest

TESTS = pathlib.Path(__file__).resolve().parents[2]

import rules
from harness import Postgres
from postgres import VERSIONS, program_folder
from system import temporary_folder

pytestmark = pytest.mark.long

FILES = ("sql/test_lanes.py", "sql/test_items.py", "sql/test_line.py", "sql/test_rights.py", "sql/guard/test_matrix.py",
         "sql/guard/test_related_rows.py", "sql/guard/test_statements.py", "sql/guard/test_subscriber.py")
INSTALLED = program_folder().split("/")[-2]


@pytest.fixture(name="started")
def fixture_started(monkeypatch):
    """Starts a server of a release."""
    with contextlib.ExitStack() as at_the_end:
        def start(release):
            monkeypatch.setenv("LEASE_TEST_POSTGRES", release)
            server = Postgres(at_the_end.enter_context(temporary_folder(in_memory=True)) + "/server")
            at_the_end.callback(server.stop)
            return server.start()

        yield start


@pytest.mark.parametrize("version", [version for version in VERSIONS if version != INSTALLED])
def test_the_rules_hold_on_postgresql(started, version):
    server = started(version)
    assert server.version().startswith(f"{version}.")
    done = subprocess.run([sys.executable, "-m", "pytest", "-q", "-x", "-p", "no:cacheprovider", "--tb=short", *FILES], cwd=TESTS, check=False, timeout=600,
                          env={**os.environ, "LEASE_TEST_DATABASE": server.conninfo()}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
    assert done.returncode == 0, done.stdout
    print(server.version(), done.stdout.splitlines()[-1])


def test_a_release_that_loses_rows_is_refused(started):
    """18.0 and 18.1: of the rows whose locks were waited for, a join returns only one."""
    database = started("18.1").create_database()
    rules.install(database)
    with pytest.raises(psycopg2.Error) as caught:
        database.query("SELECT * FROM lease.check_server((SELECT schema_version FROM lease.setting), 0, 0, true, '{}', '{}')")
    assert caught.value.pgcode == "LE008" and "18.2 or later" in caught.value.diag.message_hint


def test_a_release_whose_transition_tables_lose_rows_keeps_the_row_trigger(started):
    merge = "sql/guard/test_statements.py::test_merge__beside_a_writing_with_clause_is_checked"
    subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider", merge], cwd=TESTS, check=True, timeout=600,
                   env={**os.environ, "LEASE_TEST_DATABASE": started("18.1").conninfo()})
