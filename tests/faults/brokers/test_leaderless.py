"""A partition whose only replica is down shows in every health check and costs no item an attempt."""

import pytest
from confluent_kafka.admin import NewTopic

import audit
import release
from fileserver import FileServer
from leasectl import NO, TOPICS, YES, Leasectl
from stage import Stage
from waiting import eventually
from workers import LeaseWorker

pytestmark = pytest.mark.long


@pytest.mark.parametrize("topic", ["lease.results", "lease.renewals"])
def test_a_leaderless_partition_is_reported_and_burns_no_attempt(bare_wide_place, cluster, folder, topic):
    place, database = bare_wide_place, bare_wide_place.database
    cluster.create_topics(
        [NewTopic(place.prefix + name, 1, replica_assignment=[[3] if name == topic else [1, 2]]) for name in TOPICS]
    )
    database.query("UPDATE lease.kind SET attempts_max = 1")
    files = FileServer(database, folder / "files").load()
    files.open_account("account")
    stage = Stage(place, session_timeout_ms=10000)
    for number in range(4):
        files.add(f"f{number}", "account", 10)
        stage.ask("cleanup", "request", f"f{number}", {})
    place.wait_idle()

    cluster.node(3).kill()
    eventually(lambda: cluster.leaders(place.prefix)[place.prefix + topic, 0] < 0, 60, "the leader is gone")
    # A worker that cannot renew, or never hears that it has, lets its grants expire.
    stage.events.place_of("cleanup", "claim", "w", {"credit_total": 4, "refresh": 1, "ttl_ms": 8000})
    expiries = "SELECT event, attempt, reason FROM lease.timeline WHERE event IN ('lapsed', 'dead')"
    assert eventually(lambda: database.query(expiries), 60, "the grants expire") == [("lapsed", 0, "outage")] * 4

    name = f"{place.prefix}{topic}[0]"
    leasectl = Leasectl.of(place, token_key=place.token_key)
    eventually(lambda: f"no leader for {name}" in stage.coordinator.get("/readyz")[1])
    assert not stage.coordinator.is_ready()
    assert stage.coordinator.metric("lease_partitions_leaderless") == 1
    assert ("no_leader", name) in [(row["problem"], row["subject"]) for row in place.ctl_json("stuck")]
    assert f"no leader for {name}" in leasectl("doctor").check(NO).out

    worker = LeaseWorker(release.view_of(place, release.LATEST), "released", "cleanup", files=files).start()
    cluster.heal()
    states = "SELECT state, attempt FROM lease.leases"
    eventually(lambda: database.query(states) == [("finished", 1)] * 4, 120, "the items are finished")
    assert worker.stop() and not files.on_disk()
    stage.coordinator.wait_ready()
    place.wait_idle()
    eventually(lambda: place.ctl_json("stuck") == [])
    leasectl("doctor").check(YES)
    found = audit.run([], place.environment())
    assert found.code == 0, found
