# ctest: LABEL hosting TIMEOUT 600 TAKES 30
"""Work that waits for a missing worker, coordinator or topic is reported."""

from leasectl import NO, Leasectl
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
