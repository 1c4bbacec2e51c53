"""The Python test kit: its guide, tests' own transactions, and random commands beside the real coordinator."""

import asyncio
import contextlib
import datetime
import os
import random
import subprocess

import pytest

from applications import python
from frameworks import client_of, django, leasehold, sqlalchemy, stack_of
from pages import snippets
from processes import run as run_program
from royalties import execute
from shops import pay, plain_shop_fixture

NAMES, COMMANDS = 4, 250


@pytest.fixture
def kit():
    with leasehold.testing.Kit(attempts=2) as kit:
        yield kit


shop = plain_shop_fixture("postgresql", "mariadb", "sqlite")


@pytest.fixture(params=["django", "sqlalchemy", "driver", "django-in-test", "sqlalchemy-in-test", "driver-in-test"])
def stack(request, kit, shop, contract):
    framework, _, is_in_test = request.param.partition("-")
    with stack_of(shop, framework) as stack, contextlib.ExitStack() as undoing:
        if is_in_test and framework == "django":
            case = type("Case", (django.test.TestCase,), {"databases": {stack.database}})
            undoing.callback(case._rollback_atomics, case._enter_atomics())
        elif is_in_test and framework == "sqlalchemy":
            connection = undoing.enter_context(stack.database.connect())
            connection.exec_driver_sql("DELETE FROM payout WHERE rate = 0")  # SQLite's driver begins only at a write
            stack.connection = sqlalchemy.orm.Session(connection, join_transaction_mode="create_savepoint")
            undoing.callback(stack.connection.close)
            kit.inside(connection)
        elif is_in_test:
            stack.execute("DELETE FROM payout WHERE rate = 0")
            kit.inside(stack.connection)
        stack.paid = lambda: len(stack.execute(f"SELECT 1 FROM payout WHERE contract_id = {contract}"))
        yield stack
    assert not (is_in_test and shop.paid(contract))


@pytest.fixture
def contract(shop):
    return shop.contract()


@pytest.mark.parametrize(("fault", "error"), [("expire", "LeaseLost"), ("change_basis", "BasisChanged")])
def test_run__rolls_back_after_a_fault_and_its_retry_pays_once(kit, stack, contract, fault, error):
    client = leasehold.Client(database=stack.database)

    def settle(meanwhile=lambda *_: None, afterwards=lambda: None):
        with client.run("settlement", "june", [f"contract/{contract}"], transactional=True) as run:
            with stack.transaction(run):
                if run.once(stack.connection, "pay"):
                    stack.execute(pay(contract))
                meanwhile("settlement", "june")
            afterwards()

    with pytest.raises(getattr(leasehold, error)):
        settle(getattr(kit, fault))
    with pytest.raises(ZeroDivisionError):
        settle(afterwards=lambda: 1 / 0)
    settle()
    assert (stack.paid(), kit.state("settlement", "june")) == (1, "finished")


@pytest.fixture(scope="module")
def fenced(shop, build):
    shop.query("CREATE TABLE receipt (contract_id int, fence bigint)")
    if shop.url:
        run_program([f"{build}/coordinator/cli/leasectl", "guard", "fence", "receipt", "--app-database", shop.url])
    return shop.url


def test_fenced_table__takes_a_runs_rows_but_none_without_a_fence(fenced, kit, stack, contract):
    def write(name, fence=None):
        with kit.run("settlement", name) as run, stack.transaction(run):
            stack.execute(f"INSERT INTO receipt VALUES ({contract}, {fence or run.fence})")

    for fence in ("NULL", "0") if fenced else ():
        with pytest.raises(Exception, match="has no fence|fence 0"):
            write(fence, fence)
    write("june")
    assert len(stack.execute(f"SELECT 1 FROM receipt WHERE contract_id = {contract}")) == 1


def test_fenced_table__takes_a_statement_that_commits_by_itself(fenced, kit, shop, contract):
    with stack_of(shop, "django") as stack, kit.run() as run:
        stack.execute(f"INSERT INTO receipt VALUES ({contract}, {run.fence})")
    assert shop.query(f"SELECT fence FROM receipt WHERE contract_id = {contract}") == [(run.fence,)]


def test_enqueue__follows_the_transaction_and_work_sees_the_tests_rows(kit, stack, contract):
    def handle(item):
        with stack.transaction(item):
            stack.execute(pay(item.payload["contract"]))

    for name, divisor in [("no", 0), ("yes", 1)]:
        with contextlib.suppress(ZeroDivisionError), stack.transaction(kit.item(name=name)):
            leasehold.enqueue(stack.connection, "payout", name, {"contract": contract})
            assert kit.state("payout", name) is None
            1 / divisor
    assert kit.work("payout", handle) == {"finished": 1}
    assert (stack.paid(), kit.state("payout", "no")) == (1, None)


def test_inside__a_statement_does_not_commit_the_tests_transaction(kit, shop, contract):
    with stack_of(shop, "sqlalchemy") as stack, stack.database.connect() as connection:
        kit.inside(connection)
        with kit.run(watch="SELECT 1"):
            connection.exec_driver_sql(pay(contract))
    assert shop.paid(contract) == []


def test_basis__blocks_a_later_attempt_only_after_a_possible_commit(kit):
    for name, commits in [("may", True), ("june", True), ("july", False)]:
        run = kit.run("settlement", name, ["contract/1"], transactional=name != "may")
        _ = name == "june" and run.permit
        kit.expire("settlement", name)
        kit.change_basis("settlement", name)
        with pytest.raises(leasehold.BasisChanged) as raised:
            kit.run("settlement", name, ["contract/1"]).finish()
        assert raised.value.has_finished != commits


def test_items__fail_until_they_are_dead_also_in_batches_and_coroutines(kit):
    async def handle(batch):
        for item in batch.items:
            if item.payload["is_bad"]:
                item.fail("declined")

    kit.client.request_many("sweep", {"a": {"is_bad": False}, "b": {"is_bad": True}})
    assert kit.work("sweep", handle, batches=True) == {"finished": 1, "failed": 1}
    assert asyncio.run(kit.awork("sweep", handle, batches=True)) == {"failed": 1}
    assert (kit.state("sweep", "b"), kit.lease("sweep", "b").reason) == ("dead", "declined")
    item, batch = kit.item({"to": "ann"}, attempt=2), kit.batch({"c": {"size": 1}})
    assert (item.held, item.payload, item.attempt, batch.items[0].payload) == (True, {"to": "ann"}, 2, {"size": 1})


def test_client__that_is_connected_is_borrowed_and_given_back(place, name):
    with client_of(place) as client:
        client.run("settlement", name).finish()
        for _ in range(2):
            with leasehold.testing.Kit():
                client.run("settlement", name).finish()
        with pytest.raises(leasehold.Final):
            client.run("settlement", name)


def test_kit__is_refused_outside_a_test():
    program = "import unittest, pytest, leasehold.testing; leasehold.testing.Kit().__enter__()"
    done = subprocess.run([*python(), "-c", program], capture_output=True, text=True, check=False)
    assert done.returncode == 1 and "only pytest or unittest" in done.stderr


def test_guide__passes(tmp_path):
    for number, program in enumerate(snippets("testing.md", "kit", "transaction")):
        (tmp_path / f"test_{number}.py").write_text(program)
    assert "5 passed" in run_program([*python(), "-m", "pytest", "-p", "leasehold.testing._plugin"], cwd=tmp_path)


def play(client, seed):
    """What a seed's commands return or raise."""
    chance, runs, seen = random.Random(seed), [], []

    def start(name):
        options = chance.choice(
            [{}, {}, {"again": True}, {"again": True, "resume": True}, {"again": True, "min_hold": 900}]
        )
        runs.append(
            client.run("settlement", name, chance.sample([f"{seed}/{at}" for at in "abcdef"], 1), ttl=600, **options)
        )
        same = {run.generation for run in runs if run.name == name}
        return runs[-1].attempt, len(same)

    def end(_name):
        ending, *arguments = chance.choice([("finish",), ("release",), ("fail", "why"), ("fail", "why")])
        options = {"retry": chance.choice([None, True, False])} if arguments else {}
        return bool(runs) and (ending, options, getattr(chance.choice(runs[-3:]), ending)(*arguments, **options))

    def request(name):
        return client.request_many("cleanup", [name], again=chance.random() < 0.5)

    def cancel(name):
        return client.cancel(chance.choice(["settlement", "cleanup"]), name)

    for _ in range(COMMANDS):
        step, name = (
            chance.choice([start, start, start, end, end, end, request, cancel]),
            f"{seed}-{chance.randrange(NAMES)}",
        )
        try:
            seen.append((step.__name__, name, step(name)))
        except leasehold.LeaseError as error:
            seen.append((step.__name__, name, type(error).__name__, getattr(error, "outcome", None)))
    return seen


def test_random_commands__are_answered_as_by_the_coordinator(place):
    seed = int(os.environ.get("LEASE_TEST_SEED", random.randrange(2**32)))
    print("LEASE_TEST_SEED", seed)
    with client_of(place) as client:
        real = play(client, seed)
    with leasehold.testing.Kit() as kit:
        for number, (expected, found) in enumerate(zip(real, play(kit.client, seed), strict=True)):
            assert found == expected, real[:number]


def test_job__follows_the_kits_clock_and_its_operator(kit, shop, stack, contract):
    def work(chunk):
        execute(chunk, f"INSERT INTO payout (contract_id, rate) VALUES ({contract}, {chunk.period})")
        return leasehold.DONE

    def settle(**options):
        calendar = leasehold.Calendar("month", first="202606", zone="Asia/Seoul")
        output = f"payout.rate WHERE contract_id = {contract}"
        return kit.client.settle("royalties", calendar, work, reads=[], output=output, database=database, **options)

    database = (lambda: stack.connection) if stack.connection in leasehold._backend.current.enclosed else None
    database = database or stack.database
    kit.set_time(datetime.datetime(2026, 9, 1, tzinfo=datetime.UTC))
    assert settle(ready=lambda _: False) is leasehold.Outcome.NOT_READY
    assert kit.report("settlement", "royalties/202606") == "its readiness function says no"
    kit.close_period("settlement", "royalties/202606")
    with pytest.raises(leasehold.CheckFailed):
        settle(check=lambda _: False)
    kit.change_basis("settlement", "royalties/202607")
    kit.retry("settlement", "royalties/202607")
    assert (settle(), stack.paid()) == (leasehold.Outcome.FINISHED, 2)
    assert kit.lease("settlement", "royalties/202608").state == "finished"


@pytest.mark.parametrize("is_edited", [False, True])
def test_job__crashes_after_a_chunk_and_then_continues_or_starts_over(kit, shop, stack, contract, is_edited):
    def work(chunk):
        positions.append(chunk.position)
        if chunk.position == 3:
            return leasehold.DONE
        execute(chunk, pay(contract))
        return chunk.position + 1

    def discard(chunk):
        execute(chunk, f"DELETE FROM payout WHERE contract_id = {contract}")

    def settle():
        return kit.client.settle("royalties", "june", work, reads="contract/*", discard=discard, database=database)

    positions = []
    database = (lambda: stack.connection) if stack.connection in leasehold._backend.current.enclosed else None
    database = database or stack.database
    kit.crash_after("settlement", "royalties/june", 2)
    with pytest.raises(leasehold.LeaseLost, match="crashed"):
        settle()
    if is_edited:
        kit.change_basis("settlement", "royalties/june")
    assert [settle(), settle()] == [leasehold.Outcome.FINISHED, leasehold.Outcome.ALREADY_FINISHED]
    assert (stack.paid(), positions) == (3, [0, 1, 0, 1, 2, 3] if is_edited else [0, 1, 2, 3])
