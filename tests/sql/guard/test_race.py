"""Eight sessions edit at random while runs start, renew, lapse and finish at random over the same 1,000 contracts.

history.py then judges what was seen from outside: no guarded change inside any live lease, no refusal outside of one, and every
late finish told the truth about its basis. LEASE_TEST_SECONDS sets how long it goes on (60 for the long race), LEASE_TEST_SEED what
is drawn. That the judge finds faults is shown twice: on histories with one planted, and by a race whose guard is broken.
"""
import os
import random
import re
import threading

import psycopg2
import pytest

from contracts import run_over
from history import Edit, Life, Look, Moments, faults
from rules import Lane

ROWS = 1000
EDITORS = 8
RUNNERS = 3
SECONDS = float(os.environ.get("LEASE_TEST_SECONDS", "10"))
BROKEN_SECONDS = 4
TABLE = """
CREATE TABLE race_contract (id int PRIMARY KEY, rate bigint NOT NULL, note text);
CREATE SEQUENCE edit_no;
INSERT INTO race_contract SELECT i, nextval('edit_no') FROM generate_series(1, 1000) i;
CREATE TABLE race_track (id int PRIMARY KEY, contract int REFERENCES race_contract, rate bigint);
CREATE TABLE race_share (track int REFERENCES race_track, rate bigint);
CREATE INDEX ON race_track (contract);
CREATE INDEX ON race_share (track);
INSERT INTO race_track SELECT id, id, rate FROM race_contract;
INSERT INTO race_share SELECT id, rate FROM race_contract;
"""
GUARDS = {"guard_table": "SELECT lease.guard_table('race_contract', 'race', '{rate}')",
          "add_guard": "SELECT lease.add_guard('race_contract', 'race', '{rate}', '{race_track,race_share}')"}
# A contract's value includes its children and grandchildren.
LOOK = """
SELECT array_agg(ARRAY[c.id, c.rate + (SELECT sum(t.rate + s.rate)::bigint FROM race_track t JOIN race_share s ON s.track = t.id WHERE t.contract = c.id)]),
       extract(epoch FROM clock_timestamp())::float8
  FROM race_contract c WHERE c.id = ANY (%s)
"""
RELATED_EDITS = ["UPDATE race_track SET rate = nextval('edit_no') WHERE contract = ANY (%(rows)s)",
                 "UPDATE race_share SET rate = nextval('edit_no') WHERE track = ANY (%(rows)s)",
                 "INSERT INTO race_share SELECT u, nextval('edit_no') FROM unnest(%(rows)s) u"]
# Each changes the rows %(rows)s, whatever they are; the last two touch no guarded column.
EDITS = ["UPDATE race_contract SET rate = nextval('edit_no') WHERE id = ANY (%(rows)s)",
         "UPDATE race_contract SET rate = nextval('edit_no'), note = 'x' WHERE id = ANY (%(rows)s)",
         "INSERT INTO race_contract SELECT u, 1 FROM unnest(%(rows)s) u ON CONFLICT (id) DO UPDATE SET rate = nextval('edit_no')",
         "MERGE INTO race_contract t USING unnest(%(rows)s) AS s (id) ON t.id = s.id WHEN MATCHED THEN UPDATE SET rate = nextval('edit_no')"]
OTHER_EDITS = ["UPDATE race_contract SET note = 'y' WHERE id = ANY (%(rows)s)", "SELECT 1 FROM race_contract WHERE id = ANY (%(rows)s) FOR KEY SHARE"]


class Race:
    """The threads and what they saw."""

    def __init__(self, database, seconds, seed, reaps, form):
        self.has_side_rows = form == "add_guard"
        self.database, self.seconds, self.seed, self.reaps = database, seconds, seed, reaps
        self.edits, self.other_edits, self.looks, self.transactions, self.errors = [], [], [], [], []
        self.started = {}       # fence -> its rows, the moment at which it was known, its commands
        self.over = threading.Event()

    def run(self):
        work = [(self.edit, n) for n in range(EDITORS)] + [(self.lead_runs, n) for n in range(RUNNERS)] + [(self.reap, 0)] * self.reaps
        threads = [threading.Thread(target=self.guarded, args=(call, n), daemon=True) for call, n in work]
        for thread in threads:
            thread.start()
        self.over.wait(self.seconds)
        self.over.set()
        for thread in threads:
            thread.join(60)
            assert not thread.is_alive()
        assert self.errors == []

    def guarded(self, call, number):
        lane = Lane(self.database.conninfo)
        try:
            call(lane, random.Random(f"{self.seed} {call.__name__} {number}"))
        except Exception as error:  # pylint: disable=broad-except  # told by run()
            self.errors.append(f"{call.__name__}: {error!r}")
            self.over.set()
        finally:
            lane.close()

    def now(self, lane):
        moment = lane.value("SELECT extract(epoch FROM clock_timestamp())::float8")
        lane.rollback()
        return moment

    def edit(self, lane, draw):
        edits = [sql for sql in EDITS if not sql.startswith("MERGE") or lane.connection.server_version >= 150000] + RELATED_EDITS * self.has_side_rows
        while not self.over.is_set():
            rows = sorted(draw.sample(range(1, ROWS + 1), draw.choice((1, 1, 1, 3))))
            is_guarded = draw.random() < 0.85
            sql = draw.choice(edits if is_guarded else OTHER_EDITS)
            level = draw.choice(("READ COMMITTED", "READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"))
            began, code, fence, count = self.now(lane), None, None, None
            try:
                lane.query(f"SET TRANSACTION ISOLATION LEVEL {level}")
                with lane.connection.cursor() as cursor:
                    cursor.execute(sql, {"rows": rows})
                    count = cursor.rowcount
                lane.commit()
            except psycopg2.Error as error:
                lane.rollback()
                code = error.pgcode
                if code == "LE010":
                    fence = int(re.search(r"fence (\d+);", error.diag.message_detail).group(1))
            (self.edits if is_guarded else self.other_edits).append(Edit(rows, began, self.now(lane), code, fence, (sql, level, count)))

    def lead_runs(self, lane, draw):
        number = 0
        while not self.over.is_set():
            number += 1
            first, count = draw.randrange(1, ROWS), draw.choice((1, 20, 100))
            rows = [row for row in range(first, first + count) if row <= ROWS]
            names = [f"race/{row}" for row in rows]
            if self.has_side_rows and draw.random() < 0.2:
                rows, names = list(range(1, ROWS + 1)), ["race/*"]
            began = self.now(lane)
            grant = run_over(lane, f"run {draw.random()} {number}", *names, ttl=draw.choice((50, 150, 400)))
            known = self.now(lane)
            self.transactions.append(Moments(began, known))
            if grant is None:
                continue
            commands = []
            self.started[grant.fence] = (frozenset(rows), known, commands)
            self.work(lane, draw, grant, rows, commands)

    def work(self, lane, draw, grant, rows, commands):
        """Looks at its rows again and again, renews or not, and ends in time, late, or never."""
        leaves_off_at = self.now(lane) + draw.choice((0.02, 0.1, 0.3, 0.6))
        is_renewing = draw.random() < 0.5
        while True:
            values, at = lane.query(LOOK, (rows,))[0]
            lane.rollback()
            self.looks.append(Look(grant.fence, at, dict(map(tuple, values))))
            if at > leaves_off_at:
                break
            if is_renewing and draw.random() < 0.3:
                self.say(lane, commands, grant.says("renew"))
        end = draw.choice(("finish", "finish", "finish", "fail", "release", None))
        if end:
            self.say(lane, commands, grant.fails() if end == "fail" else grant.says(end))

    def say(self, lane, commands, command):
        began = self.now(lane)
        outcome = lane.decide(command).outcome
        commands.append((command["command"], outcome, Moments(began, self.now(lane))))
        self.transactions.append(commands[-1][2])

    def reap(self, lane, _draw):
        while not self.over.wait(0.05):
            began = self.now(lane)
            lane.reap()
            self.transactions.append(Moments(began, self.now(lane)))

    def lives(self):
        """The leases, by what the runs know and the journal says."""
        lane = Lane(self.database.conninfo)
        events = {}
        for row in lane.query("SELECT fence, event, extract(epoch FROM at)::float8, extract(epoch FROM since)::float8, extract(epoch FROM lease_until)::float8, "
                              "basis ->> 'basis' FROM lease.journal WHERE fence = ANY (%s) AND command IS DISTINCT FROM 'claim' ORDER BY number", (list(self.started),)):
            events.setdefault(row[0], []).append(row[1:])
        lane.close()
        for fence, (rows, known, commands) in self.started.items():
            told = events[fence]
            granted = next(since for event, _, since, _, _ in told if event == "granted")
            expiry = max(until for event, _, _, until, _ in told if event in ("granted", "renewed"))
            ends = [at for event, at, *_ in told if event in ("finished", "failed", "released", "lapsed")]
            life = Life(fence, rows, granted, known, min([expiry, *ends]), expiry)
            life.turned = next((at for event, at, *_ in told if event == "lapsed"), None)
            life.finish = next((moments for word, outcome, moments in commands if (word, outcome) == ("finish", "finished")), None)
            life.basis = next((basis for event, _, _, _, basis in told if event == "finished"), None)
            life.in_hand = [moments for _, _, moments in commands]
            yield life

    def faults(self):
        return faults(self.edits, self.looks, list(self.lives()), self.transactions)


def race_on(database, seconds, form, reaps=True):
    seed = os.environ.get("LEASE_TEST_SEED", str(random.randrange(2 ** 31)))
    print(f"LEASE_TEST_SEED={seed}")
    database.query(TABLE + GUARDS[form])
    race = Race(database, seconds, seed, reaps, form)
    race.run()
    return race


def test_race__no_change_under_a_live_lease_and_no_refusal_outside_of_one(bare, form):
    race = race_on(bare, SECONDS, form)
    lives = list(race.lives())
    codes = [edit.code for edit in race.edits]
    tally = {"leases": len(lives), "lapsed": sum(life.turned is not None for life in lives), "finished late, changed": sum(life.basis == "changed" for life in lives),
             "admitted": codes.count(None), "refused": codes.count("LE010"), "told to repeat": codes.count("40001"), "looks": len(race.looks)}
    print(tally)
    assert race.faults()[:5] == []
    assert {edit.code for edit in race.other_edits} <= {None, "40001"}, "other columns are nobody's business"
    # A race in which nothing met anything shows nothing.
    assert min(tally["leases"], tally["lapsed"], tally["admitted"], tally["refused"], tally["looks"]) >= 5


START_ANEW = """
DELETE FROM lease.lease;
SELECT lease.unguard_table('race');
DROP TABLE race_contract, race_track, race_share;
DROP SEQUENCE edit_no;
"""


@pytest.mark.parametrize("word, sentence", [("false", "under the live lease"), ("true", "was refused")])
def test_race__the_judge_finds_a_guard_that_is_broken(bare, form, word, sentence):
    """Its look at the lease always says the same. A refusal too many takes a lapsed lease that nobody has turned over: there is no reaper then.
    Where the machine stood still for the whole race, there is another one."""
    told = bare.value("SELECT pg_get_functiondef('lease.stamp_is_live'::regproc)")
    bare.query("CREATE OR REPLACE FUNCTION lease.stamp_is_live(p_fence bigint, p_lease_until timestamptz) RETURNS boolean LANGUAGE plpgsql AS "
               f"$$ BEGIN RETURN {word}; END $$")
    try:
        for _ in range(6):
            found = [fault for fault in race_on(bare, BROKEN_SECONDS, form, reaps=word == "false").faults() if sentence in fault]
            if found:
                break
            bare.query(START_ANEW)
        print(len(found), "faults")
        assert found
    finally:
        bare.query(told)


LIFE = {"fence": 7, "rows": frozenset({1, 2}), "granted": 10.0, "known": 11.0, "ended": 20.0, "expiry": 20.0}
PLANTED = {
    "nothing": ([Edit([1], 5, 9, None, None), Edit([1], 12, 13, "LE010", 7), Edit([1], 19, 21, None, None), Edit([3], 12, 13, None, None)],
                [Look(7, 12, {1: 5}), Look(7, 19, {1: 5}), Look(7, 21, {1: 6})], {}, None),
    "an edit inside": ([Edit([2], 12, 13, None, None)], [], {}, "row 2 was changed"),
    "a refusal before": ([Edit([1], 8, 9, "LE010", 7)], [], {}, "was refused"),
    "a refusal after": ([Edit([1], 20.5, 21, "LE010", 7)], [], {}, "was refused"),
    "a refusal while it is turned over": ([Edit([1], 20.5, 21, "LE010", 7)], [], {"turned": 20.6}, None),
    "a refusal after a transaction that may have had it": ([Edit([1], 20.15, 20.18, "LE010", 7)], [], {}, "was refused"),
    "a refusal while somebody may have it": ([Edit([1], 20.05, 20.08, "LE010", 7)], [], {}, None),
    "a refusal by a lease over other rows": ([Edit([3], 12, 13, "LE010", 7)], [], {}, "was refused"),
    "a refusal by no lease": ([Edit([1], 12, 13, "LE010", 8)], [], {}, "was refused"),
    "another error": ([Edit([1], 5, 6, "42501", None)], [], {}, "met 42501"),
    "a change that was seen": ([], [Look(7, 12, {1: 5}), Look(7, 19, {1: 6})], {}, "row 1 became 6"),
    "a change that was not told": ([Edit([1], 21, 22, None, None)], [], {"finish": Moments(23, 24), "basis": "unchanged"}, "was told unchanged"),
    "a change before a start that took longer than its lease": (
        [Edit([1], 21, 22, None, None)], [], {"known": 22.5, "finish": Moments(23, 24), "basis": "unchanged"}, None),
    "a change that was told": ([Edit([1], 21, 22, None, None)], [], {"finish": Moments(23, 24), "basis": "changed"}, None),
    "a change that was none": ([Edit([3], 21, 22, None, None)], [], {"finish": Moments(23, 24), "basis": "changed"}, "nobody edited"),
}


@pytest.mark.parametrize("what", PLANTED)
def test_race__the_judge_finds_what_was_planted(what):
    edits, looks, fields, sentence = PLANTED[what]
    found = faults(edits, looks, [Life(**{**LIFE, **fields})], [Moments(19.9, 20.1), Moments(20.2, 20.8)])
    assert found == [] if sentence is None else sentence in "".join(found)
