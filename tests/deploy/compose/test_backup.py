"""The profiles `app` and `backup`: a team restores both databases from before a payday, as compose.md says."""

import shlex
from pathlib import Path

import pytest

import images
import stack as stacks
from applications import python_environment
from engine import Engine
from leasectl import NO, YES
from pages import snippet
from test_compose import UP_LIMIT, check_nothing_is_left, project, tell  # noqa: F401
from test_system import sql
from waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.alone, pytest.mark.needs("docker")]

PROFILES = ("app", "backup")
WHO = ("--actor", "ann", "--reason", "a test")
TABLES = """CREATE TABLE earning (payee text, amount int);
            CREATE TABLE payout (period text, payee text, amount int);
            CREATE TABLE booked (payee text);
            INSERT INTO earning VALUES ('ann', 10), ('bo', 20), ('closed', 30)"""


def url_of_shop(stack, host):
    password = Path(stack.project, "deploy/secrets/admin_password").read_text(encoding="ascii").strip()
    return f"postgresql://lease_admin:{password}@{host}/shop"


@pytest.fixture(scope="module")
def stack(project, request):  # noqa: F811
    with Engine("host") as builder:
        images.build(builder, project, tell, PROFILES)
    (folder := Path(project, "shop")).mkdir()
    (folder / "leasehold.ini").write_text("[application]\nname = shop\n[transfers]\n")
    Path(project, ".env").write_text(f"LEASE_APP_FOLDER={folder}\n")
    first = ("--wait", "coordinator-1")
    with stacks.running(project, tell, lambda: request.session.testsfailed, PROFILES, words=first) as stack:
        sql(stack, "lease", "CREATE DATABASE shop")
        sql(stack, "shop", TABLES)
        Path(project, "deploy/secrets/app_database").write_text(url_of_shop(stack, "postgres") + "\n")
        stack.up()
        stack.wait_healthy("app-forwarder", limit=UP_LIMIT)
        yield stack
    check_nothing_is_left(stack.engine)


def pay(stack, statement, answers):
    """The published ports are those of the engine's own network namespace."""
    paths = f"PYTHONPATH={stacks.ROOT}/clients/python/src:{stacks.ROOT}/tools/local:{stacks.ROOT}/tests/support"
    program = [python_environment() / "bin/python", "-B", Path(__file__).with_name("payday.py")]
    arguments = [url_of_shop(stack, "127.0.0.1"), statement, str(answers)]
    stack.engine.inside("env", "LEASE_BROKERS=localhost:9092", paths, *program, *arguments, limit=300)


def in_postgres(stack, script):
    assert stack.run_in("postgres", "sh", "-ec", f"export PGUSER=lease_admin; {script}")[0] == 0


def read_stuck(stack):
    return stack.run_tool("apply", "leasectl", "stuck")[1]


def test_backup_from_before_a_payday__pays_nobody_twice_and_keeps_a_stop(stack, tmp_path):
    def recover(expected_code, *more):
        done = stack.try_compose(*recovery, *more)
        assert done.returncode == expected_code, done.stdout
        return done.stdout

    stopping, restoring, recovery, starting = (
        shlex.split(line)[2:] for line in snippet("compose.md", "restore").splitlines()
    )
    statement = tmp_path / "statement"
    eventually(lambda: sql(stack, "lease", "SELECT 1 FROM lease.outbox_source WHERE is_allowed"), UP_LIMIT, every=0.5)
    dump = stack.run_tool("backup", "now")[1].strip()
    in_postgres(stack, "pg_dump --file=/tmp/shop.sql shop")

    pay(stack, statement, answers=3)
    eventually(lambda: "transfer_refused" in read_stuck(stack), UP_LIMIT)
    assert stack.run_tool("apply", "leasectl", "dismiss", "transfers/settlement/pay/2026-06/closed", *WHO)[0] == YES
    (tmp_path / "reopened").touch()
    paid = statement.read_text()
    assert sorted(paid.splitlines()) == ["ann 10", "bo 20"]

    stack.compose(*stopping)
    stack.compose(*restoring[:-1], dump)
    in_postgres(stack, "dropdb shop; createdb shop; psql -v ON_ERROR_STOP=1 --quiet --file=/tmp/shop.sql shop")
    assert "start the coordinators" in recover(NO)
    stack.compose(*starting)
    stack.wait_healthy("coordinator-1", "coordinator-2", limit=UP_LIMIT)
    assert "the backup lacks the last result of settlement/pay/2026-06" in recover(NO)
    stack.compose(*starting)
    assert "let the job compute" in recover(NO)
    pay(stack, statement, answers=3)
    assert "--confirm-sent" in recover(NO)
    recover(NO, "--confirm-sent")
    pay(stack, statement, answers=3)
    assert "done: " in recover(YES)
    assert sql(stack, "shop", "SELECT payee FROM booked ORDER BY 1").split() == ["ann", "bo"]
    assert statement.read_text() == paid and "transfer_refused" not in read_stuck(stack)
