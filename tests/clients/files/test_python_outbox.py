"""leasehold.Outbox with each framework, on each server and in the kit, and what the kit refuses."""

import asyncio
import contextlib
import datetime
import json
import unicodedata

import pytest

from frameworks import asyncpg, client_of, django, leasehold, stack_of
from outboxes import App
from shops import shop_on

KEY = unicodedata.normalize("NFD", "계약서 %s'.pdf")
YEAR = 365 * 86400
files = leasehold.Outbox("files")


@pytest.fixture(scope="module", params=["postgresql", "any_mysql"])
def shop(request, place):
    with shop_on(request.param, request) as shop:
        place.ctl("outbox", "install", app_database=shop.url)
        yield shop


@pytest.fixture
def kit():
    with leasehold.testing.Kit() as kit:
        yield kit


@contextlib.contextmanager
def transaction(stack):
    if hasattr(stack.connection, "in_atomic_block") or hasattr(stack.connection, "begin_nested"):
        with stack.transaction():
            yield stack.connection
        return
    try:
        yield stack.connection
    except Exception:
        stack.connection.rollback()
        raise
    stack.connection.commit()


def play(stack, send):
    """`send` makes the waiting rows too late, and returns their payloads."""
    with contextlib.suppress(KeyError), transaction(stack) as db:
        files.enqueue(db, "rolled back")
        raise KeyError
    with transaction(stack) as db:
        files.enqueue(db, KEY, {"n": 1}, delay=60)
        files.enqueue(db, KEY, {"at": datetime.date(2026, 6, 1)}, delay=YEAR)
        files.enqueue(db, "undone", delay=60)
        assert files.withdraw(db, "undone") is True
        assert files.withdraw(db, "undone", missing_ok=True) is False
    with pytest.raises(leasehold.TooLate, match="has ended"), transaction(stack) as db:
        files.withdraw(db, KEY)
        files.withdraw(db, "rolled back")
    assert send() == {KEY: {"at": "2026-06-01"}}
    with pytest.raises(leasehold.TooLate, match="may have begun"), transaction(stack) as db:
        files.withdraw(db, KEY, missing_ok=True)
    for key, payload, delay in ("a\n", None, 0), ("~bundle/1", None, 0), ("a", {"a": "x" * 65536}, 0), ("a", None, -1):
        with pytest.raises(ValueError), transaction(stack) as db:
            files.enqueue(db, key, payload, delay=delay)


@pytest.mark.default_for("postgresql-django", "postgresql-sqlalchemy", "postgresql-driver")
@pytest.mark.parametrize("framework", ["django", "sqlalchemy", "driver"])
def test_on_a_server(shop, framework):
    table = App.table_of(shop.dialect == "mysql")

    def send():
        shop.query(f"UPDATE {table} SET serial = 1")
        rows = shop.query(f"SELECT name, payload FROM {table}")
        return {leasehold._db.sql.text_of(name): json.loads(payload) for name, payload in rows}

    shop.query(f"DELETE FROM {table}")
    with stack_of(shop, framework) as stack:
        play(stack, send)


@pytest.mark.parametrize("server", ["postgresql", "sqlite"])
@pytest.mark.parametrize("framework", ["django", "django-in-test", "sqlalchemy"])
def test_in_the_kit(request, kit, server, framework):
    def send():
        assert kit.state("files", KEY) is None
        kit.forward("files")
        return {name: record.payload for (_, name), record in kit._coordinator.records.items()}

    with shop_on(server, request) as shop, stack_of(shop, framework.split("-")[0]) as stack:
        with contextlib.ExitStack() as undoing:
            if framework == "django-in-test":
                case = type("Case", (django.test.TestCase,), {"databases": {stack.database}})
                undoing.callback(case._rollback_atomics, case._enter_atomics())
            play(stack, send)
            with transaction(stack) as db:
                files.enqueue(db, KEY, {"n": 2}, delay=YEAR)
            done = []
            for _ in range(3):
                kit.work("files", lambda item: done.append(item.payload))
            assert done == [{"at": "2026-06-01"}, {"n": 2}]


def test_autocommit__is_refused(shop):
    with stack_of(shop, "django") as stack:
        for call in files.enqueue, files.withdraw:
            with pytest.raises(ValueError, match="autocommit is on"):
                call(stack.connection, "a")


@pytest.mark.parametrize("server", ["postgresql", "any_mysql"])
def test_a_database_without_an_outbox__names_the_remedy(request, server):
    with shop_on(server, request) as shop, stack_of(shop, "django") as stack:
        with pytest.raises(leasehold.LeaseError, match="leasectl outbox install"), stack.transaction():
            files.enqueue(stack.connection, "a")
        with pytest.raises(ValueError, match=r"use leasehold\.Outbox"), stack.transaction():
            leasehold.enqueue(stack.connection, "files", "a")


def test_asyncio(request, place):
    async def main(url):
        connection = await asyncpg.connect(url)
        async with connection.transaction():
            await files.aenqueue(connection, KEY, {"n": 1}, delay=60)
        async with connection.transaction():
            found = [await files.awithdraw(connection, KEY, missing_ok=True) for _ in range(2)]
        await connection.close()
        return found

    with shop_on("postgresql", request) as shop:
        place.ctl("outbox", "install", app_database=shop.url)
        assert asyncio.run(main(shop.url)) == [True, False]


def refusals(client):
    calls = [
        lambda: client.request("delivery", "late", delay=90 * 86400),
        lambda: client.request_many("delivery", ["late"], delay=90 * 86400),
        lambda: client.request("delivery", KEY),
        lambda: client.run("settlement", KEY),
    ]
    found = [client.request_many("delivery", [KEY, "fine"])]
    for call in calls:
        with pytest.raises(leasehold.Refused) as refusal:
            call()
        found.append((refusal.value.outcome, refusal.value.reason))
    return found


def test_kit__refuses_what_the_coordinator_refuses(place):
    with client_of(place) as client:
        real = refusals(client)
    with leasehold.testing.Kit() as kit:
        assert refusals(kit.client) == real


def test_kit__keeps_a_writer_and_the_cleanup_of_a_file_apart(kit):
    def clean(item):
        with pytest.raises(leasehold.Held):
            kit.run("file-write", "late", [f"file/{item.name}"])

    kit.client.request("cleanup", "f1")
    with kit.run("file-write", "early", ["file/f1"]):
        assert kit.work("cleanup", clean) == {}
    assert kit.work("cleanup", clean) == {"finished": 1}
