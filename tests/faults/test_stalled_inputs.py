"""Input partitions that no coordinator reads, although each one runs and reports no error."""

import contextlib

import psycopg2
from confluent_kafka import Consumer

import kafka_loss
from leasectl import NO, Leasectl
from stage import Stage
from waiting import eventually, pause

REJOINED = "a partition is not read: joining the group again"


def problems(place):
    return {row["problem"] for row in place.ctl_json("stuck")}


def wait_reported(stage, problem):
    eventually(lambda: problem in problems(stage.place), 120)
    eventually(lambda: (stage.coordinator.metric("lease_partitions_stalled") or 0) > 0)
    status, text = stage.coordinator.get("/readyz")
    assert status == 503 and f": {problem}" in text
    found = Leasectl.of(stage.place, token_key=stage.place.token_key)("doctor", "-o", "json").check(NO).json
    assert {row["state"] for row in found if row["check"] == problem} == {"problem"}


def wait_healthy(stage):
    stage.place.wait_idle()
    eventually(lambda: problems(stage.place) == set(), 60)
    stage.coordinator.wait_ready()
    assert stage.coordinator.metric("lease_partitions_stalled") == 0


def test_rejoin_without_topics__is_mended_at_the_defaults(place):
    coordinator = place.coordinator(session_timeout_ms=None).start()
    coordinator.freeze()
    pause(13)  # longer than its session
    kafka_loss.delete_topics(place)
    coordinator.thaw()
    eventually(lambda: coordinator.metric("lease_partitions_assigned") == 0, 60)
    eventually(lambda: "no_topic" in problems(place))
    kafka_loss.recover(place)
    place.events().place_of("settlement", "start", "may", {"holder": "a", "ttl_ms": 900000})
    eventually(lambda: place.database.query("SELECT state FROM lease.leases") == [("held",)], 60)
    coordinator.wait_ready()


def test_another_program_in_the_group__is_reported_at_the_defaults(small_place):
    stage = Stage(small_place)
    settings = {"group.id": small_place.prefix + "lease-coordinator", "enable.auto.commit": False, "log_level": 2}
    settings |= {"bootstrap.servers": small_place.kafka.brokers, "partition.assignment.strategy": "cooperative-sticky"}
    with contextlib.closing(Consumer(settings)) as intruder:
        intruder.subscribe([small_place.prefix + "settlement.events"])

        def is_reported():
            intruder.poll(1)
            return "no_owner" in problems(small_place)

        eventually(is_reported, 150)
        wait_reported(stage, "no_owner")
        assert 1 <= stage.coordinator.log_text().count(REJOINED) <= 3
    wait_healthy(stage)


def test_blocked_lane__is_reported_without_a_rejoin(small_place):
    small_place.database.query("UPDATE lease.setting SET stall_after = '9 seconds'")
    stage = Stage(small_place)
    stage.ask("settlement", "start", "may", {"holder": "a", "ttl_ms": 900000})
    with contextlib.closing(psycopg2.connect(small_place.database.conninfo)) as blocker:
        blocker.cursor().execute("SELECT FROM lease.lease FOR UPDATE")
        stage.events.place_of("settlement", "start", "may", {"holder": "b"})
        wait_reported(stage, "no_progress")
    wait_healthy(stage)
    assert REJOINED not in stage.coordinator.log_text()


def test_open_transaction__is_reported_without_a_rejoin(small_place):
    small_place.database.query("UPDATE lease.setting SET stall_after = '9 seconds'")
    stage = Stage(small_place)
    other = small_place.events()
    with other.transaction():
        other.place_of("settlement", "start", "may", {"holder": "a"})
        stage.events.place_of("settlement", "start", "may", {"holder": "b"})
        wait_reported(stage, "no_progress")
        assert sum(row["behind"] or 0 for row in small_place.ctl_json("lag")) == 2
    wait_healthy(stage)
    assert REJOINED not in stage.coordinator.log_text()


def test_idle_partitions_and_aborted_transactions__raise_no_alarm(small_place):
    stage = Stage(small_place)
    spare = small_place.coordinator().start()
    # A rebalance and the next reports can take longer than a third of the short limit.
    shared = """SELECT count(*) = 2 AND NOT EXISTS (SELECT FROM lease.waiting_input)
                  FROM lease.attendance WHERE partitions <> '{}'"""
    eventually(lambda: small_place.database.value(shared), 60, "the coordinators have shared the partitions")
    small_place.database.query("UPDATE lease.setting SET stall_after = '18 seconds'")
    with contextlib.suppress(ZeroDivisionError), stage.events.transaction():
        stage.events.place_of("cleanup", "request", "item", {})
        stage.events.producer.abort_transaction(60)
        raise ZeroDivisionError
    for _ in range(30):
        assert problems(small_place) == set()
        pause(1)
    wait_healthy(stage)
    assert REJOINED not in stage.coordinator.log_text() + spare.log_text()
