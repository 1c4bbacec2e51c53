"""Rebuilding lease.state after its loss: time, the coordinator's memory, and what commands wait meanwhile."""

import contextlib
import time

import kafka_loss
from pool import peak_rss_mb
from stage import Stage

FINISHED = """INSERT INTO lease.lease (kind, lease, state, holder, claim_id, fence, since, attempt, ended_at)
              SELECT 'cleanup', 'files/' || md5(n::text), 'finished', 'w', gen_random_uuid(), nextval('lease.fence'),
                     now(), 1, now()
                FROM generate_series(1, %s) n"""


def rebuild_once(bench, count):
    """Seconds, peak megabytes, and the milliseconds that each start took meanwhile."""
    with contextlib.closing(bench.place()) as place:
        stage = Stage(place, session_timeout_ms=None)
        stage.state.close()
        stage.ask("settlement", "start", "first", {"holder": "h"})
        place.wait_idle()
        place.database.query(FINISHED, [count])
        place.database.query("VACUUM ANALYZE lease.lease")
        before = kafka_loss.wait_rebuilt(place)
        assert stage.coordinator.stop()
        kafka_loss.delete_topics(place, ["lease.state"])
        place.ctl("topics", "apply")
        stage.coordinator.start()
        waits = []
        while not waits or (latest := kafka_loss.latest_rebuild(place))[0] == before or not latest[3]:
            began = time.monotonic()
            stage.ask("settlement", "start", f"run-{len(waits)}", {"holder": "h", "ttl_ms": 3600000})
            waits.append((time.monotonic() - began) * 1000)
            time.sleep(0.1)
        assert latest[2] >= count
        took = "SELECT extract(epoch FROM completed_at - begun_at)::float FROM lease.state_rebuilds WHERE rebuild = %s"
        return place.database.value(took, [latest[0]]), peak_rss_mb(stage.coordinator.child.pid), sorted(waits)


def rebuild(bench):
    count = bench.sizes.many
    (small_s, small_mb, _), (large_s, large_mb, waits) = rebuild_once(bench, count // 10), rebuild_once(bench, count)
    yield "rebuild_rss_10x_vs_1x", large_mb / small_mb, f"{large_mb:.0f} MB against {small_mb:.0f} MB"
    yield (
        "rebuild_10x_vs_1x",
        large_s / small_s,
        f"{large_s:.1f} s against {small_s:.1f} s; a start takes {waits[len(waits) // 2]:.0f} ms meanwhile, "
        f"at most {waits[-1]:.0f}",
    )
