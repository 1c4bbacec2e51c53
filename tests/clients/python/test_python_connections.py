"""The Python client reads what the run reads, and leaves the application's connections and pools as they were."""

import contextlib
import hashlib
import importlib
import pickle
import statistics
import subprocess
import threading
import time
import types
from concurrent.futures import ThreadPoolExecutor

import pytest

import release
import speed
from applications import python_environment
from frameworks import client_of, leasehold, sqlalchemy, stack_of
from mysql_guard import run_client
from pgbouncer import pgbouncer
from postgres import Database
from services import result_of, state_of, wait_for_state
from shops import edit, guarded_shop_fixture, pay, postgresql_shop
from waiting import eventually

RATES = "SELECT id, rate FROM contract"
SERVERS = ["postgresql", "mariadb"]
psycopg_pool = importlib.import_module("psycopg_pool")


def on(server):
    return pytest.mark.parametrize("shop", [server], indirect=True)


shop = guarded_shop_fixture(*SERVERS)


@pytest.fixture(scope="module")
def client(place):
    with client_of(place) as client:
        yield client


@pytest.fixture
def contract(shop):
    return shop.contract()


class Tenant:
    """A schema whose tables are copies of the shop's."""

    def __init__(self, shop, name, tables):
        self.shop, self.name = shop, name
        self.choose = f"USE {name}" if shop.dialect == "mysql" else f"SET search_path = {name}, public"
        shop.query(f"CREATE SCHEMA {name}")
        for table in tables:
            shop.query(f"CREATE TABLE {name}.{table} AS SELECT * FROM {table}")

    def edit(self):
        self.shop.query(f"UPDATE {self.name}.contract SET rate = 60")

    def paid(self):
        return [rate for (rate,) in self.shop.query(f"SELECT rate FROM {self.name}.payout")]


@pytest.fixture
def tenant(shop, contract):
    shop.query("DELETE FROM payout")
    return Tenant(shop, f"tenant_{contract}", ["contract", "payout"])


def test_tenant__chosen_before_the_run_is_the_one_watched(place, client, shop, tenant, contract, name):
    with stack_of(shop, "django") as django:
        django.execute(tenant.choose)
        with client.run("settlement", name + "first", database=django.database, watch=RATES):
            shop.query(edit(contract))
            django.execute(pay(contract))
        with pytest.raises(leasehold.BasisChanged):
            with client.run("settlement", name, database=django.database, watch=RATES):
                tenant.edit()
                django.execute(pay(contract))
    assert tenant.paid() == [70] and result_of(place, name + "first", "finished")["basis"] == "unchanged"


@pytest.mark.parametrize("framework", ["django", "sqlalchemy", "driver"])
def test_tenant__chosen_later_is_refused(client, shop, tenant, contract, name, framework):
    with stack_of(shop, framework) as stack, pytest.raises(leasehold.LeaseError, match=f"reads {tenant.name}.contract"):
        with client.run("settlement", name, database=stack.database, watch=RATES) as run, stack.transaction(run):
            stack.execute(tenant.choose)
            stack.execute(pay(contract))
    assert tenant.paid() == []


def test_tenant__that_is_only_read_is_refused(client, shop, tenant, name):
    with stack_of(shop, "django") as django, pytest.raises(leasehold.LeaseError, match="but watches"):
        with client.run("settlement", name, database=django.database, watch=RATES):
            django.execute(tenant.choose)
            django.execute(RATES)


def test_tenant__without_the_watched_table_takes_the_output(client, shop, contract, name):
    shop.query("DELETE FROM payout")
    tenant = Tenant(shop, f"tenant_{contract}", ["payout"])
    with stack_of(shop, "django") as django, pytest.raises(leasehold.BasisChanged):
        with client.run("settlement", name, database=django.database, watch=RATES):
            django.execute(tenant.choose.removesuffix(", public"))
            for _ in range(2):
                with django.transaction():
                    django.execute("INSERT INTO payout (rate) VALUES (70)")
                shop.query(edit(contract))
    assert tenant.paid() == [70]


@pytest.mark.parametrize("where", ["engine", "connection"])
def test_tenant__of_a_translate_map_is_watched_or_refused(client, shop, tenant, name, where):
    rates, payouts = (
        sqlalchemy.Table(table, sqlalchemy.MetaData(), sqlalchemy.Column("rate")) for table in ("contract", "payout")
    )
    with stack_of(shop, "sqlalchemy") as stack:
        engine = stack.database.execution_options(schema_translate_map={None: tenant.name})
        database = engine if where == "engine" else stack.database
        with pytest.raises(leasehold.LeaseError, match="has changed" if where == "engine" else "but watches"):
            with client.run("settlement", name, database=database, watch=rates.select()), engine.begin() as connection:
                tenant.edit()
                connection.execute(payouts.insert().from_select(["rate"], rates.select()))
    assert tenant.paid() == []


def test_watch__may_quote_any_text(client, shop, name):
    quoted = '"😀"' if shop.dialect == "mysql" else f'1 AS "{"a" * 64}"'
    with stack_of(shop, "driver") as stack:
        client.run("settlement", name, database=stack.database, watch=f"SELECT {quoted} FROM contract").finish()


def at_once(client, shop, name, stack, work):
    """Three runs with a pin and a watch, all of which are in their work together."""
    contracts, barrier = [shop.contract() for _ in range(3)], threading.Barrier(3, timeout=60)

    def settle(contract):
        with client.run(
            "settlement", f"{name}{contract}", [f"contract/{contract}"], database=stack, watch=RATES
        ) as run:
            barrier.wait()
            work(run, contract)

    with ThreadPoolExecutor(3) as threads:
        list(threads.map(settle, contracts))
    assert [shop.paid(contract) for contract in contracts] == [[70]] * 3


@on("postgresql")
def test_pool__of_one_behind_pgbouncer_serves_autocommit(postgres, client, shop, name):
    def work(_run, contract):
        with contextlib.closing(django.connection):
            django.execute(f"CREATE TABLE part_{contract} AS SELECT 1")
            django.execute("SELECT md5('a')")
            django.execute(f"CREATE PROCEDURE rest_{contract}() LANGUAGE sql AS 'SELECT 1'")
            django.execute(f"CALL rest_{contract}()")
            django.execute(pay(contract))

    database = Database(postgres, shop.login["database"])
    with pgbouncer(database, pool_mode="transaction", default_pool_size=1, query_wait_timeout=20) as pooled:
        with stack_of(postgresql_shop(pooled), "django") as django:
            at_once(client, shop, name, django.database, work)


@on("postgresql")
def test_pool__of_django_is_left_to_the_work(client, shop, name):
    def work(_run, contract):
        with contextlib.closing(django.connection):
            django.execute(pay(contract))

    with stack_of(shop, "django", pool={"min_size": 1, "max_size": 1, "timeout": 20}) as django:
        at_once(client, shop, name, django.database, work)


@pytest.mark.parametrize("form", ["engine", "function"])
def test_pool__of_sqlalchemy_is_left_to_the_work(client, shop, name, form):
    def work(_run, contract):
        with engine.begin() as connection:
            connection.exec_driver_sql(pay(contract))

    with stack_of(shop, "sqlalchemy") as stack:
        engine = stack.database
        at_once(client, shop, name, engine if form == "engine" else lambda: engine.raw_connection(), work)


def test_pool__behind_a_function_gets_its_connection_back_as_it_was(client, shop, contract, name):
    def settings():
        query = "SELECT @@autocommit, @@lock_wait_timeout" if shop.dialect == "mysql" else "SHOW lock_timeout"
        found = stack.connection.autocommit is True, stack.execute(query)
        stack.connection.rollback()
        return found

    def borrow():
        assert is_lent.acquire(timeout=20)
        return types.SimpleNamespace(cursor=stack.connection.cursor, close=is_lent.release)

    with stack_of(shop, "driver") as stack:
        is_lent, before = threading.Lock(), settings()
        with client.run("settlement", name, [f"contract/{contract}"], database=borrow, watch=RATES, ttl=600):
            assert not is_lent.locked() and settings() == before
        with pytest.raises(Exception, match="contrat"):
            client.run("settlement", name + "typo", database=borrow, watch="SELECT * FROM contrat")
        assert not is_lent.locked() and settings() == before


@on("postgresql")
def test_pool__that_is_exhausted_at_the_finish_is_waited_for(place, client, shop, contract, name):
    def borrow():
        try:
            return pool.getconn()
        except psycopg_pool.PoolTimeout:
            while taken:  # the other request ends
                taken.pop().close()
            raise

    with psycopg_pool.ConnectionPool(shop.url, min_size=1, max_size=1, timeout=0.2, close_returns=True) as pool:
        pool.wait()
        taken = []
        for suffix, options in [("pin", {"resources": [f"contract/{contract}"]}), ("watch", {"watch": RATES})]:
            with client.run("settlement", name + suffix, database=borrow, **options):
                taken.append(pool.getconn(30))
            assert result_of(place, name + suffix, "finished")["basis"] == "unchanged"


@on("postgresql")
def test_worker__closes_the_connections_of_its_threads(place, client, shop, name):
    def handle(_item):
        django.execute("SELECT 1")
        used.append(django.connection.connection)

    used = []
    with stack_of(shop, "django") as django, client.worker("cleanup", handle):
        client.request("cleanup", name)
        wait_for_state(place, name, "finished")
    eventually(lambda: used[0].closed)


def test_unreachable_database__does_not_stop_a_run_without_resources(place, client, name, caplog):
    def connect():
        raise ConnectionRefusedError

    client.run("settlement", name, database=connect).finish()
    assert state_of(place, name) == "finished" and "could not look for fenced tables" in caplog.text


@on("mariadb")
@pytest.mark.parametrize("driver", ["pymysql", "MySQLdb", "django", "sqlalchemy"])
def test_digest__is_over_the_text_of_the_server(mariadb_server, client, shop, contract, name, driver, monkeypatch):
    columns = {
        "int": "-7",
        "int(4) zerofill": "7",
        "decimal(12, 4)": "0.0000",
        "float": "1.1",
        "double": "1e22",
        "boolean": "true",
        "bit(9)": "b'100000001'",
        "date": "'2026-06-30'",
        "datetime(3)": "'2026-06-30 01:02:03.120'",
        "timestamp(6)": "'2026-06-30 01:02:03'",
        "time(1)": "'-100:00:00.5'",
        "year": "2026",
        "json": """'{"a":  [1.0, "é"]}'""",
        "varbinary(4)": "x'ff00c3'",
        "varchar(9) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin": "'정산😀'",
        "text CHARACTER SET latin1": "'é'",
        "blob": "x'00'",
        "smallint": "NULL",
    }
    table = f"{shop.login['database']}.typed_{contract}"
    shop.query(f"CREATE TABLE {table} ({', '.join(f'c{at} {kind}' for at, kind in enumerate(columns))})")
    shop.query(f"INSERT INTO {table} VALUES ({', '.join(columns.values())})")
    options = ["--batch", "--skip-column-names", "--binary-as-hex", "--default-character-set=utf8mb4"]
    printed = run_client(mariadb_server, "mysql", *options, given=f"SELECT * FROM {table}").rstrip("\n").split("\t")
    row = [None if one == "NULL" else bytes.fromhex(one[2:]) if one.startswith("0x") else one for one in printed]
    sent, begin = [], leasehold.Run._begin
    monkeypatch.setattr(leasehold.Run, "_begin", lambda *given: (sent.append(given[1]), begin(*given)))
    with stack_of(shop, driver) as stack:
        with client.run("settlement", name, database=stack.database, watch=f"SELECT * FROM {table}") as run:
            with stack.transaction(run):
                stack.execute(pay(contract))
        assert stack.execute("SELECT 1") == [(1,)]
    assert sent == ["02" + hashlib.sha256(f"watch {leasehold._basis.digest.of_rows([row])}\n".encode()).hexdigest()]


def released(commit, place, shop, program):
    """Runs a program on the released client, and returns its output."""
    driver, name = ("psycopg", "dbname") if shop.dialect == "postgresql" else ("pymysql", "database")
    login = {name if key == "database" else key: value for key, value in shop.login.items()}
    head = f"import leasehold, pickle, sys, {driver}\nconnect = lambda: {driver}.connect(**{login})\n"
    environment = place.environment() | {"PYTHONPATH": f"{release.source(commit)}/clients/python/src"}
    command = [python_environment() / "bin/python", "-B", "-c", head + program]
    return subprocess.run(command, env=environment, stdout=subprocess.PIPE, check=True, timeout=120).stdout


@pytest.mark.parametrize("is_edited", [False, True])
def test_released_client__its_failed_run_continues_on_the_same_basis(place, client, shop, contract, name, is_edited):
    arguments = "settlement", name, [f"contract/{contract}"]
    watch = f"SELECT rate, rate / 3e0, CAST('2026-06-30' AS date) FROM contract WHERE id = {contract + 1}"
    program = f"leasehold.Client().run(*{arguments}, database=connect, watch={watch!r}).fail('halfway')"
    released(release.V0_3_0, place, shop, program)
    if is_edited:
        shop.query(edit(contract + 1))
    with stack_of(shop, "driver") as stack:
        with pytest.raises(leasehold.BasisChanged, match="afresh") if is_edited else contextlib.nullcontext():
            client.run(*arguments, database=stack.database, watch=watch).finish()


def test_released_client__its_pickles_pass_the_gate(place, shop, contract, name):
    program = f"""client = leasehold.Client(database=connect)
run = client.run("settlement", {name!r}, ["contract/{contract}"], ttl=600)
grant = dict(kind="cleanup", lease={name!r}, holder="a", fence=run.fence, claim_id=run.claim_id, token="")
pickle.dump([run.permit, run, leasehold.Item(grant, 1e12, run._attempt.terms)], sys.stdout.buffer)"""
    permit, run, item = pickle.loads(released(release.LATEST, place, shop, program))
    with stack_of(shop, "driver") as stack:
        assert [one.once(stack.connection, "pay") for one in (permit, run, item)] == [True, False, True]
        stack.connection.commit()
        shop.revoke(f"settlement/{name}")
        with pytest.raises(leasehold.LeaseLost, match="revoked"):
            run.gate(stack.connection)
    place.ctl("cancel", f"settlement/{name}", "--actor", "test", "--reason", "test")
    assert run.held and pickle.loads(pickle.dumps(run)).fence == permit.fence


def test_first_start__does_not_wait_for_a_scan_of_the_topics(place, name):
    times = []
    for number in range(5):
        with client_of(place) as new:
            began = time.monotonic()
            with new.run("settlement", f"{name}-{number}"):
                times.append(time.monotonic() - began)
    speed.at_most("a new Python client's first start, median", statistics.median(times), 0.5)
    assert {state_of(place, f"{name}-{number}") for number in range(5)} == {"finished"}
