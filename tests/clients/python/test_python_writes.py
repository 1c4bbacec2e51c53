"""Whichever way a framework sends a write, it commits while the run is live, and not after a revocation."""

import asyncio
import contextlib
import importlib
import io

import pytest

from applications import python
from frameworks import client_of, leasehold, sqlalchemy, stack_of, url_of
from processes import run as run_program
from services import state_of
from shops import edit, shop_on

INSERT = "INSERT INTO payout (contract_id, rate) VALUES ({0}, 70)"
COPY = "COPY payout (contract_id, rate) FROM STDIN"
TEXTS = {
    "set": f"SET statement_timeout = 0; {INSERT}",
    "comment": f"WITH paid AS (/* pay */ {INSERT} RETURNING 1) SELECT * FROM paid",
    "function": "SELECT id, pay(id) AS note FROM contract WHERE id = {0}",
    "commit": f"{INSERT}; COMMIT",
    "block": f"DO $$ BEGIN {INSERT}; END $$",
}


@pytest.fixture(scope="module")
def shop(request, place):
    with shop_on("postgresql", request) as shop:
        shop.query(f"CREATE FUNCTION pay(int) RETURNS void LANGUAGE sql AS '{INSERT.format('$1')}'")
        yield shop.guard(place)


@pytest.fixture(scope="module")
def client(place):
    with client_of(place) as client:
        yield client


@pytest.fixture
def contract(shop):
    return shop.contract()


@pytest.fixture
def pays_only_while_live(client, shop, contract, name):
    def check(database, write):
        with pytest.raises(leasehold.LeaseLost, match="revoked"):
            with client.run("settlement", name, [f"contract/{contract}"], database=database):
                write()
                shop.revoke(f"settlement/{name}")
                write()
        assert shop.paid(contract) == [70]

    return check


def stack_in(shop, framework, is_autocommit):
    options = {"isolation_level": "AUTOCOMMIT"} if is_autocommit and framework == "sqlalchemy" else {}
    return stack_of(shop, framework, **options)


@pytest.mark.parametrize("form", TEXTS)
@pytest.mark.parametrize("is_autocommit", [True, False], ids=["autocommit", "transaction"])
@pytest.mark.parametrize("framework", ["django", "sqlalchemy"])
def test_text(shop, contract, pays_only_while_live, framework, is_autocommit, form):
    def write():
        with contextlib.nullcontext() if is_autocommit else stack.transaction():
            stack.execute(TEXTS[form].format(contract))

    with stack_in(shop, framework, is_autocommit) as stack:
        pays_only_while_live(stack.database, write)


@pytest.mark.parametrize("form", ["bytes", "composed", "own begin", "stream"])
def test_django__other_forms(shop, contract, pays_only_while_live, form):
    def write():
        text, composing = INSERT.format(contract), importlib.import_module("psycopg.sql")
        if form == "stream":
            return list(django.connection.cursor().stream(text + " RETURNING 1"))
        forms = {"bytes": [text.encode()], "composed": [composing.SQL(INSERT).format(contract)]}
        for statement in forms.get(form, ["BEGIN", text, "ROLLBACK", "BEGIN", text, "COMMIT"]):
            django.execute(statement)

    with stack_of(shop, "django") as django:
        pays_only_while_live(django.database, write)


def test_select_into__creates_nothing_after_a_revocation(client, shop, contract, name):
    with stack_of(shop, "django") as django, pytest.raises(leasehold.LeaseLost):
        with client.run("settlement", name, [f"contract/{contract}"], database=django.database):
            shop.revoke(f"settlement/{name}")
            django.execute("SELECT * INTO paid FROM contract")
    assert shop.query("SELECT to_regclass('paid')") == [(None,)]


def copy_with(cursor, method, contract):
    if method == "copy":
        with cursor.copy(COPY) as copy:
            copy.write_row((contract, 70))
    elif method == "copy_from":
        cursor.copy_from(io.StringIO(f"{contract}\t70\n"), "payout", columns=["contract_id", "rate"])
    else:
        cursor.copy_expert(COPY, io.StringIO(f"{contract}\t70\n"))


@pytest.mark.parametrize("is_debug", [False, True])
@pytest.mark.parametrize("is_autocommit", [True, False], ids=["autocommit", "transaction"])
def test_copy__in_django(shop, contract, pays_only_while_live, is_autocommit, is_debug):
    def write():
        with contextlib.nullcontext() if is_autocommit else django.transaction():
            copy_with(django.connection.cursor(), "copy", contract)

    with stack_of(shop, "django") as django:
        django.connection.force_debug_cursor = is_debug
        pays_only_while_live(django.database, write)


@pytest.mark.parametrize("ending", ["autocommit", "transaction", "raw"])
@pytest.mark.parametrize("method", ["copy", "copy_from", "copy_expert"])
def test_copy__in_sqlalchemy(shop, contract, pays_only_while_live, method, ending):
    def write():
        with contextlib.closing(engine.raw_connection()) if ending == "raw" else engine.begin() as connection:
            copy_with((connection if ending == "raw" else connection.connection).cursor(), method, contract)
            if ending == "raw":
                connection.commit()

    url = url_of(shop, "postgresql+psycopg" if method == "copy" else "postgresql+psycopg2")
    level = "AUTOCOMMIT" if ending == "autocommit" else "READ COMMITTED"
    engine = sqlalchemy.create_engine(url, isolation_level=level, poolclass=sqlalchemy.NullPool)
    pays_only_while_live(engine, write)


@pytest.mark.parametrize("is_debug", [False, True])
@pytest.mark.parametrize("method", ["copy_from", "copy_expert"])
def test_copy__in_django_over_psycopg2(place, shop, contract, name, method, is_debug):
    arguments = "rows, 'payout', columns=['contract_id', 'rate']" if method == "copy_from" else f"{COPY!r}, rows"
    with stack_of(shop, "django") as django:
        program = f"""import io, sys, django.conf, leasehold
sys.modules["psycopg"] = None  # Django would prefer it
django.conf.settings.configure(DATABASES={{"default": {django.connection.settings_dict!r}}}, DEBUG={is_debug})
from django.db import connection
try:
    with leasehold.Client().run("settlement", {name!r}, ["contract/{contract}"], database="default"):
        for _ in range(2):
            rows = io.StringIO("{contract}\\t70\\n")
            connection.cursor().{method}({arguments})
            connection.connection.cursor().execute("SELECT lease_guard.revoke_pin('settlement/{name}')")
except leasehold.LeaseLost as error:
    print(error)"""
    assert "revoked" in run_program([*python(), "-c", program], env=place.environment(), limit=120)
    assert shop.paid(contract) == [70]


@pytest.mark.parametrize("form", ["autocommit", "after a commit by text"])
@pytest.mark.parametrize("driver", ["asyncpg", "psycopg"])
def test_asyncio__is_checked_outside_a_transaction(client, shop, contract, name, driver, form):
    async def settle():
        level = "AUTOCOMMIT" if form == "autocommit" else "READ COMMITTED"
        url, resources = url_of(shop, f"postgresql+{driver}"), [f"contract/{contract}"]
        engine = sqlalchemy.ext.asyncio.create_async_engine(url, isolation_level=level, poolclass=sqlalchemy.NullPool)
        async with client.arun("settlement", name, resources, database=engine), engine.connect() as connection:
            for _ in range(2):
                await connection.exec_driver_sql(INSERT.format(contract))
                await connection.exec_driver_sql("COMMIT")
                shop.revoke(f"settlement/{name}")

    with pytest.raises(leasehold.LeaseLost, match="revoked"):
        asyncio.run(settle())
    assert shop.paid(contract) == [70]


def test_psycopg2__after_a_commit_by_text_each_statement_is_checked(shop, contract, pays_only_while_live):
    def write():
        if not connection.in_transaction():
            connection.exec_driver_sql("COMMIT")
        connection.exec_driver_sql(INSERT.format(contract))

    engine = sqlalchemy.create_engine(url_of(shop, "postgresql+psycopg2"), poolclass=sqlalchemy.NullPool)
    with engine.connect() as connection:
        pays_only_while_live(engine, write)


@pytest.mark.parametrize("framework", ["django", "sqlalchemy"])
def test_autocommit__keeps_its_meaning(place, client, shop, contract, name, framework):
    shop.query(f"CREATE TABLE late_{contract} (id int UNIQUE DEFERRABLE INITIALLY DEFERRED)")
    shop.query(f"CREATE PROCEDURE pay_{contract}() AS 'BEGIN {INSERT.format(contract)}; COMMIT; END' LANGUAGE plpgsql")
    with stack_in(shop, framework, True) as stack:
        with client.run("settlement", name, [f"contract/{contract}"], database=stack.database):
            for statement in ("VACUUM payout", "CREATE INDEX CONCURRENTLY ON payout (rate)", f"CALL pay_{contract}()"):
                stack.execute(statement)
            for statement in (f"INSERT INTO late_{contract} VALUES (1), (1)", edit(contract)):
                with pytest.raises(Exception) as raised:
                    stack.execute(statement)
                assert raised.type.__module__.startswith(framework)
            stack.execute(INSERT.format(contract))
            assert shop.paid(contract) == [70, 70]
    assert state_of(place, name) == "finished"
