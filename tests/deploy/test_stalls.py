"""Work that waits for a missing worker, coordinator or topic is reported."""

import contextlib

import psycopg2
from confluent_kafka.admin import NewPartitions

from console import Console
from leasectl import NO, Leasectl
from processes import free_port
from stage import Stage
from waiting import eventually


def problems(place):
    return [(row["problem"], row["subject"]) for row in place.ctl_json("stuck") if row["problem"].startswith("no_")]


def test_ready_items_are_reported_until_a_worker_takes_one(small_place):
    place, stage = small_place, Stage(small_place, survey_interval_ms=100)
    for item in ("first", "second"):
        stage.ask("cleanup", "request", item, {})
    assert problems(place) == []
    place.database.query("UPDATE lease.lease SET ready_at = ready_at - interval '10 minutes'")
    assert problems(place) == [("no_worker", "cleanup")]
    assert "cleanup items are ready, but no worker" in place.ctl("doctor")
    eventually(lambda: (stage.coordinator.metric("lease_items_unclaimed_seconds") or 0) >= 600)

    stage.ask("cleanup", "claim", "w", {"credit_total": 1, "refresh": 1, "ttl_ms": 600000})
    place.database.query("UPDATE lease.demand SET asked_at = asked_at - interval '10 minutes'")
    assert problems(place) == []
    eventually(lambda: stage.coordinator.metric("lease_items_unclaimed_seconds") == 0)


def test_stopped_coordinators_are_reported_until_one_is_back(small_place):
    coordinator = small_place.coordinator().start()
    assert coordinator.stop()
    small_place.database.query("UPDATE lease.heartbeat SET at = at - interval '1 minute'")
    assert problems(small_place) == [("no_coordinator", "coordinators")]
    coordinator.start()
    eventually(lambda: problems(small_place) == [])


def test_a_missing_topic_stops_only_its_kind_and_is_reported_until_it_is_created(small_place):
    place, leasectl = small_place, Leasectl.of(small_place, token_key=small_place.token_key)
    place.database.query(
        "INSERT INTO lease.kind (kind, mode, ttl_ms, ttl_max_ms, summary) VALUES ('sweep', 'pool', 1, 1, '')"
    )
    place.kafka.delete_topics([place.prefix + "delivery.events"])
    stage = Stage(place)
    assert stage.ask("cleanup", "request", "item", {})["outcome"] == "requested"
    missing = [("no_topic", place.prefix + topic) for topic in ("delivery.events", "sweep.events")]
    eventually(lambda: sorted(problems(place)) == missing)
    assert stage.coordinator.is_ready()
    assert [stage.coordinator.metric(f"lease_{name}") for name in ("topics_missing", "partitions_leaderless")] == [2, 0]
    assert "delivery.events" in leasectl("doctor").check(NO).out

    (advice,) = {row["command"] for row in place.ctl_json("stuck") if row["problem"] == "no_topic"}
    place.ctl(*advice.split()[1:])
    for kind in ("delivery", "sweep"):
        assert stage.ask(kind, "request", "item", {})["outcome"] == "requested"
    eventually(lambda: problems(place) == [])


def test_a_silent_worker_still_uses_up_attempts_on_a_healthy_system(small_place):
    small_place.database.query("UPDATE lease.kind SET attempts_max = 2, backoff_base_ms = 1")
    stage = Stage(small_place)
    stage.ask("cleanup", "request", "item", {})
    stage.ask("cleanup", "claim", "w", {"credit_total": 100, "refresh": 1, "ttl_ms": 500, "wait_ms": 60000})
    assert stage.event("dead", "cleanup", "item")["attempt"] == 2


def shown(place, stage):
    """The problems that stuck, doctor and the overview all show."""
    listed = [row["problem"] for row in place.ctl_json("stuck")]
    checks = {row["check"] for row in Leasectl.of(place, token_key=place.token_key)("doctor", "-o", "json").json}
    page = Console(stage.coordinator).ask("/").text
    return [one for one in listed if one in checks and f'class="word problem {one}"' in page]


def test_halted_partitions_are_shown_first_until_the_topic_is_accepted(small_place):
    place, topic = small_place, small_place.prefix + "cleanup.events"
    stage = Stage(place, console=f"127.0.0.1:{free_port()}")
    stage.ask("cleanup", "request", "item", {})
    place.database.query("UPDATE lease.kind SET is_paused = true WHERE kind = 'delivery'")
    admin = place.kafka.admin()
    count = len(admin.list_topics(topic, timeout=30).topics[topic].partitions)
    admin.create_partitions([NewPartitions(topic, count + 1)])[topic].result()
    eventually(lambda: shown(place, stage) == ["halted", "paused"], 120)
    Leasectl.of(place, token_key=place.token_key)("doctor").check(NO)
    first = place.ctl_json("stuck")[0]
    assert first["subject"] == topic and "partition" in place.ctl(*first["command"].split()[1:]).lower()
    place.ctl("accept", topic, "--actor", "ann", "--reason", "grown")
    eventually(lambda: shown(place, stage) == ["paused"], 120)


def test_failed_checks_late_renewals_stale_holders_and_a_failed_poll_are_shown(small_place):
    place = small_place
    stage = Stage(place, console=f"127.0.0.1:{free_port()}", survey_interval_ms=100)
    grant = stage.as_holder(stage.grant(stage.ask("settlement", "start", "r", {"holder": "a"})["fence"]))
    stage.ask("settlement", "release", "r", grant)
    live = stage.as_holder(
        stage.grant(stage.ask("settlement", "start", "r", {"holder": "b", "ttl_ms": 600000})["fence"])
    )
    assert shown(place, stage) == []
    for _ in range(5):
        assert stage.ask("settlement", "finish", "r", grant)["outcome"] == "stale"
    place.database.query("ALTER VIEW lease.watched_state RENAME TO hidden_state")
    eventually(lambda: shown(place, stage) == ["many_stale", "metrics_poll"])

    with contextlib.closing(psycopg2.connect(place.database.conninfo)) as blocker:
        blocker.cursor().execute("SELECT FROM lease.lease FOR UPDATE; SELECT pg_advisory_xact_lock(1279611205, 1)")
        stage.events.place_of("settlement", "renew", "r", live, topic="lease.renewals")
        eventually(lambda: "late_commands" in shown(place, stage), 60)
    stage.results.close()  # which would hang once its topic is gone
    place.kafka.delete_topics([place.prefix + "lease.results"])
    stage.events.place_of("settlement", "finish", "r", live)
    eventually(lambda: "not_ready" in shown(place, stage), 120)
    assert not stage.coordinator.is_ready()
