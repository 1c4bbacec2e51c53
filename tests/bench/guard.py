"""What the guard costs, and what it leaves open: edits and starts over guarded tables, beside the same tables without a guard.

    ./dev bench guard [--json FILE]

Edits are measured both as an application makes them, a statement a row, timed by the client, and as a batch does, one statement over many rows, timed inside
the server, as starts are. All in turn, and rolled back, so that each round meets the same tables.
"""
import math
import random
import statistics
import threading
import time

import psycopg2
from confluent_kafka import Consumer, Producer, TopicPartition

from guard_changes import guard_changes
from waiting import eventually

# Many edits, and one command by the lease's holder, as the server sees them: microseconds. bench_free is bench_guarded without the guard. `p_table` is for a start
# that is to cover more of that table, `p_count` for the begin behind it.
FUNCTIONS = """
  CREATE FUNCTION public.bench_edits(p_table text, p_from bigint, p_count int) RETURNS double precision LANGUAGE plpgsql AS $$
    DECLARE t timestamptz := clock_timestamp(); BEGIN
      IF p_table = 'guarded' THEN UPDATE public.bench_guarded SET rate = rate + 1 WHERE id BETWEEN p_from AND p_from + p_count - 1;
      ELSE UPDATE public.bench_free SET rate = rate + 1 WHERE id BETWEEN p_from AND p_from + p_count - 1; END IF;
      RETURN extract(epoch FROM clock_timestamp() - t) * 1000000; END $$;
  CREATE FUNCTION public.bench_command(p_command text, p_lease text, p_resources text[] DEFAULT '{}', p_ttl_ms bigint DEFAULT NULL, p_table text DEFAULT NULL,
      p_count bigint DEFAULT NULL) RETURNS double precision LANGUAGE plpgsql AS $$
    DECLARE t timestamptz; l record; v_outcome text; v_commands text; BEGIN
      SELECT holder, fence, claim_id INTO l FROM lease.leases WHERE kind = 'settlement' AND lease = p_lease;
      v_commands := jsonb_build_array(jsonb_build_object('kind', 'settlement', 'command', p_command, 'subject', p_lease, 'source', '/bench/guard',
        'message_id', gen_random_uuid(), 'digest', '0123456789abcdef', 'holder', coalesce(l.holder, 'bench'), 'fence', l.fence, 'claim_id', l.claim_id,
        'token_fits', true, 'ttl_ms', p_ttl_ms, 'count', p_count, 'more', p_table IS NOT NULL, 'resources', p_resources, 'tables', array_remove(ARRAY[p_table], NULL)));
      t := clock_timestamp();
      SELECT a.outcome INTO v_outcome FROM lease.apply(v_commands::json) a;
      IF v_outcome NOT IN ('granted', 'covered', 'finished') THEN RAISE EXCEPTION 'the % of % was answered %', p_command, p_lease, v_outcome; END IF;
      RETURN extract(epoch FROM clock_timestamp() - t) * 1000000; END $$;
  CREATE FUNCTION public.bench_update(p_ids bigint[]) RETURNS double precision LANGUAGE plpgsql AS $$
    DECLARE t timestamptz := clock_timestamp(); BEGIN
      UPDATE public.bench_free SET fence = 1 WHERE id = ANY (p_ids);
      RETURN extract(epoch FROM clock_timestamp() - t) * 1000000; END $$;
"""
TABLES = """
  CREATE TABLE public.bench_free (id bigint PRIMARY KEY, rate bigint NOT NULL, payee text NOT NULL, note text, fence bigint) WITH (fillfactor = 70);
  CREATE TABLE public.bench_guarded (id bigint PRIMARY KEY, rate bigint NOT NULL, payee text NOT NULL, note text) WITH (fillfactor = 70);
  INSERT INTO public.bench_free SELECT i, 70, 'payee ' || i, 'a note' FROM generate_series(1, {rows}) i;
  INSERT INTO public.bench_guarded SELECT i, 70, 'payee ' || i, 'a note' FROM generate_series(1, {rows}) i;
  CREATE TABLE public.bench_single AS SELECT 1 AS id, 70 AS rate;
  ALTER TABLE public.bench_single ADD PRIMARY KEY (id);
  SELECT lease.add_guard('public.bench_single', 'bench-single', ARRAY['rate']);
  SELECT lease.add_guard('public.bench_guarded', 'bench-contract', ARRAY['rate', 'payee']);
"""
EDITS = 1000            # in one statement
SINGLE_EDITS = 200      # in one round
STARTS = 30             # rounds of starts: in the first ones, pages have room that they never have again
START_ROWS = 10_000
LAPSES = 25
LAPSE_TTL_MS = 2000     # of the documents' lab
LAPSE_STEP_MS = 50
COVER = 2000            # rows that one message covers: what others wait for
RENEW_EVERY_S = 0.02
BARE_EVERY_S = 0.02
WARM_ANSWERS = 500      # in its first seconds a new broker is slow by itself


def guarded_place(bench, rows):
    place = bench.place()
    place.database.query(TABLES.format(rows=rows))
    place.database.query(FUNCTIONS)
    tidy(place)
    return place


def tidy(place):
    for table in ("public.bench_free", "public.bench_guarded", "lease.side_row"):
        place.database.query(f"VACUUM ANALYZE {table}")


def names(ids):
    return [f"bench-contract/{number}" for number in ids]


class Rounds:
    """Calls of the functions above, each in a transaction that is rolled back."""

    def __init__(self, place):
        self.connection = place.database.connect()
        self.connection.autocommit = False

    def us(self, call, *arguments):
        with self.connection.cursor() as cursor:
            cursor.execute(f"SELECT public.{call}", arguments)
            took = cursor.fetchone()[0]
        self.connection.rollback()
        return took

    def us_of_single_edits(self, table, first, count):
        """As an application makes them: a prepared statement, a row each."""
        with self.connection.cursor() as cursor:
            cursor.execute(f"PREPARE edit (bigint) AS UPDATE public.{table} SET rate = rate + 1 WHERE id = $1")
            begun = time.perf_counter()
            for number in range(first, first + count):
                cursor.execute("EXECUTE edit (%s)", (number,))
            took = time.perf_counter() - begun
            cursor.execute("DEALLOCATE edit")
        self.connection.rollback()
        return took * 1e6

    def close(self):
        self.connection.close()


def cost_of(place, rows, rounds):
    """Medians in microseconds: an edit alone and one of many, each without and with the guard; an UPDATE and a start over the same rows."""
    run = Rounds(place)
    count, start_rows = min(EDITS, rows), min(START_ROWS, rows)
    free, guarded, update, start, alone, alone_guarded = [], [], [], [], [], []
    for number in range(rounds):
        first = random.randint(1, rows - count + 1)
        alone.append(run.us_of_single_edits("bench_free", first, SINGLE_EDITS) / SINGLE_EDITS)
        alone_guarded.append(run.us_of_single_edits("bench_guarded", first, SINGLE_EDITS) / SINGLE_EDITS)
        free.append(run.us("bench_edits('free', %s, %s)", first, count) / count)
        guarded.append(run.us("bench_edits('guarded', %s, %s)", first, count) / count)
    for number in range(min(STARTS, rounds)):
        first = random.randint(1, rows - start_rows + 1)
        ids = list(range(first, first + start_rows))
        update.append(run.us("bench_update(%s::bigint[])", ids))
        start.append(run.us("bench_command('start', %s, %s::text[], 3600000)", f"cost-{number}", names(ids)))
    run.close()
    return [statistics.median(values) for values in (alone, alone_guarded, free, guarded, update, start)]


def table_start_us(place, rounds):
    """Medians of a start over a whole table as one resource: the large table, and one with a single row."""
    run = Rounds(place)
    pairs = [[run.us("bench_command('start', 'table', %s::text[], 3600000)", [f"{kind}/*"]) for kind in ("bench-contract", "bench-single")]
             for _ in range(rounds)]
    run.close()
    return [statistics.median(values) for values in zip(*pairs)]


def dead_stamp_us(place, rounds):
    """What the stamp of a run that has finished adds to an edit: rows with it and rows without, many in one statement each."""
    cursor = place.database.connect().cursor()
    cursor.execute("SELECT public.bench_command('start', 'dead', %s::text[], 3600000)", (names(range(1, EDITS + 1)),))
    cursor.execute("SELECT public.bench_command('finish', 'dead')")
    cursor.connection.close()
    place.database.query("VACUUM ANALYZE public.bench_guarded")
    run = Rounds(place)
    added = [(run.us("bench_edits('guarded', %s, %s)", 1, EDITS) - run.us("bench_edits('guarded', %s, %s)", EDITS + 1, EDITS)) / EDITS
             for _ in range(rounds)]
    run.close()
    return statistics.median(added)


def lapse_to_edit_ms(place):
    """From the expiry of a run that was killed to the moment of the first edit that is let through; nobody but PostgreSQL runs."""
    late = []
    connection = place.database.connect()
    cursor = connection.cursor()
    for number in range(1, LAPSES + 1):
        # One after the other, so that each is watched when its time comes.
        cursor.execute("SELECT public.bench_command('start', %s, %s::text[], %s)", (f"lapse-{number}", names([number]), LAPSE_TTL_MS + number * LAPSE_STEP_MS))
    for number in range(1, LAPSES + 1):
        cursor.execute("SELECT lease_until FROM lease.leases WHERE lease = %s", (f"lapse-{number}",))
        until = cursor.fetchone()[0]
        late.append((first_edit(cursor, number) - until).total_seconds() * 1000)
    connection.close()
    assert min(late) >= 0, "an edit was let through under a live lease"
    return statistics.median(late)


def first_edit(cursor, number):
    """Edits until it is let through; the moment, by the database's clock. (RETURNING would tell of one before the guard has looked.)"""
    def moment():
        try:
            cursor.execute("UPDATE public.bench_guarded SET rate = rate + 1 WHERE id = %s", (number,))
        except psycopg2.Error as error:
            if error.pgcode != "LE010":
                raise
            return None
        cursor.execute("SELECT clock_timestamp()")
        return cursor.fetchone()[0]

    return eventually(moment, 2 * (LAPSE_TTL_MS + LAPSES * LAPSE_STEP_MS) / 1000, f"row {number} may be edited", every=0.001)


class Others:
    """Renewals of another lease, and starts that want it too, all the time: the longest that one waits for its answer."""

    def __init__(self, place):
        self.events, self.results = place.events(), place.reader("lease.results")
        self.grants = place.reader("lease.grants")
        self.sent, self.longest_ms, self.answered = {}, 0.0, 0
        self.counts_from = math.inf      # what is sent before does not count
        self.is_over = threading.Event()
        self.threads = [threading.Thread(target=work, daemon=True) for work in (self._send, self._read)]

    def begin(self):
        self.events.send("settlement", "start", "other", {"holder": "b", "ttl_ms": 600000})
        grant = self.grants.wait_for(lambda record: record.value["lease"] == "other", 20).value
        self.grant = {key: grant[key] for key in ("holder", "fence", "claim_id", "token")}
        for thread in self.threads:
            thread.start()

    def _send(self):
        while not self.is_over.wait(RENEW_EVERY_S):
            for word, data in (("renew", self.grant), ("start", {"holder": "c", "ttl_ms": 1000})):
                moment = time.time()
                self.sent[self.events.send("settlement", word, "other", data)] = moment

    def _read(self):
        seen = 0
        while not self.is_over.is_set() or self.answered < len(self.sent):
            self.results.poll(0.05)
            for record in self.results.records[seen:]:
                if record.outcome in ("renewed", "held"):
                    self.answered += 1
                    sent = self.sent[record.value["command"]["id"]]
                    if sent >= self.counts_from:
                        self.longest_ms = max(self.longest_ms, (record.arrived - sent) * 1000)
            seen = len(self.results.records)

    def end(self):
        self.is_over.set()
        for thread in self.threads:
            thread.join(60)
        assert not any(thread.is_alive() for thread in self.threads), "others were not answered"


class Bare:
    """What a commit and a hop take meanwhile that have nothing to do with leases: what everybody waits for is the machine's."""

    def __init__(self, place):
        self.is_over = threading.Event()
        self.longest_ms = {"commit": 0.0, "hop": 0.0}
        place.make_topics(["bench.bare"], 1)
        self.topic = place.prefix + "bench.bare"
        self.producer = Producer({"bootstrap.servers": place.kafka.brokers, "log_level": 3})
        self.consumer = Consumer({"bootstrap.servers": place.kafka.brokers, "group.id": "bare", "enable.auto.commit": False, "log_level": 3})
        self.consumer.assign([TopicPartition(self.topic, 0, 0)])
        place.database.query("CREATE TABLE public.bench_bare AS SELECT 0 AS turn")
        self.connection = place.database.connect()
        self.connection.autocommit = True
        self._hop()      # connects
        self.threads = [threading.Thread(target=self._repeat, args=(what, turn), daemon=True) for what, turn in (("commit", self._commit), ("hop", self._hop))]
        for thread in self.threads:
            thread.start()

    def _repeat(self, what, turn):
        while not self.is_over.wait(BARE_EVERY_S):
            begun = time.monotonic()
            turn()
            self.longest_ms[what] = max(self.longest_ms[what], (time.monotonic() - begun) * 1000)

    def _commit(self):
        with self.connection.cursor() as cursor:
            cursor.execute("UPDATE public.bench_bare SET turn = turn + 1")

    def _hop(self):
        self.producer.produce(self.topic, b"bare")
        self.producer.poll(0)
        assert self.consumer.poll(60) is not None, "a bare record did not arrive in a minute"

    def end(self):
        self.is_over.set()
        for thread in self.threads:
            thread.join(90)
        self.connection.close()
        self.consumer.close()
        return f"a bare commit took {self.longest_ms['commit']:.0f} ms at most meanwhile, a bare hop {self.longest_ms['hop']:.0f} ms"


class Coverer:
    """A run that covers a whole table, a chunk after the other."""

    def __init__(self, place):
        self.events, self.results, self.grants = place.events(), place.reader("lease.results"), place.reader("lease.grants")
        self.seen = 0

    def ask(self, command, data):
        identity = self.events.send("settlement", command, "large", data)
        answer = eventually(lambda: self._answer_to(identity), 60, f"the {command} is answered", every=0)
        assert answer["outcome"] in ("granted", "covered", "finished"), answer
        return answer

    def _answer_to(self, identity):
        """Looks at what is new only: there are many answers to others."""
        self.results.poll(0.05)
        new, self.seen = self.results.records[self.seen:], len(self.results.records)
        return next((record.value for record in new if record.value.get("command", {}).get("id") == identity), None)

    def cover(self, rows):
        begun = time.monotonic()
        self.ask("start", {"holder": "a", "ttl_ms": 600000, "more": True, "tables": ["bench-contract"]})
        grant = self.grants.wait_for(lambda record: record.value["lease"] == "large", 20).value
        mine = {key: grant[key] for key in ("holder", "fence", "claim_id", "token")}
        for first in range(1, rows + 1, COVER):
            self.ask("cover", dict(mine, resources=names(range(first, min(first + COVER, rows + 1)))))
        self.ask("begin", dict(mine, count=rows))
        return time.monotonic() - begun


def longest_gap(place, rows):
    """The longest wait of another lease's renewal or start while a run covers the whole table; and what else there is to say of it."""
    coordinator = place.coordinator().start()
    others, coverer = Others(place), Coverer(place)
    others.begin()
    eventually(lambda: others.answered > WARM_ANSWERS, 60, "broker and server are warm")
    bare = Bare(place)
    others.counts_from = time.time()
    took = coverer.cover(rows)
    beside = bare.end()
    others.end()
    coordinator.stop()
    return others.longest_ms, f"while {rows:,} rows were covered in {took:.1f} s; {beside}"


def whole_table_us(place, rows):
    """A start that covers the whole table, chunk after chunk, and an UPDATE of the same chunks, in turn: what each comes to. The last run over it is ended first."""
    cursor = place.database.connect().cursor()

    def us(call, *arguments):
        cursor.execute(f"SELECT public.{call}", arguments)
        return cursor.fetchone()[0]

    us("bench_command('finish', 'large')")
    tidy(place)
    start, update = us("bench_command('start', 'whole', '{}', 3600000, 'bench-contract')"), 0
    for first in range(1, rows + 1, COVER):
        ids = list(range(first, min(first + COVER, rows + 1)))
        update += us("bench_update(%s::bigint[])", ids)
        start += us("bench_command('cover', 'whole', %s::text[])", names(ids))
    start += us("bench_command('begin', 'whole', p_count => %s)", rows)
    cursor.connection.close()
    return start, update


def guard(bench):
    small, large = bench.sizes.few, bench.sizes.many
    edits, bulks, starts, figures, bulk_figures, start_figures = [], [], [], [], [], []
    for rows in (small, large):
        place = guarded_place(bench, rows)
        alone, alone_guarded, free, guarded, update, start = cost_of(place, rows, bench.sizes.guard_rounds)
        edits.append(alone_guarded / alone)
        bulks.append(guarded / free)
        starts.append(start / update)
        figures.append(f"table of {rows:,}: {alone_guarded:.0f} µs against {alone:.0f}")
        bulk_figures.append(f"table of {rows:,}: {guarded:.1f} µs a row against {free:.1f}")
        start_figures.append(f"table of {rows:,}: {start / 1000:.0f} ms against {update / 1000:.0f}")
        if rows == small:
            dead = dead_stamp_us(place, bench.sizes.guard_rounds)
            late = lapse_to_edit_ms(place)
        else:
            table, single = table_start_us(place, bench.sizes.guard_rounds)
            gap, beside = longest_gap(place, rows)
            whole, whole_update = whole_table_us(place, rows)
        place.close()
    yield "guard_vs_none", max(edits), "; ".join(figures)
    yield "bulk_guard_vs_none", max(bulks), "; ".join(bulk_figures)
    yield from guard_changes(bench)
    yield "guarded_start_vs_update", max(starts), "; ".join(start_figures)
    yield "start_1e6_vs_update", whole / whole_update, f"{whole / 1e6:.1f} s against {whole_update / 1e6:.1f} s, {COVER:,} rows at a time"
    yield "table_start_1e6_vs_1", table / single, f"{table / 1000:.1f} ms for {large:,} rows against {single / 1000:.1f} ms for one"
    yield "dead_stamp_us", dead, "added to an edit, of 1,000 in one statement"
    yield "lapse_to_edit_ms", late, f"{LAPSES} runs of {LAPSE_TTL_MS} ms, killed"
    yield "longest_gap_ms", gap, beside
