"""The Python client with Django's connections, gevent, OpenTelemetry, and a guard in the coordinator's database."""

import contextlib
import importlib
import queue

import pytest

from applications import python
from frameworks import client_of, leasehold, stack_of
from processes import run as run_program
from services import state_of, wait_for_state
from shops import edit, pay, plain_shop_fixture
from waiting import eventually

shop = plain_shop_fixture("coordinator")


@pytest.fixture(scope="module")
def client(place):
    with client_of(place) as client:
        yield client


@pytest.mark.parametrize("is_coroutine", [False, True])
def test_django__a_dropped_connection_costs_no_item(client, shop, name, is_coroutine):
    def handle(item):
        ((item.payload["backend"],),) = django.execute("SELECT pg_backend_pid()")

    async def handle_later(item):
        await importlib.import_module("asgiref.sync").sync_to_async(handle)(item)

    settled = queue.SimpleQueue()
    options = {"concurrency": 1, "on_settled": lambda *both: settled.put(both)}
    with (
        stack_of(shop, "django") as django,
        client.worker("cleanup", handle_later if is_coroutine else handle, **options),
    ):
        for number in range(2):
            client.request("cleanup", f"{name}-{number}")
            item, outcome = settled.get(timeout=60)
            assert outcome == "finished"
            shop.query(f"SELECT pg_terminate_backend({item.payload['backend']}, 5000)")


def test_django__an_idle_worker_keeps_no_connection_of_the_pool(place, client, shop, name):
    with stack_of(shop, "django", pool={"min_size": 1, "max_size": 1, "timeout": 10}) as django:
        with client.worker("cleanup", lambda _: {"one": django.execute("SELECT 1")}):
            client.request("cleanup", name)
            wait_for_state(place, name, "finished")
            assert django.execute("SELECT 1") == [(1,)]


@pytest.mark.parametrize("framework", ["django", "sqlalchemy", "driver"])
def test_enqueue__follows_the_transaction(place, client, shop, name, framework):
    with stack_of(shop, framework) as stack, client.run("settlement", name + "run") as run:
        for suffix, divisor in [("no", 0), ("", 1)]:
            with contextlib.suppress(ZeroDivisionError), stack.transaction(run):
                leasehold.enqueue(stack.connection, "delivery", name + suffix, delay=3600)
                1 / divisor
    wait_for_state(place, name, "ready")
    assert state_of(place, name + "no") is None


def test_gevent__is_refused_by_name(place):
    program = """from gevent import monkey; monkey.patch_all()
import leasehold
try: leasehold.Client().run("settlement", "gevent")
except leasehold.LeaseError as error: print(error)"""
    assert "gevent has patched" in run_program([*python(), "-c", program], env=place.environment(), limit=60)


def test_trace__reaches_the_results(place, client, name):
    tracer = importlib.import_module("opentelemetry.sdk.trace").TracerProvider().get_tracer("test")
    with tracer.start_as_current_span("settle") as span, client.run("settlement", name) as run:
        context = span.get_span_context()
    finished = place.reader("lease.results").wait_for(lambda one: (one.key.decode(), one.outcome) == (name, "finished"))
    assert finished.headers["ce_traceparent"].decode() == run.traceparent
    assert run.traceparent.startswith(f"00-{context.trace_id:032x}-{context.span_id:016x}-")


def test_trace__of_a_request_is_continued_by_its_handler(client, name):
    tracer, traces = importlib.import_module("opentelemetry.sdk.trace").TracerProvider().get_tracer("test"), {}

    def handle(item):
        traces[item.name] = item.traceparent, tracer.start_span("handle").get_span_context().trace_id

    with tracer.start_as_current_span("request") as span:
        client.request("cleanup", name)
    client.request("cleanup", name + "untraced")
    with client.worker("cleanup", handle):
        eventually(lambda: len(traces) == 2, 60)
    assert traces[name][1] == span.get_span_context().trace_id and traces[name + "untraced"][0] is None


def test_expect_every__makes_a_missed_run_overdue(place, client, name):
    client.run("settlement", name, again=True, expect_every=0.001).finish()
    eventually(lambda: name in place.ctl("stuck", ok=(0, 1)), 60, "it is listed", every=0.5)


def test_guard__beside_the_leases_is_verified_at_each_commit(place, client, shop, name):
    contract = shop.guard(place).contract()
    with stack_of(shop, "django") as django, pytest.raises((leasehold.LeaseLost, leasehold.BasisChanged)):
        with client.run("settlement", name, [f"contract/{contract}"], database=django.database, ttl=600):
            with django.transaction():
                django.execute(pay(contract))
            client.cancel("settlement", name)  # the holder would learn of it in 200 s
            shop.query(edit(contract))
            with django.transaction():
                django.execute(pay(contract))
    assert shop.paid(contract) == [70]
