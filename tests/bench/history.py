"""What past items cost: stored bytes, what stays after a purge, and speed while an old snapshot keeps dead rows."""

import contextlib
import pathlib
import time

from compaction import compacted_state
from fileserver import GATE
from pool import CREDIT, LIMIT_S, Process, our_words, request
from waiting import eventually

STORED = """SELECT sum(pg_total_relation_size(oid))::bigint FROM pg_class
             WHERE relnamespace = 'lease'::regnamespace AND relkind = 'r'"""
ADMIT = """SELECT count(lease_gate.admit('file/' || lease, fence, claim_id, 'delete'))
             FROM lease.lease WHERE state = 'finished'"""
KEPT = """SELECT sum(size) FROM (SELECT pg_column_size(t) AS size FROM lease.resource t
          UNION ALL SELECT pg_column_size(t) FROM lease_gate.resource t
          UNION ALL SELECT pg_column_size(t) FROM lease_gate.effect t) q"""


@contextlib.contextmanager
def pool(bench):
    """A coordinator and a worker. Gives the place, and a function that has so many more cleanup items finished."""
    with contextlib.closing(bench.place()) as place:
        place.coordinator().start()
        worker = Process(our_words(bench, place, CREDIT, "cleanup"))
        worker.go()

        def finish(count):
            total = worker.finished + count
            request(place, count, f"item{total}", "cleanup")
            eventually(lambda: worker.finished >= total, LIMIT_S, "the items are finished", every=0.05)

        try:
            yield place, finish
        finally:
            worker.end()


def database_cpu(place, work):
    """Seconds that the coordinator's sessions use meanwhile. The server must be on this machine."""
    pids = place.database.query(
        "SELECT pid FROM pg_stat_activity WHERE datname = current_database() AND application_name ~ '^lease-'"
    )

    def used():
        return sum(int(pathlib.Path(f"/proc/{pid}/schedstat").read_text().split()[0]) for (pid,) in pids) / 1e9

    before = used()
    work()
    return used() - before


def costs(bench, has_snapshot):
    """CPU microseconds per item after all the others, idle CPU in percent, and stored bytes per item."""
    part = bench.sizes.items // 10
    with pool(bench) as (place, finish), contextlib.closing(place.database.connect()) as reader:
        empty = place.database.value(STORED)
        if has_snapshot:
            reader.cursor().execute("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1")
        for _ in range(10):
            finish(part)
            place.database.query("VACUUM ANALYZE lease.lease, lease.resource")  # as autovacuum does over a longer time
        stored = (place.database.value(STORED) - empty) / bench.sizes.items
        return (
            database_cpu(place, lambda: finish(part)) / part * 1e6,
            database_cpu(place, lambda: time.sleep(5)) * 20,
            stored,
        )


def retained_bytes(place):
    database = place.database
    database.query(ADMIT)
    database.query("UPDATE lease.kind SET keep_final = '0'; UPDATE lease.setting SET fence_keep = '0'")
    left = "SELECT (SELECT count(*) FROM lease.lease) + (SELECT count(*) FROM lease.purged_name)"
    eventually(
        lambda: not database.value("SELECT lease.housekeep()") and not database.value(left), LIMIT_S, "all is purged"
    )
    database.query("UPDATE lease.kind SET keep_final = DEFAULT; UPDATE lease.setting SET fence_keep = DEFAULT")
    database.query("SELECT lease_gate.expire(fence_floor, live_fences, now(), 1000000) FROM lease.fence_floor")
    place.wait_idle()
    return database.value(KEPT) + sum(len(key) + len(record.raw) for key, record in compacted_state(place).items())


def history(bench):
    (usual, usual_idle, stored), (old, old_idle, _) = costs(bench, False), costs(bench, True)
    yield (
        "old_snapshot_vs_none",
        old / usual,
        f"{old:.0f} against {usual:.0f} µs; idle {old_idle:.1f} against {usual_idle:.1f} %",
    )
    yield "stored_bytes_per_item", stored, f"{bench.sizes.items:,} items"
    kept, few = [], bench.sizes.items // 100
    with pool(bench) as (place, finish):
        place.database.query(GATE.read_text(encoding="utf-8"))
        for count in (few, 9 * few):
            finish(count)
            kept.append(retained_bytes(place))
    yield (
        "retained_10x_vs_1x",
        kept[1] / kept[0],
        f"{kept[1]:,} bytes after {10 * few:,} items, {kept[0]:,} after {few:,}",
    )
