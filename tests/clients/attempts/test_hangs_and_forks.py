"""Handlers that hang or lose their lease in an outage, and processes that a holder starts."""

import json

import pytest
from confluent_kafka.admin import AdminClient, ConfigResource

from applications import SOURCES, python
from processes import run
from services import LONG, SHORT, request, state_of
from waiting import eventually


@pytest.mark.parametrize("language", ["java", "python"])
def test_hung_handlers__do_not_use_up_the_threads(place, services, name):
    request(place, name + "a", name + "b", mode="stuck", ms=LONG)
    worker = services.pool(ttl_ms=SHORT, timeout_ms=1000, concurrency=2)
    worker.wait_for("settled", count=2, outcome="finished", attempt=2)
    request(place, *[f"{name}-{number}" for number in range(4)], mode="slow", ms=300)
    worker.wait_for("settled", count=6, outcome="finished")
    begins = [event["at"] for event in worker.find("begin")[-4:]]
    assert begins[2] - begins[0] >= 0.29  # there are still only two threads for healthy items
    assert worker.ask(f"stop {LONG}", "stopped")["outcomes"] == {"finished": 6, "lost": 2}


@pytest.mark.parametrize("language", ["c", "java", "python"])
def test_outage__a_handler_that_fails_for_the_loss_uses_no_attempt(place, services, name):
    def limit_results(size):  # too small a limit stalls publishing, as a leaderless partition does
        topic = ConfigResource("topic", place.prefix + "lease.results", {"max.message.bytes": str(size)})
        admin.alter_configs([topic])[topic].result()

    admin = AdminClient({"bootstrap.servers": place.kafka.brokers})
    place.database.query("UPDATE lease.kind SET attempts_max = 1 WHERE kind = 'delivery'")
    request(place, name, kind="delivery", mode="checking", ms=LONG)
    worker = services.pool("delivery", ttl_ms=9000, concurrency=1, credit=1)
    worker.wait_for("begin", lease=name)
    limit_results(100)
    try:
        worker.wait_for("lost")
        eventually(lambda: state_of(place, name) != "held" or events(place, name), 60, "the lease has ended")
    finally:
        limit_results(1048576)
    assert events(place, name)[0] == ("lapsed", "ready")
    place.ctl("cancel", f"delivery/{name}", "--actor", "test", "--reason", "test", ok=(0, 1))
    worker.end()
    place.wait_idle()


@pytest.mark.parametrize("language", ["c"])
def test_invalid_result__does_not_repeat_the_item(place, services, name):
    request(place, name, mode="invalid")
    assert services.pool().wait_for("settled", lease=name)["outcome"] == "finished"


def events(place, name):
    query = """SELECT event, state FROM lease.timeline
                WHERE subject = %s AND event IN ('lapsed', 'failed', 'dead') ORDER BY number"""
    return place.database.query(query, [name])


def test_other_processes__pass_the_gate_and_leave_the_run_alone(place, name):
    environment = {**place.environment(), "DATABASE": place.database.conninfo}
    output = run([*python(), SOURCES / "forks.py", name], env=environment, limit=120)
    assert json.loads(output.splitlines()[-1]) == {
        "child": 0,
        "held": True,
        "spawned": [False, True, False, True],
        "has_token": False,
        "successor": False,
        "stale": "lost",
    }
    assert state_of(place, name) == "finished"
