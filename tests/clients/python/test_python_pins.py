"""Python runs over guarded rows in the application's own database, and the gate there."""

import asyncio
import contextlib
import itertools
import pickle
import threading
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime

import pytest

from async_stacks import STACKS, Stack
from frameworks import client_of, leasehold, stack_of
from pinned_rows import SHORT_S, is_editable
from races import pin_outcomes
from services import result_of, state_of
from shops import edit, guarded_shop_fixture, pay, run_on, shop_on
from waiting import eventually

NUMBERS = itertools.count()


shop = guarded_shop_fixture("postgresql", "mariadb", "mysql")


@pytest.fixture(scope="module")
def client(place):
    with client_of(place) as client:
        yield client


@pytest.fixture
def contract(shop):
    return shop.contract()


@pytest.fixture
def name():
    """One that MySQL's error messages can hold."""
    return f"정산-{next(NUMBERS)}"


@pytest.fixture(params=["django", "sqlalchemy", "driver", "other driver"])
def stack(request, shop):
    other = {"postgresql": "psycopg2", "mysql": "MySQLdb"}[shop.dialect]
    with stack_of(shop, other if request.param == "other driver" else request.param) as stack:
        yield stack


@pytest.fixture
def django(shop):
    with stack_of(shop, "django") as stack:
        yield stack


@pytest.fixture
def start(client, name, contract):
    def start(stack, resources=None, name=name, **options):
        return client.run("settlement", name, resources or [f"contract/{contract}"], database=stack.database, **options)

    return start


def only(dialect, shop):
    if shop.dialect != dialect:
        pytest.skip(f"about {dialect}")


def test_run__freezes_its_rows_and_finishes_unchanged(place, shop, stack, start, contract, name):
    with start(stack, require_guarded=True) as run:
        with pytest.raises(leasehold.RowLeased) as raised, leasehold.RowLeased.raising(), stack.transaction(run):
            stack.execute(f"UPDATE share SET payee = 'bo' WHERE id = {contract}")
        with stack.transaction(run):
            assert run.once(stack.connection, "pay") and not run.once(stack.connection, "pay")
            stack.execute(pay(contract))
    leased = pickle.loads(pickle.dumps(raised.value))
    assert (leased.resource, leased.kind, leased.run) == (f"contract/{contract}", "settlement", name)
    assert leased.holder == run.holder and 0 < (leased.until - datetime.now(UTC)).total_seconds() <= 31
    assert result_of(place, name, "finished")["basis"] == "unchanged" and not run.unguarded
    assert shop.paid(contract) == [70] and is_editable(shop, edit(contract))


@pytest.mark.default_for("postgresql-django-before")
@pytest.mark.parametrize("when", ["before", "between"])
def test_revoked_run__commits_nothing_more_and_frees_its_lease(place, shop, stack, start, contract, name, when):
    with pytest.raises(leasehold.LeaseLost, match="revoked"), start(stack) as run:
        if when == "between":
            with stack.transaction(run):
                stack.execute(pay(contract))
        shop.revoke(f"settlement/{name}")
        shop.query(edit(contract))
        with stack.transaction(run):
            stack.execute(pay(contract))
    assert (shop.paid(contract), state_of(place, name)) == ([70] * (when == "between"), "free")


@pytest.mark.parametrize("framework", ["django", "sqlalchemy"])
@pytest.mark.parametrize("form", ["autocommit", "savepoint", "elsewhere"])
def test_revoked_run__commits_in_no_other_form(request, shop, start, contract, name, framework, form):
    options = {"isolation_level": "AUTOCOMMIT"} if (framework, form) == ("sqlalchemy", "autocommit") else {}
    with contextlib.ExitStack() as blocks:
        target = blocks.enter_context(shop_on("sqlite", request)) if form == "elsewhere" else shop
        stack, writer = (blocks.enter_context(stack_of(one, framework, **options)) for one in (shop, target))

        def write():
            with contextlib.ExitStack() as nested:
                if form != "autocommit":
                    nested.enter_context(writer.transaction())
                if form == "savepoint":
                    nested.enter_context(getattr(writer.connection, "begin_nested", writer.transaction)())
                writer.execute(f"INSERT INTO payout (contract_id, rate) VALUES ({contract}, 70)")

        with pytest.raises(leasehold.LeaseLost, match="revoked"), start(stack):
            write()
            shop.revoke(f"settlement/{name}")
            write()
        assert target.paid(contract) == [70]


@pytest.mark.parametrize(
    ("framework", "form"),
    [("django", "callproc"), *itertools.product(["django", "sqlalchemy"], ["function", "definition"])],
)
def test_revoked_run__calls_no_routine_and_defines_nothing(shop, start, contract, name, framework, form):
    routine, insert = f"pay_{contract}", f"INSERT INTO payout (contract_id, rate) VALUES ({contract}, 70)"
    if shop.dialect == "postgresql":
        shop.query(f"CREATE FUNCTION {routine}() RETURNS void LANGUAGE sql AS '{insert}'")
    else:
        shop.query(f"CREATE FUNCTION {routine}() RETURNS int DETERMINISTIC BEGIN {insert}; RETURN 1; END")
        shop.query(f"CREATE PROCEDURE {routine}() {insert}")
    options = {"isolation_level": "AUTOCOMMIT"} if framework == "sqlalchemy" else {}
    with stack_of(shop, framework, **options) as stack, pytest.raises(leasehold.LeaseLost), start(stack):
        stack.execute(insert)
        shop.revoke(f"settlement/{name}")
        if form == "callproc":
            stack.connection.cursor().callproc(routine)
        else:
            stack.execute(f"SELECT {routine}()" if form == "function" else "DROP TABLE payout")
    assert shop.paid(contract) == [70]


@pytest.mark.parametrize("fault", ["revoke", "raise"])
@pytest.mark.parametrize("framework", ["django", "sqlalchemy"])
def test_procedure__that_commits_the_transaction_is_checked_and_counts(shop, start, contract, name, framework, fault):
    only("mysql", shop)
    shop.query(f"CREATE PROCEDURE pay_{contract}() BEGIN START TRANSACTION; {pay(contract)}; COMMIT; END")
    with stack_of(shop, framework) as stack:
        with pytest.raises((leasehold.LeaseLost, OSError)), start(stack), stack.transaction():
            stack.execute(f"CALL pay_{contract}()")
            if fault == "revoke":
                shop.revoke(f"settlement/{name}")
                stack.execute(f"CALL pay_{contract}()")
            raise OSError
        shop.query(edit(contract))
        with pytest.raises(leasehold.BasisChanged, match="afresh"), start(stack), stack.transaction():
            stack.execute(f"CALL pay_{contract}()")
    assert shop.paid(contract) == [70]


@pytest.mark.parametrize("is_edited", [False, True])
def test_later_attempt__continues_only_over_the_same_rows(shop, django, start, contract, is_edited):
    with pytest.raises(OSError), start(django):
        django.execute(pay(contract))
        raise OSError
    shop.query(edit(contract if is_edited else contract + 1))
    with pytest.raises(leasehold.BasisChanged, match="afresh") if is_edited else contextlib.nullcontext():
        with start(django):
            django.execute(pay(contract))
    assert shop.paid(contract) == ([70] if is_edited else [70, 70]) and is_editable(shop, edit(contract))


def test_renewals__keep_the_rows_frozen_beside_an_open_transaction(shop, django, start, contract):
    with pin_outcomes() as outcomes, start(django, ttl=SHORT_S), django.transaction():
        django.execute(pay(contract))
        eventually(lambda: outcomes.count("intact") > 2 + 3, 60, "the first expiry has passed")
        assert not is_editable(shop, edit(contract))


@pytest.mark.parametrize("framework", ["django", "sqlalchemy"])
def test_renewals__do_not_fail_a_snapshot_that_writes_late(shop, start, contract, framework):
    only("postgresql", shop)
    options = {"isolation_level": "REPEATABLE READ"} if framework == "sqlalchemy" else {}
    with stack_of(shop, framework, **options) as stack, pin_outcomes() as outcomes:
        with start(stack, ttl=SHORT_S), stack.transaction():
            stack.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
            stack.execute("SELECT * FROM contract")
            eventually(lambda: outcomes.count("intact") > 2, 60, "the pin was extended")
            stack.execute(pay(contract))
    assert shop.paid(contract) == [70]


def test_expiry__thaws_the_rows_and_a_late_finish_says_changed(place, shop, django, start, contract, name):
    run = start(django, ttl=SHORT_S, timeout=0.001)
    eventually(lambda: is_editable(shop, edit(contract)), 60, "the rows have thawed", every=0.2)
    with pytest.raises(leasehold.BasisChanged):
        run.finish()
    assert result_of(place, name, "finished")["basis"] == "changed"


def test_cancel__closes_the_pin_at_the_next_renewal(client, shop, django, start, contract, name):
    with pin_outcomes() as outcomes:
        run = start(django, ttl=2 * SHORT_S)
        client.cancel("settlement", name)
        eventually(lambda: "unchanged" in outcomes, 60, "the pin is closed")
    assert not run.held and is_editable(shop, edit(contract))


@pytest.mark.parametrize("revokes", [True, False], ids=["with the database", "as from the console"])
def test_cancel__beside_an_open_chunk_stops_the_later_ones(place, shop, start, contract, name, revokes):
    """The chunks are those of other processes, so only the database can stop them."""

    def commits():
        try:
            run.permit.gate(later.connection, f"later/{name}")
            return True
        except leasehold.LeaseLost:
            return False
        finally:
            later.connection.rollback()

    with stack_of(shop, "driver") as first, stack_of(shop, "driver") as later:
        run = start(first)
        run.permit.gate(first.connection, f"first/{name}")
        assert commits()
        words = ["cancel", f"settlement/{name}", "--actor", "ann", "--reason", "a test"]
        if revokes:
            with pytest.raises(RuntimeError, match="(?s)ended with 75.*later ones are refused"):
                place.ctl(*words, "--wait", "2s", "--app-database", shop.url)
            assert not commits()
        else:
            place.ctl(*words)
            eventually(lambda: not commits(), 60, "the holder has closed its pin", every=0.2)
        assert shop.dialect != "mysql" or shop.query(f"SELECT 1 FROM lease_guard.pinned WHERE fence = {run.fence}")
        first.connection.rollback()
    eventually(lambda: is_editable(shop, edit(contract)), 60, "the rows have thawed", every=0.2)


def test_finish__without_a_verdict_is_unknown(place, shop, django, start, name):
    with pytest.raises(leasehold.BasisChanged, match="could not be checked"), start(django):
        shop.revoke(f"settlement/{name}")
    assert result_of(place, name, "finished")["basis"] == "unknown"


def test_failure__inside_an_open_transaction_thaws_the_rows_when_that_ends(shop, django, start, contract):
    with django.transaction(), pytest.raises(OSError), start(django, ttl=600):
        django.execute(pay(contract))
        raise OSError
    eventually(lambda: is_editable(shop, edit(contract)), 60, "the rows have thawed", every=0.2)
    assert shop.paid(contract) == []


def test_large_run__pins_several_types_in_parts(place, shop, django, start, name):
    ids = range(10**6, 10**6 + 12000)
    shop.query("INSERT INTO contract (id, rate) VALUES " + ", ".join(f"({one}, 70)" for one in ids))
    shop.query("INSERT INTO album VALUES (1, 100)")
    edits = [edit(ids[0]), edit(ids[-1]), "UPDATE album SET price = price + 1"]
    with start(django, [*(f"contract/{one}" for one in ids), "album/1", "file/1"], wait=60) as run:
        assert not any(is_editable(shop, one) for one in edits) and run.unguarded == {"file"}
    assert result_of(place, name, "finished")["basis"] == "unchanged"
    assert all(is_editable(shop, one) for one in edits)


def test_refusals__leave_neither_a_lease_nor_a_pin(place, shop, django, start, contract, name):
    with pytest.raises(leasehold.Refused, match="unknown.*contract/7"):
        start(django, [f"contract/{contract}", "contract/7"])
    assert state_of(place, name) == "free" and is_editable(shop, edit(contract))
    with pytest.raises(leasehold.Refused, match="not_guarded"):
        start(django, [f"contract/{contract}", "contrat/1"], require_guarded=True)
    with start(django), pytest.raises(leasehold.Held):
        start(django, ["contract/*"], name=name + "all")
    with contextlib.closing(shop.connect()) as editor, pytest.raises(leasehold.Held, match="busy"):
        run_on(editor, "BEGIN")
        run_on(editor, edit(contract))
        start(django, name=name + "busy")
    assert state_of(place, name + "busy") == "free"


def test_snapshot__from_before_the_pin_is_refused(shop, start, contract):
    with stack_of(shop, "sqlalchemy", isolation_level="REPEATABLE READ") as stack:
        stack.execute("SELECT * FROM contract")
        with pytest.raises(leasehold.LeaseError, match="older than its grant"), start(stack):
            stack.execute("SELECT * FROM contract")
        stack.connection.rollback()
        with start(stack), stack.transaction():
            stack.execute(pay(contract))


def test_permit__verifies_in_another_process(shop, start, name):
    with stack_of(shop, "driver") as stack:
        run = start(stack)
        permit = pickle.loads(pickle.dumps(run.permit))
        assert permit.once(stack.connection, "a")
        stack.connection.commit()
        shop.revoke(f"settlement/{name}")
        with pytest.raises(leasehold.LeaseLost, match="revoked"):
            permit.once(stack.connection, "b")
        stack.connection.rollback()
        run.release()


def test_gate__refuses_a_stale_fence_and_keeps_no_key_of_a_rollback(client, shop, stack, contract, name):
    first = client.run("settlement", name)
    with contextlib.suppress(OSError), stack.transaction(first):
        assert first.once(stack.connection, "pay")
        raise OSError
    with client.run("settlement", name + "next") as second, stack.transaction(second):
        second.gate(stack.connection, f"file/{name}")
    with pytest.raises(leasehold.LeaseError), stack.transaction(first):
        assert first.once(stack.connection, "pay")
        stack.execute(pay(contract))
        with pytest.raises(leasehold.LeaseLost):
            first.gate(stack.connection, f"file/{name}")
    assert shop.paid(contract) == [] and not first.held


def test_batch__gets_each_effect_once(client, django, name):
    admitted = []

    def handle(batch):
        with django.transaction():
            admitted.extend(item.name for item in batch.once(django.connection, "sweep"))
        django.close()
        if "again" not in admitted:
            admitted.append("again")
            raise OSError

    client.request("cleanup", name)
    with client.batch_worker("cleanup", handle) as worker:
        eventually(lambda: worker.outcomes["finished"], 60)
    assert admitted == [name, "again"]


def test_mysql__a_swallowed_deadlock_does_not_commit_half(place, client, shop, stack, contract, name):
    only("mysql", shop)
    with contextlib.closing(shop.connect()) as rival, ThreadPoolExecutor(1) as pool:
        memo = "UPDATE contract SET memo = 'x' WHERE id = {}".format
        run_on(rival, "BEGIN")
        run_on(rival, "INSERT INTO payout (rate) VALUES " + ", ".join(["(0)"] * 100))  # the lighter transaction loses
        run_on(rival, memo(contract + 1))
        with pytest.raises(leasehold.NotCommitted), client.run("settlement", name) as run, stack.transaction(run):
            stack.execute(memo(contract))
            waiting = pool.submit(run_on, rival, memo(contract))
            with pytest.raises(Exception, match="Deadlock"):
                stack.execute(memo(contract + 1))
            waiting.result()
            run_on(rival, "ROLLBACK")
            stack.execute(pay(contract))
    assert (shop.paid(contract), state_of(place, name)) == ([], "free")


def test_mysql__a_change_that_fires_no_trigger_rolls_back(shop, django, start, contract):
    only("mysql", shop)
    with pytest.raises(leasehold.BasisChanged), start(django):
        shop.query("TRUNCATE share")
        with django.transaction():
            django.execute(pay(contract))
    assert shop.paid(contract) == []


def test_own_commit__is_verified_at_the_gate_or_refused_by_name(place, shop, start, contract, name):
    with stack_of(shop, "driver") as stack:
        error = (ValueError, "with transaction") if shop.dialect == "mysql" else (leasehold.NotCommitted, "pay")
        with pytest.raises(error[0], match=error[1]), start(stack) as run:
            run.once(stack.connection, "pay")
        stack.connection.rollback()
        if shop.dialect == "postgresql":
            with pytest.raises(leasehold.LeaseLost, match="revoked"), start(stack) as run:
                shop.revoke(f"settlement/{name}")
                run.once(stack.connection, "pay")


@pytest.mark.parametrize("driver", STACKS)
def test_asyncio__pins_and_verifies(client, shop, contract, name, driver):
    async def settle():
        async with Stack(shop, driver) as db:
            async with client.arun("settlement", name, [f"contract/{contract}"], database=db.database) as run:
                with pytest.raises(leasehold.RowLeased) as raised, leasehold.RowLeased.raising():
                    async with db.transaction(run):
                        await db.execute(edit(contract))
                assert raised.value.run == name
                for _ in range(2):
                    async with db.transaction(run):
                        await db.execute(pay(contract))
                    shop.revoke(f"settlement/{name}")

    only("postgresql", shop)
    with pytest.raises(leasehold.LeaseLost, match="revoked"):
        asyncio.run(settle())
    assert shop.paid(contract) == [70]


def test_slow_database__does_not_hold_up_other_renewals(client, django, start, name, monkeypatch):
    call, is_stuck, has_ended = leasehold._basis.pin.Pin._call, threading.Event(), threading.Event()

    def hang(pin, routine, *arguments, **options):
        if routine == "extend_pin":
            is_stuck.set()
            has_ended.wait(120)
        return call(pin, routine, *arguments, **options)

    monkeypatch.setattr(leasehold._basis.pin.Pin, "_call", hang)
    with start(django, ttl=SHORT_S):
        assert is_stuck.wait(60)
        client.run("settlement", name + "other").finish()
        has_ended.set()
