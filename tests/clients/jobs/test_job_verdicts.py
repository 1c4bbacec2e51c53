# ctest: LABEL clients TIMEOUT 900 TAKES 120
"""A job meets changes that fire no trigger, and a migration of a watched table."""

import copy
from concurrent.futures import ThreadPoolExecutor

import pytest

from frameworks import leasehold, stack_of
from mysql import MARIADB, MYSQL
from mysql_fixtures import catch_up, follow, running_server
from royalties import CONTRACTS, TABLES, Royalties, execute, java_sources, royalty_shop
from shops import mysql_shop
from spring_builds import kit, libraries, run_junit, starter
from test_python_job import ALL_AT_60, ALL_AT_70, WATCH, client  # noqa: F401
from waiting import eventually

WAITING = {
    "mysql": "SELECT 1 FROM information_schema.processlist WHERE info LIKE 'ALTER%' AND state LIKE 'Waiting%'",
    "postgresql": "SELECT 1 FROM pg_locks WHERE NOT granted",
}


@pytest.fixture(scope="module", params=["postgresql", "mariadb", "mysql"])
def shop(request, place):
    with royalty_shop(request.param, request, place) as shop:
        yield shop


@pytest.fixture
def job(client, shop, name):  # noqa: F811
    shop.query("UPDATE contract SET rate = 70")
    with stack_of(shop, "driver") as stack:
        yield Royalties(client, shop, stack.database, name)


@pytest.fixture(scope="module", params=[MARIADB, MYSQL])
def replicated(request, place):
    """The job's database on a writable replica, a function that sets the rates on its source, and the source."""

    def set_rates(rate):
        source.query(f"UPDATE contract SET rate = {rate}")
        catch_up(replica, primary)

    options = [request.param, "--log-bin=log", "--binlog-format=ROW"]
    with running_server(*options, "--server-id=1") as primary, running_server(*options, "--server-id=2") as replica:
        follow(replica, primary)
        database = primary.create_database()
        source = mysql_shop(database).create()
        source.query("INSERT INTO contract (id, rate) VALUES " + ",".join(f"({n + 1}, 70)" for n in range(CONTRACTS)))
        catch_up(replica, primary)
        (copied := copy.copy(database)).server = replica
        shop = mysql_shop(copied)
        for statement in TABLES:
            shop.query(statement)
        yield shop.guard(place), set_rates, source


@pytest.mark.parametrize("is_forgotten", [False, True])
def test_rates_that_arrive_by_replication__never_finish_at_two(client, name, replicated, monkeypatch, is_forgotten):  # noqa: F811
    shop, set_rates, _ = replicated
    set_rates(70)
    job = Royalties(client, shop, shop.connect, name)
    job.hooks[10] = lambda _: set_rates(60)
    with monkeypatch.context() as patched, pytest.raises(ZeroDivisionError if is_forgotten else leasehold.BasisChanged):
        if is_forgotten:  # as if the host had died
            patched.setattr(leasehold._job.settlement.Settlement, "_confirm", lambda *_: 1 / 0)
        job(discard=job.discard)
    assert job.paid()[2] == {60, 70}
    assert (job(discard=job.discard), job.paid()) == (leasehold.Outcome.FINISHED, ALL_AT_60)


def test_migration_of_a_watched_table__goes_first(job):
    def migrate(chunk):
        execute(chunk, WATCH)
        migrations.append(threads.submit(job.shop.query, f"ALTER TABLE sales ADD COLUMN note{id(job)} int"))
        eventually(lambda: job.shop.query(WAITING[job.shop.dialect]), 60, "the migration waits for the chunk")

    def connect():
        connection = job.shop.connect()
        if job.shop.dialect == "postgresql":  # whose commits need no second connection at READ COMMITTED
            connection.cursor().execute("SET default_transaction_isolation = 'repeatable read'")
        return connection

    migrations, job.hooks[10] = [], migrate
    with ThreadPoolExecutor() as threads, pytest.raises(leasehold.NotCommitted, match="let a migration"):
        job(watch=WATCH, database=connect)
    migrations[0].result()
    assert (job(watch=WATCH), job.paid(), job.positions.count(0)) == (leasehold.Outcome.FINISHED, ALL_AT_70, 1)


def run_java(place, **databases):
    return run_junit(
        java_sources(4), starter() + kit() + libraries(4), ["VerdictTest"], place.environment() | databases
    )


def test_spring__on_a_replica(place, replicated):
    shop, _, source = replicated
    assert run_java(place, DATABASE=shop.jdbc_url, SOURCE=source.jdbc_url) == 3


def test_spring__on_postgresql(place, request):
    with royalty_shop("postgresql", request, place) as shop:
        assert run_java(place, DATABASE=shop.jdbc_url) == 1
