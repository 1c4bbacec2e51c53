"""Handlers of single items, in each language, when their kind gets bundles."""

import secrets

import pytest

from services import LONG, request, state_of, wait_for_state
from waiting import eventually

LANGUAGES = ["c", "java", "python"]


@pytest.fixture
def kind(place):
    kind = f"mail-{secrets.token_hex(3)}"
    place.ctl("kind", "add", kind, "--mode", "pool", "--backoff", "100ms")
    return kind


def request_bundle(place, kind, payloads):
    place.ctl("kind", "set", kind, "--bundle", "1000")
    items = [{"lease": name, "payload": payload} for name, payload in payloads.items()]
    events = place.events()
    events.send(kind, "request", "test", {"items": items})
    events.flush()


def states(place, kind):
    query = "SELECT lease, state FROM lease.bundled_items WHERE kind = %s"
    return {name: state_of(place, name) or state for name, state in place.database.query(query, [kind])}


@pytest.mark.parametrize("language", LANGUAGES)
def test_a_running_worker_goes_on_and_each_item_has_its_own_ending(place, services, kind, name):
    worker = services.pool(kind, ttl_ms=3000)
    request(place, name, kind=kind, mode="quick")
    wait_for_state(place, name, "finished")
    payloads = {f"{name}-{mode}": {"mode": mode, "ms": 4000} for mode in ("quick", "fail", "poison", "slow", "result")}
    request_bundle(place, kind, payloads)
    wait_for_state(place, f"{name}-fail", "finished")
    wait_for_state(place, f"{name}-poison", "dead")
    begun = worker.find("begin")[1:]
    assert sorted(one["lease"] for one in begun) == sorted([*payloads, f"{name}-fail"])
    assert len({one["fence"] for one in begun}) == 2 and begun[-1]["attempt"] == 2
    assert [states(place, kind)[f"{name}-{mode}"] for mode in ("quick", "slow", "result")] == ["finished"] * 3


@pytest.mark.parametrize("language", LANGUAGES)
def test_a_worker_that_stops_reports_what_it_has_done(place, services, kind, name):
    payloads = {f"{name}-{number}": {"mode": "slow", "ms": 200} for number in range(100)}
    request_bundle(place, kind, payloads)
    first = services.pool(kind, ttl_ms=LONG)
    first.wait_for("begin")
    first.ask("stop 8000", "stopped")
    second = services.pool(kind, ttl_ms=LONG)
    eventually(lambda: len(first.find("begin")) + len(second.find("begin")) >= 100, 120, "all have begun")
    second.ask("stop 8000", "stopped")
    assert sorted(one["lease"] for worker in (first, second) for one in worker.find("begin")) == sorted(payloads)
    assert 1 < len(first.find("begin")) < 100


@pytest.mark.parametrize("language", LANGUAGES)
def test_later_at_the_first_item_returns_the_whole_bundle(place, services, kind, name):
    request_bundle(place, kind, {f"{name}-{number}": {"mode": "later", "ms": 3600000} for number in range(3)})
    worker = services.pool(kind, ttl_ms=LONG)
    worker.wait_for("settled", outcome="released")
    assert len(worker.find("begin")) == 1 and set(states(place, kind).values()) == {"ready"}


@pytest.mark.parametrize("language", ["java", "python"])
def test_an_item_that_fails_after_once_rolls_back_alone(place, services, kind, name):
    request_bundle(place, kind, {f"{name}-{end}": {"mode": "declined"} for end in "ab"} | {name: {"mode": "quick"}})
    worker = services.pool(kind, ttl_ms=LONG)
    for end in "ab":
        wait_for_state(place, f"{name}-{end}", "finished")
    assert [one["new"] for one in worker.find("once")] == [True] * 4 and len(worker.find("begin")) == 5
    effects = "SELECT count(*) FROM lease_gate.effect WHERE resource LIKE %s"
    assert place.database.value(effects, [f"{kind}/%"]) == 2 and states(place, kind)[name] == "finished"
