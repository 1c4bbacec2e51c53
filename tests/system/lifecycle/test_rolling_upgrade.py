"""Two coordinators are upgraded in turn, across a schema change, while leases are renewed and items requested."""

import concurrent.futures
import itertools
import threading

from leasectl import Leasectl
from stage import Stage
from waiting import eventually


def test_rolling_upgrade__lets_no_lease_expire(small_place, build):
    place, database, folder = small_place, small_place.database, f"{build}/tests/system/lifecycle"
    stage = Stage(place)
    first, second = stage.coordinator, place.coordinator().start()
    grants = [stage.grant(stage.ask("settlement", "start", f"s{i}", {"holder": "h"})["fence"]) for i in range(10)]
    is_over = threading.Event()

    def load():
        for turn in itertools.count(1):
            for grant in grants:
                stage.events.send("settlement", "renew", grant["lease"], stage.as_holder(grant))
            stage.events.send("delivery", "request", f"d{turn}", {})
            database.query("SELECT lease.enqueue('delivery', %s)", (f"e{turn}",))
            if is_over.wait(0.02):
                stage.events.flush()
                return turn

    def all_are_renewed_and_published():
        now = database.value("SELECT max(number) FROM lease.timeline")
        query = """SELECT count(DISTINCT subject) FROM lease.timeline, lease.relay_status
                    WHERE event = 'renewed' AND number BETWEEN %s + 1 AND published"""
        eventually(lambda: database.value(query, (now,)) == len(grants), 60, "each lease is renewed", every=0.1)
        first.child.must_run()
        second.child.must_run()

    with concurrent.futures.ThreadPoolExecutor() as pool:
        loading = pool.submit(load)
        try:
            eventually(
                lambda: database.value("SELECT count(DISTINCT owner) FROM lease.partitions") == 2, 60, "both work"
            )
            all_are_renewed_and_published()
            assert "__next.sql" in place.ctl("migrate", "--sql-dir", f"{folder}/next/sql")
            all_are_renewed_and_published()
            # The previous version can still be restarted, too.
            for coordinator, program in (
                (first, f"{folder}/next-coordinator"),
                (second, None),
                (second, f"{folder}/next-coordinator"),
            ):
                assert coordinator.stop()
                coordinator.child.argv[-1] = program or coordinator.child.argv[-1]
                coordinator.start()
                all_are_renewed_and_published()
        finally:
            is_over.set()
    turns = loading.result()
    eventually(lambda: database.value("SELECT count(*) FROM lease.enqueued") == 0, 60, "all requests are decided")
    place.wait_idle()
    counts = dict(database.query("SELECT event, count(*) FROM lease.timeline GROUP BY 1"))
    assert counts == {"granted": len(grants), "renewed": turns * len(grants), "requested": 2 * turns}
    assert database.value("SELECT count(renewals) FROM lease.lease") == len(grants)


def test_rolling_upgrade__is_atomic_while_coordinators_are_disconnected(small_place, build):
    stage = Stage(small_place)
    stage.ask("settlement", "start", "s", {"holder": "h"})
    assert stage.coordinator.stop()
    version = "SELECT schema_version FROM lease.settings"
    before = small_place.database.value(version)
    words = ("migrate", "--sql-dir", f"{build}/tests/system/lifecycle/next/sql")
    assert Leasectl.of(small_place)(*words, LEASE_CRASH="migrate.mid:2:kill").code == -9
    assert small_place.database.value(version) == before
