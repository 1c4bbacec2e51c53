"""The Python client under asyncio, with asyncpg, async psycopg and SQLAlchemy on either."""

import asyncio
import contextlib
import functools

import pytest

from async_stacks import STACKS, Stack
from frameworks import client_of, leasehold, sqlalchemy
from services import result_of, state_of
from shops import edit, pay, plain_shop_fixture

on_each = pytest.mark.parametrize("stack", STACKS)


class Payout(sqlalchemy.orm.declarative_base()):
    __tablename__ = "payout"
    contract_id = sqlalchemy.Column(sqlalchemy.Integer, primary_key=True)
    rate = sqlalchemy.Column(sqlalchemy.Integer)


def awaited(test):
    return functools.wraps(test)(lambda **fixtures: asyncio.run(test(**fixtures)))


async def until(condition):
    async with asyncio.timeout(60):
        while not condition():
            await asyncio.sleep(0.02)


shop = plain_shop_fixture("coordinator")


@pytest.fixture(scope="module")
def client(place):
    with client_of(place) as client:
        yield client


@on_each
@awaited
async def test_once__commits_with_its_effect_or_not_at_all(place, client, shop, name, stack):
    contract = shop.contract()

    async def attempt(db, inside, after):
        async with client.arun("settlement", name) as run:
            async with db.transaction(run):
                if await run.aonce(db.connection, "pay"):
                    await db.execute(pay(contract))
                1 / inside
            1 / after

    async with Stack(shop, stack) as db:
        for inside, after, paid in [(0, 1, []), (1, 0, [70])]:
            with pytest.raises(ZeroDivisionError):
                await attempt(db, inside, after)
            assert (shop.paid(contract), state_of(place, name)) == (paid, "free")
        await attempt(db, 1, 1)
    assert (shop.paid(contract), state_of(place, name)) == ([70], "finished")


@on_each
@pytest.mark.parametrize(
    ("fault", "error"), [("cancel", "LeaseLost"), ("bad_sql", "NotCommitted"), ("edit", "BasisChanged")]
)
@awaited
async def test_fault__rolls_back(place, client, shop, name, stack, fault, error):
    contract = shop.contract()
    async with Stack(shop, stack) as db:
        watch = f"SELECT rate FROM contract WHERE id = {contract}"
        with pytest.raises(getattr(leasehold, error)):
            async with client.arun("settlement", name, database=db.database, watch=watch) as run, db.transaction(run):
                await run.agate(db.connection)
                await db.execute(pay(contract))
                if fault == "cancel":
                    await client.acancel("settlement", name)
                with contextlib.suppress(Exception):
                    await db.execute("SELECT 1 / 0" if fault == "bad_sql" else "SELECT 1")
                shop.query(edit(contract if fault == "edit" else contract + 1))
    assert shop.paid(contract) == [] and state_of(place, name) != "finished"


@on_each
@awaited
async def test_retry__after_a_caught_exception_finishes(place, client, shop, name, stack):
    contract = shop.contract()
    async with Stack(shop, stack) as db, client.arun("settlement", name) as run:
        for divisor in (0, 1):
            with contextlib.suppress(ZeroDivisionError):
                async with db.transaction(run):
                    await db.execute(pay(contract))
                    1 / divisor
    assert (shop.paid(contract), state_of(place, name)) == ([70], "finished")


@pytest.mark.parametrize("commits", [True, False])
@awaited
async def test_run__inside_a_session_waits_for_its_commit(place, client, shop, name, commits):
    async with Stack(shop, "sqlalchemy+asyncpg") as db:
        async with client.arun("settlement", name):
            db.connection.add(Payout(contract_id=shop.contract(), rate=70))
        assert state_of(place, name) == "held"
        await (db.connection.commit() if commits else db.connection.rollback())
    assert state_of(place, name) == ("finished" if commits else "free")


@on_each
@awaited
async def test_worker__runs_a_coroutine_on_the_callers_loop(place, client, shop, name, stack):
    contract, loop = shop.contract(), asyncio.get_running_loop()

    async def handle(item):
        assert asyncio.get_running_loop() is loop
        async with db.transaction(item):
            if await item.aonce(db.connection, "pay"):
                await db.execute(pay(item.payload["contract"]))
        return {"attempt": item.attempt}

    async with Stack(shop, stack) as db:
        for suffix, divisor in [("no", 0), ("", 1)]:
            with contextlib.suppress(ZeroDivisionError):
                async with db.own_transaction():
                    await leasehold.aenqueue(db.connection, "cleanup", name + suffix, {"contract": contract})
                    1 / divisor
        async with client.worker("cleanup", handle) as worker:
            with pytest.raises(leasehold.LeaseError, match="aserve"):
                worker.serve()
            await until(lambda: worker.outcomes)
    assert result_of(place, name, "finished")["result"] == {"attempt": 1}
    assert (shop.paid(contract), state_of(place, name + "no")) == ([70], None)


def test_worker__needs_no_loop_of_the_caller(place, client, name):
    async def handle(item):
        await asyncio.sleep(0)
        return {"name": item.name}

    client.request("cleanup", name)
    with client.worker("cleanup", handle):
        assert result_of(place, name, "finished")["result"] == {"name": name}


def test_worker__whose_loop_was_closed_uses_no_attempt(place, client, name):
    async def handle(_item):
        pass

    async def begin():
        return client.worker("delivery", handle)

    with asyncio.run(begin()) as worker:
        client.request("delivery", name)
        worker.serve()
    # A release can overtake the end of the claim, which then gets the item again.
    assert (set(worker.outcomes), state_of(place, name)) == ({"released"}, "ready")


@awaited
async def test_queued_start__blocks_no_other_task_and_can_be_cancelled(place, client, name):
    async def wait_for_it():
        async with client.arun("settlement", name + "next", [f"file/{name}"], wait=600):
            pass

    async with client.arun("settlement", name, [f"file/{name}"]) as run:
        waiter = asyncio.create_task(wait_for_it())
        await until(lambda: place.database.query("SELECT 1 FROM lease.waiter"))
        waiter.cancel()
        await until(lambda: waiter.cancelled() and not place.database.query("SELECT 1 FROM lease.waiter"))
        await run.afinish({"rows": 3})
    assert result_of(place, name, "finished")["result"] == {"rows": 3} and state_of(place, name + "next") is None


@on_each
@awaited
async def test_cancelled_task__rolls_back_and_fails_its_run(place, client, shop, name, stack):
    contract, has_paid = shop.contract(), asyncio.Event()

    async def work():
        async with Stack(shop, stack) as db, client.arun("settlement", name) as run, db.transaction(run):
            await db.execute(pay(contract))
            has_paid.set()
            await asyncio.Event().wait()

    task = asyncio.create_task(work())
    await has_paid.wait()
    task.cancel()
    await asyncio.wait([task])
    assert task.cancelled() and (shop.paid(contract), state_of(place, name)) == ([], "free")


@on_each
@awaited
async def test_blocking_forms__are_refused_by_name(client, shop, name, stack):
    async with Stack(shop, stack) as db, client.run("settlement", name) as run:
        with pytest.raises(TypeError, match="aonce"):
            run.once(db.connection, "pay")
        with pytest.raises(TypeError, match="aenqueue"):
            leasehold.enqueue(db.connection, "cleanup", name)
        if not db.is_session:
            with pytest.raises(ValueError, match="atransaction"):
                async with db.own_transaction():
                    await run.aonce(db.connection, "pay")
