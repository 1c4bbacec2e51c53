"""leasehold.Deleter behind a real forwarder, on each server, and its race with a new reference."""

import asyncio
import contextlib
import secrets
import threading
import unicodedata
from concurrent.futures import ThreadPoolExecutor
from types import SimpleNamespace

import pytest

from file_service import lock_waits
from frameworks import asyncpg, client_of, leasehold, psycopg, sqlalchemy, stack_of, url_of
from outboxes import SERVERS, app_on
from services import result_of, state_of, wait_for_state
from shops import mysql_shop, postgresql_shop, shop_on
from waiting import eventually

KOREAN = unicodedata.normalize("NFD", "계약서 %s'😀.pdf")
rows_of = leasehold._db.sql.rows


@pytest.fixture(scope="module", params=SERVERS)
def app(request, place):
    with app_on(request.param, request) as app:
        place.ctl("outbox", "install", app_database=app.url)
        app.shop = (mysql_shop if app.is_mysql else postgresql_shop)(app.database)
        app.query(f"CREATE TABLE document (file varchar(100){' CHARSET utf8mb4' * app.is_mysql})")
        app.forwarder(place)
        yield app


def new_kind(place, *options):
    kind = f"files-{secrets.token_hex(3)}"
    place.ctl("kind", "add", kind, "--mode", "pool", "--backoff", "100ms", *options)
    return leasehold.Outbox(kind)


def in_use(connection, keys):
    return rows_of(
        connection, f"SELECT DISTINCT file FROM document WHERE file IN ({','.join(['%s'] * len(keys))})", keys
    )


def enqueue(app, outbox, keys):
    with stack_of(app.shop, "driver") as stack:
        outbox.enqueue_all(stack.connection, keys)
        stack.connection.commit()
    eventually(lambda: len(app.keys(f"kind = '{outbox.kind}' AND serial IS NOT NULL")) == len(set(keys)), 60)


def wait_until_empty(app, outbox):
    eventually(lambda: not app.keys(f"kind = '{outbox.kind}'"), 90, "the outbox is empty", every=0.1)


def wait_for_a_lock_wait(app):
    eventually(lambda: app.query(lock_waits(app)), 60, "a transaction waits for the key", every=0.2)


def connect_at(app, level):
    def connect():
        connection = stack_of(app.shop, "driver").thing.connection
        what = "TRANSACTION" if app.is_mysql else "CHARACTERISTICS AS TRANSACTION"
        rows_of(connection, f"SET SESSION {what} ISOLATION LEVEL {level}")
        connection.commit()
        return connection

    return connect


@pytest.mark.parametrize("framework", ["django", "sqlalchemy", "driver"])
def test_keys_in_use_are_kept_and_counted(place, app, framework):
    outbox, deleted, forgotten = new_kind(place, "--bundle", "100"), [], []
    used, unused = [f"{framework}-a", f"{framework}-A", f"{framework}-{KOREAN}"], [KOREAN, "b"]
    for key in used:
        app.query("INSERT INTO document VALUES (%s)", key)
    enqueue(app, outbox, used + unused + unused)
    with stack_of(app.shop, framework) as stack, client_of(place) as client:
        deleter = leasehold.Deleter(
            in_use,
            deleted.append,
            forget=lambda _, keys: forgotten.extend(keys),
            database=stack.database,
            quarantine=None,
        )
        client.worker(outbox.kind, deleter)
        wait_until_empty(app, outbox)
    assert sorted(deleted) == sorted(forgotten) == sorted(unused)
    assert deleter.counts == {"kept": 3, "deleted": 2}


def test_a_key_that_is_dropped_again__gets_its_new_delay(place, app, name):
    outbox, deleted, connect = new_kind(place), [], connect_at(app, "READ COMMITTED")
    enqueue(app, outbox, [name])
    with client_of(place) as client, contextlib.closing(connect()) as editor:
        outbox.enqueue(editor, name, delay=3600)
        editor.commit()
        client.worker(outbox.kind, leasehold.Deleter(in_use, deleted.append, database=connect, quarantine=None))
        eventually(lambda: app.keys(f"kind = '{outbox.kind}' AND serial IS NULL"), 60)
        assert deleted == []
        app.make_due(f"kind = '{outbox.kind}'")
        wait_until_empty(app, outbox)
    assert deleted == [name]


@pytest.mark.default_for("postgresql-READ COMMITTED")
@pytest.mark.parametrize("level", ["READ COMMITTED", "REPEATABLE READ"])
def test_race__the_reference_comes_first(place, app, name, level):
    outbox, deleted, connect = new_kind(place), [], connect_at(app, level)
    enqueue(app, outbox, [name])
    with client_of(place) as client, contextlib.closing(connect()) as editor:
        assert outbox.reference(editor, name) is True
        rows_of(editor, "INSERT INTO document VALUES (%s)", [name])
        worker = client.worker(
            outbox.kind, leasehold.Deleter(in_use, deleted.append, database=connect, quarantine=None)
        )
        wait_for_a_lock_wait(app)
        editor.commit()
        wait_until_empty(app, outbox)
    assert deleted == [] and worker.outcomes == {"finished": 1}
    assert result_of(place, name, "finished")["result"] == {"kept": True}


@pytest.mark.default_for("postgresql-READ COMMITTED")
@pytest.mark.parametrize("level", ["READ COMMITTED", "REPEATABLE READ"])
def test_race__the_check_comes_first(place, app, name, level):
    outbox, connect = new_kind(place), connect_at(app, level)
    has_checked, may_commit, may_delete = (threading.Event() for _ in range(3))

    def slow_check(connection, keys):
        found = in_use(connection, keys)
        has_checked.set()
        assert may_commit.wait(60)
        return found

    enqueue(app, outbox, [name])
    with client_of(place) as client, contextlib.closing(connect()) as editor, ThreadPoolExecutor() as threads:
        rows_of(editor, "SELECT count(*) FROM document")  # its snapshot is older than the check
        deleter = leasehold.Deleter(slow_check, lambda _: may_delete.wait(60), database=connect, quarantine=None)
        client.worker(outbox.kind, deleter)
        assert has_checked.wait(60)
        answer = threads.submit(outbox.reference, editor, name)
        wait_for_a_lock_wait(app)
        may_commit.set()
        error = answer.exception(60)
        is_conflict = leasehold._db.sql.sqlstate(error) == "40001" or leasehold._db.sql.number_of(error) == 1020
        assert isinstance(error, leasehold.TooLate) or (is_conflict and level == "REPEATABLE READ")
        editor.rollback()
        with pytest.raises(leasehold.TooLate, match="its deletion has begun"):
            outbox.reference(editor, name)
        editor.rollback()
        may_delete.set()
        wait_until_empty(app, outbox)
        assert outbox.reference(editor, name) is False
    assert deleter.counts == {"deleted": 1}


def test_strangers_and_bad_keys_fail_alone(place, app, name):
    outbox, calls = new_kind(place, "--bundle", "100"), []

    def delete(key):
        calls.append(key)
        if key.endswith("locked"):
            raise PermissionError(key)
        if key.endswith("busy") and calls.count(key) == 1:
            raise TimeoutError(key)
        if key.endswith("gone"):
            raise FileNotFoundError(key)

    enqueue(app, outbox, [name + end for end in ("locked", "busy", "gone", "fine")])
    with client_of(place) as client:
        client.request(outbox.kind, name + "stranger")
        deleter = leasehold.Deleter(
            in_use, delete, database=app.database.connect, permanent=(PermissionError,), quarantine=None
        )
        client.worker(outbox.kind, deleter)
        wait_for_state(place, name + "stranger", "dead")
        eventually(lambda: app.keys(f"kind = '{outbox.kind}'") == [name + "locked"], 60)
    assert state_of(place, name + "locked") == "dead" and name + "stranger" not in calls
    assert deleter.counts == {"deleted": 3, "failed": 2, "unknown": 1}
    assert "a copy" in result_of(place, name + "stranger", "failed")["reason"]


def test_enqueue_all__takes_a_few_statements_and_rolls_back(app, monkeypatch):
    statements, keys = [], [f"{KOREAN}-{number}" for number in range(12000)]
    monkeypatch.setattr(leasehold._db.sql, "rows", lambda *call: statements.append(1) or rows_of(*call))
    with stack_of(app.shop, "driver") as stack:
        leasehold.Outbox("bulk").enqueue_all(stack.connection, iter(keys + keys), {"a": 1}, delay=3600)
        assert stack.execute(f"SELECT count(*) FROM {app.table} WHERE kind = 'bulk'") == [(12000,)]
        stack.connection.rollback()
    assert len(statements) == 3 and app.keys("kind = 'bulk'") == []


@pytest.mark.parametrize("app", ["postgresql"], indirect=True)
@pytest.mark.parametrize("driver", ["asyncpg", "psycopg", "sqlalchemy"])
def test_asyncio(place, app, name, driver):
    outbox, deleted = new_kind(place), []
    app.query("INSERT INTO document VALUES (%s)", name + "used")

    async def find(connection, keys):
        return await leasehold._db.bridge.call(connection, lambda one: in_use(one, keys))

    async def delete(key):
        deleted.append(key)

    async def main():
        editor = await asyncpg.connect(app.url)
        async with editor.transaction():
            await outbox.aenqueue_all(editor, [name + end for end in ("used", "unused", "back")])
            assert [await outbox.areference(editor, name + "back") for _ in range(2)] == [True, False]
        await editor.close()
        engine = sqlalchemy.ext.asyncio.create_async_engine(url_of(app.shop, "postgresql+asyncpg"))
        database = {
            "asyncpg": lambda: asyncpg.connect(app.url),
            "psycopg": lambda: psycopg.AsyncConnection.connect(app.url),
            "sqlalchemy": engine,
        }[driver]
        async with client_of(place) as client:
            client.worker(outbox.kind, deleter := leasehold.Deleter(find, delete, database=database, quarantine=None))
            await asyncio.to_thread(wait_until_empty, app, outbox)
        await engine.dispose()
        return deleter.counts

    assert asyncio.run(main()) == {"kept": 1, "deleted": 1} and deleted == [name + "unused"]


@pytest.fixture
def local(request):
    """Four keys that the kit has sent, and a function that works on them with a check."""
    with leasehold.testing.Kit() as kit, shop_on("sqlite", request) as shop, stack_of(shop, "django") as stack:
        outbox, deleted = leasehold.Outbox("files"), []
        with stack.transaction():
            outbox.enqueue_all(stack.connection, list("abcd"), delay=3600)

        def work(check, delete=deleted.append, **options):
            return kit.work(
                "files",
                leasehold.Deleter(check, delete, database=stack.database, quarantine=None, **options),
                batches=True,
            )

        def reference(key):
            with stack.transaction():
                return outbox.reference(stack.connection, key)

        yield SimpleNamespace(kit=kit, work=work, deleted=deleted, reference=reference)


@pytest.mark.parametrize(
    "spell",
    [list, lambda used: used[:1], lambda used: [key.upper() for key in used], lambda used: [7 for _ in used]],
    ids=["exact", "cut off", "another case", "ids"],
)
def test_kit__no_sloppy_answer_loses_a_file(local, spell):
    assert local.work(lambda _, keys: spell([key for key in keys if key in "ac"])) == {"finished": 4}
    assert local.deleted == ["b", "d"]


@pytest.mark.parametrize("answer", [None, False, "a"])
def test_kit__an_answer_that_is_no_list_deletes_nothing(local, answer):
    assert local.work(lambda *_: answer) == {"failed": 4} and local.deleted == []


def test_kit__answers_references_as_the_outbox_does(local):
    assert [local.reference("a"), local.reference("a")] == [True, False]
    assert local.work(lambda *_: [], forget=lambda *_: 1 / 0) == {"failed": 3}
    assert local.reference("b") is True
    assert local.work(lambda *_: [], delete=lambda _: 1 / 0) == {"failed": 3}
    with pytest.raises(leasehold.TooLate):
        local.reference("b")


def test_kit__a_lost_lease_deletes_no_more(local):
    def delete(key):
        local.deleted.append(key)
        local.kit.expire("files", key)

    assert local.work(lambda *_: [], delete) == {"lost": 4} and local.deleted == ["a"]


def test_an_earlier_outbox__names_the_remedy(request, place):
    for server, drop in ("postgresql", "FUNCTION lease_outbox."), ("any_mysql", "PROCEDURE leasehold_"):
        with shop_on(server, request) as shop, stack_of(shop, "django") as stack:
            place.ctl("outbox", "install", app_database=shop.url)
            for routine in ["reference", "reference_all"][: 1 + (shop.dialect == "mysql")]:
                shop.query(f"DROP {drop}{routine}")
            with pytest.raises(leasehold.LeaseError, match="earlier release: run .*'leasectl outbox install'"):
                with stack.transaction():
                    leasehold.Outbox("files").reference(stack.connection, "a")
