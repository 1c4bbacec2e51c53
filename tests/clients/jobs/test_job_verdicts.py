"""A job meets changes that fire no trigger, a migration of a watched table, and a failover."""

import contextlib
import copy
from concurrent.futures import ThreadPoolExecutor

import pytest

from frameworks import leasehold, stack_of
from job_checks import ALL_AT_60, ALL_AT_70, WAITING, WATCH
from mysql import MARIADB, MYSQL
from mysql_fixtures import catch_up, follow, running_server
from postgresql_pair import PostgresqlPair
from proxy import Proxy
from royalties import CONTRACTS, TABLES, Royalties, execute, fill, java_sources, royalty_shop, royalty_shop_fixture
from shops import mysql_shop
from spring_builds import kit, libraries, run_junit, starter
from waiting import eventually

shop = royalty_shop_fixture("postgresql", "mariadb", "mysql")


@pytest.fixture
def job(client, shop, name):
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
def test_rates_that_arrive_by_replication__never_finish_at_two(client, name, replicated, monkeypatch, is_forgotten):
    shop, set_rates, _ = replicated
    set_rates(70)
    job = Royalties(client, shop, shop.connect, name)
    job.hooks[10] = lambda _: set_rates(60)
    with monkeypatch.context() as patched, pytest.raises(ZeroDivisionError if is_forgotten else leasehold.BasisChanged):
        if is_forgotten:  # as if the host had died
            patched.setattr(leasehold._job.period.completion.PeriodCompletion, "_confirm_pin", lambda *_: 1 / 0)
        job(discard=job.discard)
    assert job.paid()[2] == {60, 70}
    assert (job(discard=job.discard), job.paid()) == (leasehold.Outcome.FINISHED, ALL_AT_60)


def test_edit_after_the_last_chunk__blocks_a_job_that_cannot_discard_only_on_mysql(job, monkeypatch):
    with monkeypatch.context() as patched, pytest.raises(ZeroDivisionError):
        patched.setattr(leasehold._job.period.completion.PeriodCompletion, "complete", lambda *_: 1 / 0)
        job()
    job.shop.query("UPDATE contract SET rate = 60")
    if job.shop.dialect == "mysql":  # Only the completion compares the rows, so the edit may have come earlier.
        with pytest.raises(leasehold.BasisChanged):
            job()
    else:
        assert job() is leasehold.Outcome.FINISHED
    assert job.paid() == ALL_AT_70


def test_rates_that_arrive_by_replication__block_a_job_that_cannot_discard(client, name, replicated):
    shop, set_rates, _ = replicated
    set_rates(70)
    job = Royalties(client, shop, shop.connect, name)
    job.hooks[10] = lambda _: set_rates(60)
    for _ in range(2):
        with pytest.raises(leasehold.BasisChanged):
            job()


@pytest.mark.parametrize("can_discard", [True, False])
@pytest.mark.parametrize("flavor", [MARIADB, MYSQL])
def test_table_swapped_in_the_last_chunk__never_finishes_at_two_rates(client, place, name, flavor, can_discard):
    def pay(chunk):
        execute(chunk, "SELECT 1 FROM audit")  # takes the snapshot
        if chunk.position == 3 and not shop.query("SHOW TABLES LIKE 'old'"):
            shop.query("RENAME TABLE share TO old, next TO share")
        paid = execute(chunk, f"SELECT id, payee FROM share WHERE id = {chunk.position + 1}")
        execute(chunk, f"INSERT INTO settled VALUES ('{name}', {paid[0][0]}, {paid[0][1]}, {chunk.fence})")
        return chunk.position + 1 if chunk.position < 3 else leasehold.DONE

    with running_server(flavor) as server:
        shop = mysql_shop(server.create_database()).create()
        job = Royalties(client, fill(shop, place, 4), shop.connect, name)
        shop.query("INSERT INTO share SELECT id, id, '70' FROM contract")
        shop.query("CREATE TABLE next LIKE share")
        shop.query("INSERT INTO next SELECT id, id, '60' FROM contract")
        with pytest.raises(leasehold.BasisChanged):
            job(pay, discard=job.discard if can_discard else None)
        guard = ["guard", "add", "contract", "--type", "contract", "--columns", "rate", "--child", "share(contract_id)"]
        place.ctl(*guard, "--app-database", shop.url)
        assert (job(pay, discard=job.discard), job.paid()) == (leasehold.Outcome.FINISHED, (4, 4, {60}))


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
    databases["LEASECTL"] = str(place.program("leasectl"))
    return run_junit(
        java_sources(4), starter() + kit() + libraries(4), ["VerdictTest"], place.environment() | databases
    )


def test_spring__on_a_replica(place, replicated):
    shop, _, source = replicated
    assert run_java(place, DATABASE=shop.jdbc_url, SOURCE=source.jdbc_url) == 4


def test_spring__on_postgresql(place, request):
    with royalty_shop("postgresql", request, place) as shop:
        assert run_java(place, DATABASE=shop.jdbc_url) == 2


def test_spring__behind_an_address_that_moves(place):
    def move_when_asked():
        eventually(lambda: pair.old.query("SELECT 1 FROM audit WHERE job = 'move'"), 300, "the job asks", every=0.1)
        address.target = ("127.0.0.1", pair.replica.port)
        pair.old.query("INSERT INTO audit VALUES ('moved')")

    with contextlib.ExitStack() as parts:
        pair = PostgresqlPair(parts)
        fill(pair.old.create(), place, CONTRACTS)
        pair.stop_replicating()
        address = parts.enter_context(contextlib.closing(Proxy("127.0.0.1", pair.primary.port, False).start()))
        moving = parts.enter_context(ThreadPoolExecutor()).submit(move_when_asked)
        url = pair.old.jdbc_url.replace(f":{pair.primary.port}/", f":{address.port}/")
        sources, libraries_used = java_sources(4), starter() + kit() + libraries(4)
        assert run_junit(sources, libraries_used, ["FailoverTest"], place.environment() | {"DATABASE": url}) == 1
        moving.result()
        assert [len(shop.query("TABLE settled")) for shop in (pair.old, pair.new)] == [CONTRACTS, 0]
