"""The outbox from a commit to the workers, when it is empty and when a million rows wait in it."""

import contextlib
import itertools
import os
import random
import statistics
import time

from mysql import MYSQL, MysqlServer
from outboxes import App
from pool import LIBRARIES, LIMIT_S, PROCESSES, Process, our_words, peak_rss_mb, peer_seconds
from rounds import in_turn, ratio_of
from waiting import eventually

BUNDLED, SINGLE = "delivery", "cleanup"
FINISHED = f"SELECT coalesce(sum(items), 0) FROM lease.lease WHERE state = 'finished' AND kind = '{BUNDLED}'"


def insert(app, kind, prefix, count, due_at):
    """Returns the session, which has not committed."""
    places = range(len(str(count - 1)))
    number = " + ".join(f"d{at}.n * {10**at}" for at in places)
    digits = ", ".join(f"digit d{at}" for at in places)
    session = app.session()
    session.query(
        f"INSERT INTO {app.table} (kind, name, due_at)"
        f" SELECT '{kind}', concat('{prefix}-', {number}), '{due_at}' FROM {digits} WHERE {number} < {count}"
    )
    return session


def items_s(place, app, name, items):
    goal, session = place.database.value(FINISHED) + items, insert(app, BUNDLED, name, items, "2020-01-01")
    session.commit()
    begun = time.monotonic()
    eventually(lambda: place.database.value(FINISHED) == goal, LIMIT_S, "the last item is finished", every=0.05)
    seconds = time.monotonic() - begun
    left = f"SELECT 1 FROM {app.table} WHERE kind = '{BUNDLED}' AND name LIKE %s LIMIT 1"
    eventually(lambda: not app.query(left, f"{name}-%"), LIMIT_S, "its row is gone", every=1)
    return seconds


def latency_ms(app, worker, name, rounds):
    session, late = app.session(), []
    for key in (f"{name}-{number}" for number in range(rounds)):
        time.sleep(random.random() / 10)  # at any point between two looks of the forwarder
        session.enqueue(SINGLE, key).commit()
        committed = time.time()
        begun = eventually(lambda key=key: worker.begun.get(key), 60, f"{key} is begun", every=0.02)
        late.append(begun / 1000 - committed * 1000)
    return statistics.median(late)


def measure(bench, database, is_mysql):
    """Yields the waiting rows, the items a second, the latency, and the forwarder's peak memory."""
    sizes, names, app = bench.sizes, (f"item{number}" for number in itertools.count()), App(database, is_mysql)
    items = sizes.items
    with contextlib.closing(bench.place()) as place, app.ending:
        app.ending.callback(database.drop)
        place.database.query(f"UPDATE lease.kind SET bundle_max = 1000 WHERE kind = '{BUNDLED}'")
        place.coordinator().start()
        place.ctl("outbox", "install", "--app-database", app.url)
        app.query("CREATE TABLE digit (n int)")
        app.query("INSERT INTO digit VALUES " + ", ".join(f"({n})" for n in range(10)))
        forwarder = app.forwarder(place)
        timed = Process(our_words(bench, place, 1, SINGLE))
        for worker in (timed, Process([*our_words(bench, place, 16, BUNDLED), "batch"])):
            app.ending.callback(worker.end)
            worker.go()
        for _ in range(1 if is_mysql else 3):  # the broker's JVM compiles for that long; it stays warm for MySQL
            items_s(place, app, next(names), items)
        for waiting in (0, sizes.many):
            for kind in (BUNDLED, SINGLE) if waiting else ():
                insert(app, kind, "waiting", waiting // 2, "2999-01-01").commit()
            seconds = statistics.median(items_s(place, app, next(names), items) for _ in range(sizes.rounds))
            ms = latency_ms(app, timed, next(names), sizes.pings // 4)
            yield waiting, items / seconds, ms, peak_rss_mb(forwarder.process.pid)


def outbox(bench):
    """The peer runs first, because it reaches only half of its rate right after one of our rounds.

    It runs on PostgreSQL, so MySQL is compared with our own rate there.
    """
    items, cases = bench.sizes.items, {}
    peer, _, install, left = LIBRARIES[0]
    theirs = items / min(sum(peer_seconds(bench, install(), left, count, items)) for count in PROCESSES)
    mysql = MysqlServer(os.path.join(bench.folder, "outbox"), MYSQL)
    try:
        mysql.start()
        for label, server in (("PostgreSQL", bench.postgres), ("MySQL", mysql)):
            for waiting, rate, ms, mb in measure(bench, server.create_database(), server is mysql):
                cases[case := f"{label} with {waiting:,} waiting"] = rate, ms
                bench.tell(f"  {case}: {rate:,.0f}/s, {ms:.0f} ms, forwarder {mb:.0f} MB")
    finally:
        mysql.kill()
    ours = min(rate for case, (rate, _) in cases.items() if case.startswith("PostgreSQL"))
    rates = "; ".join(f"{case}: {rate:,.0f}/s" for case, (rate, _) in cases.items())
    yield "outbox_vs_peer", ours / theirs, f"{rates}; {peer}: {theirs:,.0f}/s"
    on_mysql = min(rate for case, (rate, _) in cases.items() if case.startswith("MySQL"))
    yield "outbox_mysql_vs_postgres", on_mysql / ours, f"{on_mysql:,.0f}/s against {ours:,.0f}/s"
    times = "; ".join(f"{case}: {ms:.0f}" for case, (_, ms) in cases.items())
    yield "outbox_latency_p50_ms", max(ms for _, ms in cases.values()), times


def outbox_against_the_last(bench):
    """The released programs and these take turns, each time in new databases with an empty outbox."""
    sides = {"new": bench, "old": bench.released()}
    rates = {side: [] for side in sides}
    for side in (side for number in range(bench.sizes.rounds) for side in in_turn(sides, number)):
        with contextlib.closing(measure(sides[side], bench.postgres.create_database(), False)) as figures:
            rates[side].append(next(figures)[1])
    ratio, spread = ratio_of(rates["new"], rates["old"])
    new, old = map(statistics.median, rates.values())
    yield "outbox_vs_released", ratio, f"{spread}: {new:,.0f}/s against {old:,.0f}/s"
