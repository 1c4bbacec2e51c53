"""What a guard costs an application while no run is live: a much-used reference, adding it, and its own database."""

import pathlib
import statistics
import threading
import time

from waiting import eventually

REFERRERS = 20_000
REFERENCES = f"""
  CREATE TABLE public.tariff (id int PRIMARY KEY, price int);
  CREATE TABLE public.deal (id int PRIMARY KEY, tariff_id int REFERENCES public.tariff, rate int);
  INSERT INTO public.tariff VALUES (1, 0), (2, 0);
  INSERT INTO public.deal SELECT n, least(n, 2), 1 FROM generate_series(1, {REFERRERS} + 1) n;
  CREATE INDEX ON public.deal (tariff_id);
  ANALYZE public.deal;
  SELECT lease.add_guard('public.deal', 'deal', '{{rate}}', NULL, '{{public.tariff}}');
"""


def ms_of(cursor, sql, parameters=None):
    begun = time.perf_counter()
    cursor.execute(sql, parameters)
    return (time.perf_counter() - begun) * 1000


def reference_ms(database, rounds):
    """Medians of an edit of the reference with one referrer, and of the one with many."""
    database.query(REFERENCES)
    cursor = database.connect().cursor()
    edit = "UPDATE public.tariff SET price = price + 1 WHERE id = %s"
    pairs = [[ms_of(cursor, edit, (tariff,)) for tariff in (1, 2)] for _ in range(rounds * 10)]
    cursor.connection.close()
    return [statistics.median(values) for values in zip(*pairs, strict=True)]


def blocked_ms(database, rows):
    """The longest that one of a stream of edits takes while the guard is added, and how long adding takes."""
    database.query(
        "CREATE TABLE public.busy (id bigint PRIMARY KEY, rate int);"
        f"INSERT INTO public.busy SELECT n, 0 FROM generate_series(1, {rows}) n; ANALYZE public.busy"
    )
    cursor, waits, is_over = database.connect().cursor(), [], threading.Event()

    def edit():
        while not is_over.wait(0.005):
            waits.append(ms_of(cursor, "UPDATE public.busy SET rate = rate + 1 WHERE id = 1"))

    editor = threading.Thread(target=edit)
    editor.start()
    eventually(lambda: waits, 60, "the edits have begun")
    adder = database.connect().cursor()
    took = ms_of(adder, "SELECT lease.add_guard('public.busy', 'busy', '{rate}')")
    is_over.set()
    editor.join()
    for one in (cursor, adder):
        one.connection.close()
    return max(waits), took


def single_edit_ms(databases, rounds):
    """Medians of an edit with its commit, in each database in turn."""
    cursors = [database.connect().cursor() for database in databases]
    for cursor in cursors:
        cursor.execute(
            "CREATE TABLE public.plain (id int PRIMARY KEY, rate int);"
            "INSERT INTO public.plain SELECT generate_series(1, 1000), 0;"
            "SELECT lease.add_guard('public.plain', 'plain', '{rate}')"
        )
    edit = "UPDATE public.plain SET rate = rate + 1 WHERE id = %s"
    turns = [[ms_of(cursor, edit, (turn % 1000 + 1,)) for cursor in cursors] for turn in range(rounds * 50)]
    for cursor in cursors:
        cursor.connection.close()
    return [statistics.median(values) for values in zip(*turns, strict=True)]


def guard_changes(bench):
    place = bench.place()
    rare, popular = reference_ms(place.database, bench.sizes.guard_rounds)
    application = bench.postgres.create_database("lease_app")
    application.query(pathlib.Path(bench.build, "sql/guard.sql").read_text(encoding="utf-8"))
    built_in, standalone = single_edit_ms([place.database, application], bench.sizes.guard_rounds)
    application.drop()
    blocked, took = blocked_ms(place.database, bench.sizes.many)
    place.close()
    yield (
        "popular_reference_vs_rare",
        popular / rare,
        f"{popular:.2f} ms with {REFERRERS:,} referrers against {rare:.2f} with one",
    )
    yield "add_guard_blocks_ms", blocked, f"of {took / 1000:.1f} s for {bench.sizes.many:,} rows"
    yield "standalone_vs_built_in", standalone / built_in, f"{standalone:.3f} ms against {built_in:.3f}"
