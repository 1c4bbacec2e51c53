"""The SQL gate between transactions: step by step, and at random with the books checked afterwards; and what happens without each of
its protections. Each test opens with the race and what would go wrong."""
import itertools
import os
import random
import threading

import psycopg2
import psycopg2.errors
import pytest

import gate
from gate import ADMIT, DUPLICATE, STALE, Books, claim
from rules import Lane, Meanwhile, waits_for_a_lock

A, B, C = claim(0xA), claim(0xB), claim(0xC)
RETRY = (psycopg2.errors.SerializationFailure, psycopg2.errors.DeadlockDetected)
LEVELS = ["READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"]
HISTORIES, LANES = int(os.environ.get("LEASE_TEST_HISTORIES", "1200")), 4
SET_SHARE = 0.5                     # of several effects: in one call

FORMS = {
    "admit": "SELECT lease_gate.admit(%s, %s, %s, %s)",
    "admit_each": "SELECT verdict FROM lease_gate.admit_each(ARRAY[%s], ARRAY[%s]::bigint[], ARRAY[%s]::uuid[], ARRAY[%s]::text[])",
}


@pytest.fixture(name="loaded", scope="module")
def fixture_loaded(server):
    database = server.create_database("lease_gate")
    gate.load(database)
    yield database
    database.drop()


@pytest.fixture(name="database")
def fixture_database(loaded):
    gate.forget_all(loaded)
    return loaded


@pytest.fixture(name="watcher")
def fixture_watcher(new_lane):
    return new_lane()


@pytest.fixture(name="a")
def fixture_a(new_lane):
    return new_lane()


@pytest.fixture(name="b")
def fixture_b(new_lane):
    return new_lane()


def ask(lane, form, fence, claim_id, effect=None, resource="r"):
    return lane.value(FORMS[form], (resource, fence, claim_id, effect))


def at_level(lane, level):
    lane.query(f"SET TRANSACTION ISOLATION LEVEL {level}")
    lane.query("SELECT 1")          # its view of the data is from now


each_form = pytest.mark.parametrize("form", list(FORMS))
is_known = pytest.mark.parametrize("is_known", [False, True])


def known(lane, is_known):
    if is_known:
        ask(lane, "admit", 1, C)
        lane.commit()


@each_form
@is_known
def test_a_lower_fence_that_waited_behind_a_higher_one_is_refused(form, is_known, a, b, watcher):
    """The stale worker asks while its successor is in the middle of its transaction. Judged by what stood there when it asked, it would
    get in after the successor."""
    known(watcher, is_known)
    assert ask(a, form, 6, B) == ADMIT
    late = Meanwhile(ask, b, form, 5, A)
    waits_for_a_lock(watcher, b)
    a.commit()
    assert late.end() == STALE


@each_form
@is_known
def test_a_higher_fence_waits_until_the_lower_ones_effect_is_in(form, is_known, a, b, watcher):
    """The other order: whoever is inside finishes first, and the successor sees its effect. If it were let in at once, the older effect
    would land after the newer one."""
    known(watcher, is_known)
    assert ask(a, form, 5, A, "e") == ADMIT
    later = Meanwhile(ask, b, form, 6, B, "e")
    waits_for_a_lock(watcher, b)
    a.commit()
    assert later.end() == DUPLICATE
    b.commit()
    assert ask(a, form, 5, A) == STALE


@each_form
def test_an_effect_under_the_same_fence_also_keeps_the_successor_out(form, a, b, watcher):
    """Nothing changes in the row when a fence comes again; it must be held all the same."""
    ask(a, form, 5, A)
    a.commit()
    assert ask(a, form, 5, A) == ADMIT
    later = Meanwhile(ask, b, form, 6, B)
    waits_for_a_lock(watcher, b)
    a.commit()
    assert later.end() == ADMIT


@each_form
@is_known
def test_who_waited_behind_a_rollback_is_judged_as_if_it_had_not_been(form, is_known, a, b, watcher):
    known(watcher, is_known)
    assert ask(a, form, 6, B, "e") == ADMIT
    late = Meanwhile(ask, b, form, 5, A, "e")
    waits_for_a_lock(watcher, b)
    a.rollback()
    assert late.end() == ADMIT


@each_form
@is_known
def test_F2_two_claims_under_one_fence_never_both_get_in(form, is_known, a, b, watcher):
    """Two servers that were promoted apart from each other gave out the same fence."""
    known(watcher, is_known)
    assert ask(a, form, 5, A) == ADMIT
    other = Meanwhile(ask, b, form, 5, B)
    waits_for_a_lock(watcher, b)
    a.commit()
    assert other.end() == STALE


def test_a_stale_worker_holds_nothing_once_it_can_be_known(a, b):
    """It may hang in its transaction afterwards; nobody shall stand behind it. (The set-based form locks before it looks.)"""
    ask(a, "admit", 6, B)
    a.commit()
    assert ask(b, "admit", 5, A) == STALE
    a.query("SET LOCAL lock_timeout = '1s'")
    assert ask(a, "admit", 7, C) == ADMIT


@each_form
def test_a_floor_waits_for_the_effect_in_hand_and_then_keeps_everybody_below_out(form, a, b, watcher):
    assert ask(a, form, 5, A) == ADMIT
    floor = Meanwhile(b.value, "SELECT lease_gate.raise_floor('{r}', '{6}')")
    waits_for_a_lock(watcher, b)
    a.commit()
    assert floor.end() == 1
    late = Meanwhile(ask, a, form, 5, A)
    waits_for_a_lock(watcher, a)
    b.commit()
    assert late.end() == STALE


@each_form
@pytest.mark.parametrize("level", LEVELS[1:])
@is_known
def test_an_old_view_is_a_conflict_and_no_verdict(form, level, is_known, a, b, watcher):
    """The stale worker's transaction began before its successor was there, and sees nothing of it for its whole life."""
    known(watcher, is_known)
    at_level(a, level)
    assert ask(b, form, 6, B) == ADMIT
    b.commit()
    with pytest.raises(psycopg2.errors.SerializationFailure):
        ask(a, form, 5, A)
    a.rollback()
    assert ask(a, form, 5, A) == STALE


@each_form
@pytest.mark.parametrize("level", LEVELS[1:])
def test_who_waits_with_an_old_view_gets_a_conflict(form, level, a, b, watcher):
    known(watcher, True)
    at_level(b, level)
    assert ask(a, form, 5, A) == ADMIT
    later = Meanwhile(ask, b, form, 6, B)
    waits_for_a_lock(watcher, b)
    a.commit()
    with pytest.raises(psycopg2.errors.SerializationFailure):
        later.end()


def a_purge_takes_the_row(database, new_lane, form, level):
    """The stale worker knows of a row that a purge has just taken away: for it the resource is new. What it is told."""
    a, b = new_lane(database.conninfo), new_lane(database.conninfo)
    ask(b, "admit", 9, B)
    b.commit()
    at_level(a, level)
    if form == "admit" and level == "READ COMMITTED":
        # Between its first look and the row: the purge is in the middle of its transaction when the look is done.
        b.query("SELECT * FROM lease_gate.resource WHERE resource = 'r' FOR UPDATE")
        watcher = new_lane(database.conninfo)
        late = Meanwhile(ask, a, form, 9, B)
        waits_for_a_lock(watcher, a)
        b.query("SELECT * FROM lease_gate.purge(20)")
        b.commit()
        call = late.end
    else:
        b.query("SELECT * FROM lease_gate.purge(20)")
        b.commit()
        call = lambda: ask(a, form, 9, B)                # noqa: E731
    try:
        return call()
    except psycopg2.errors.SerializationFailure:
        return "40001"
    finally:
        for lane in (a, b):
            lane.rollback()


@each_form
@pytest.mark.parametrize("level", LEVELS)
def test_what_a_purge_takes_away_at_this_moment_is_not_new(form, level, database, new_lane):
    assert a_purge_takes_the_row(database, new_lane, form, level) in (STALE, "40001")


@pytest.mark.parametrize("level", LEVELS)
def test_what_a_purge_takes_away_shifts_no_verdict_of_a_set(level, a, b):
    """An old view has the purged rows still, beside those that its own call has put there: two verdicts for one entry, and each later entry got that of one before."""
    purged, good, stale = ["p1", "p2"], ["q1", "q2"], ["s1", "s2"]
    for names, fence in ((purged, 9), (good, 30), (stale, 40)):
        b.query("SELECT * FROM lease_gate.admit_each(%s::text[], %s::bigint, %s::uuid)", (names, fence, A))
    b.commit()
    at_level(a, level)
    b.query("SELECT * FROM lease_gate.purge(20)")
    b.commit()
    try:
        verdicts = a.query("SELECT verdict FROM lease_gate.admit_each(%s::text[], %s::bigint[], %s::uuid[])", (purged + good + stale, [9, 9, 31, 31, 35, 35], 6 * [B]))
    except psycopg2.errors.SerializationFailure:
        assert level != LEVELS[0]
    else:
        assert verdicts == [(STALE,), (STALE,), (ADMIT,), (ADMIT,), (STALE,), (STALE,)]


def test_the_look_at_the_base_behind_the_lock_is_what_stops_it(server, new_lane):
    database = server.create_database("lease_gate")
    gate.load(database, gate.text(without="the base behind the lock"))
    assert a_purge_takes_the_row(database, new_lane, "admit", "READ COMMITTED") == ADMIT
    database.drop()


def test_sets_that_cross_do_not_deadlock(a, b, watcher):
    """Two runs over the same rows, named in opposite orders, some rows new and some known. Locked as they were named, the two would
    wait for each other."""
    names = [f"r{n}" for n in range(6)]
    watcher.query("SELECT * FROM lease_gate.admit_each(%s::text[], 1, %s::uuid)", (names[::2], C))
    watcher.commit()
    statement = "SELECT verdict FROM lease_gate.admit_each(%s::text[], %s::bigint, %s::uuid)"
    for round_, (ours, theirs) in enumerate(itertools.permutations([names, names[::-1]], 2)):
        assert a.query(statement, (ours[:3], 10 * round_ + 2, A)) == [(ADMIT,)] * 3
        other = Meanwhile(b.query, statement, (theirs, 10 * round_ + 3, B))
        waits_for_a_lock(watcher, b)
        a.commit()
        assert other.end() == [(ADMIT,)] * 6
        b.commit()


def test_no_wait_is_longer_than_the_caller_says(a, b):
    ask(a, "admit", 5, A)
    for form in FORMS:
        b.query("SET LOCAL lock_timeout = '50ms'")
        with pytest.raises(psycopg2.errors.LockNotAvailable):
            ask(b, form, 6, B)
        b.rollback()


# ---- at random ----

class History:
    """Transactions about a few resources, some in the middle of each other, and purges between them. They note what landed, in the
    order of a sequence drawn while the resource is held."""

    def __init__(self, number, r):
        self.number = number
        self.work = [self.transaction(r) for _ in range(r.randrange(4, 9))]
        r.shuffle(self.work)

    def fence_of(self, r):
        """Later histories have higher ones, so that a purge can forget the earlier."""
        return 10 * self.number + r.randrange(1, 9)

    def transaction(self, r):
        roll = r.random()
        if roll < 0.1:
            return ("floor", self.name(r), self.fence_of(r))
        if roll < 0.2:
            return ("purge", self.fence_of(r))
        # Claims are those of the grant, but for a fence that was given out twice.
        return [("effect", self.name(r), fence, claim(fence if r.random() < 0.8 else 10 ** 6 + fence), r.choice([None, "e", "f"]))
                for fence in [self.fence_of(r)] for _ in range(r.choice([1, 1, 1, 2]))]

    def name(self, r):
        return f"h{self.number}/{r.randrange(2)}"


class Player(threading.Thread):
    def __init__(self, conninfo, seed, queue):
        super().__init__(daemon=True)
        self.lane, self.random, self.queue = Lane(conninfo), random.Random(seed), queue
        self.conflicts, self.verdicts, self.error = 0, {STALE: 0, DUPLICATE: 0, ADMIT: 0}, None

    def run(self):
        try:
            while True:
                try:
                    work = self.queue.pop()
                except IndexError:
                    return
                for _ in range(100):
                    try:
                        self.play(work)
                        break
                    except RETRY:
                        self.lane.rollback()
                        self.conflicts += 1
                else:
                    raise AssertionError("a hundred conflicts")
        except Exception as error:  # pylint: disable=broad-except  # told by the test
            self.error = error

    def note(self, *row):
        self.lane.query("INSERT INTO landed VALUES (nextval('landed_seq'), %s, %s, %s, %s, %s)", row)

    def dawdle(self):
        """Lets the others go ahead for a few round trips."""
        for _ in range(self.random.randrange(12)):
            self.lane.query("SELECT 1")

    def play(self, work):
        r, lane = self.random, self.lane
        lane.query(f"SET TRANSACTION ISOLATION LEVEL {r.choice(LEVELS)}")
        lane.query("SET LOCAL synchronous_commit = off")
        if r.random() < 0.3:
            lane.query("SELECT 1 FROM landed LIMIT 1")                  # an old view, at the higher levels
            self.dawdle()
        if work[0] == "floor":
            lane.query("SELECT lease_gate.raise_floor(ARRAY[%s], ARRAY[%s])", work[1:])
            self.note(work[0], *work[1:], None, None)
        elif work[0] == "purge":
            lane.query("SELECT * FROM lease_gate.purge(%s)", work[1:])
        elif len(work) > 1 and r.random() < SET_SHARE:
            verdicts = [row[0] for row in lane.query("SELECT verdict FROM lease_gate.admit_each(%s::text[], %s::bigint[], %s::uuid[], %s::text[])",
                                                     [list(column) for column in list(zip(*work))[1:]])]
            self.land(work, verdicts)
        else:
            for entry in sorted(work, key=lambda entry: entry[1]):      # in the order of names, as gate.sql advises
                self.land([entry], [lane.value(FORMS[r.choice(list(FORMS))], entry[1:])])
        if r.random() < 0.1:
            lane.rollback()
        lane.commit()

    def land(self, entries, verdicts):
        for entry, verdict in zip(entries, verdicts):
            self.verdicts[verdict] += 1
            if verdict == ADMIT:
                self.note(*entry)
        if self.random.random() < 0.3:
            self.dawdle()


def play(database, histories, seed):
    """Plays them and returns the books and what happened."""
    database.query("CREATE TABLE landed (seq bigint, what text, resource text, fence bigint, claim text, effect text)")
    database.query("CREATE SEQUENCE landed_seq")
    r = random.Random(seed)
    queue = []
    window = [History(number, r) for number in range(histories)]
    for several in zip(*[iter(window)] * 4):                            # transactions of a few histories are in hand at a time
        mixed = [work for history in several for work in history.work]
        r.shuffle(mixed)
        queue += mixed
    queue.reverse()                                                     # players take from its end
    count = len(queue)
    players = [Player(database.conninfo, f"{seed}-{n}", queue) for n in range(LANES)]
    for player in players:
        player.start()
    for player in players:
        player.join(250)
    assert [player.error for player in players if player.error] == [] and not any(player.is_alive() for player in players)
    for player in players:
        player.lane.close()
    verdicts = {name: sum(player.verdicts[name] for player in players) for name in players[0].verdicts}
    rows = database.query("SELECT * FROM landed")
    return Books(rows), f"{histories} histories, {count} transactions, {len(rows)} rows landed, {sum(p.conflicts for p in players)} conflicts, {verdicts}", verdicts


def test_random_histories_keep_the_books(server):
    seed = int(os.environ.get("LEASE_TEST_SEED", random.randrange(10 ** 9)))
    print(f"seed {seed}")
    database = server.create_database("lease_gate")
    gate.load(database)
    books, told, verdicts = play(database, HISTORIES, seed)
    print(told)
    assert books.wrong == [], "\n".join(books.wrong[:20])
    assert min(verdicts.values()) > HISTORIES / 10, "this run shows little"
    database.drop()


@pytest.mark.parametrize("without,form", [("the compare", "admit"), ("the look behind the lock", "admit"), ("the claim id", "admit"), ("the floor", "admit"),
                                          ("the memory of effects", "admit"), ("the base", "admit"),
                                          ("the base of the set", "admit_each"), ("the compare of the set", "admit_each"),
                                          ("the claim id of the set", "admit_each"), ("the floor of the set", "admit_each")])
def test_the_books_find_out_when_a_protection_is_off(without, form, server, monkeypatch):
    """A test that cannot fail shows nothing. One form only, at the level where nothing else helps."""
    for name in list(FORMS):
        monkeypatch.setitem(FORMS, name, FORMS[form])
    monkeypatch.setattr("test_gate_races.SET_SHARE", 0.5 if form == "admit_each" else 0)
    monkeypatch.setattr("test_gate_races.LEVELS", LEVELS[:1])
    for round_ in range(40):                    # some need two that meet at the right moment
        database = server.create_database("lease_gate")
        gate.load(database, gate.text(without=without))
        books, told, _ = play(database, 200, round_)
        database.drop()
        if books.wrong:
            break
    print(f"without {without}: {told}; {len(books.wrong)} wrong, such as {books.wrong[:2]}")
    assert books.wrong != []


SHARED = "SELECT lease_gate.require_shared('r', %s, %s, %s)"


@is_known
def test_parts_of_one_grant_share_the_resource_and_a_successor_waits_for_all(is_known, a, b, watcher, new_lane):
    """Partitions that each held the row exclusively would run one at a time, also those that waited for the first."""
    known(watcher, is_known)
    c, successor = new_lane(), new_lane()
    assert a.value(SHARED, (5, A, "a")) == ADMIT
    parts = [Meanwhile(lane.value, SHARED, (5, A, effect)) for lane, effect in ((b, "a"), (c, "c"))]
    waits_for_a_lock(watcher, b)
    waits_for_a_lock(watcher, c)
    a.commit()
    assert [part.end() for part in parts] == [DUPLICATE, ADMIT]
    later = Meanwhile(successor.value, SHARED, (6, B, "c"))
    b.commit()
    waits_for_a_lock(watcher, successor)
    c.commit()
    assert later.end() == DUPLICATE
    stale = Meanwhile(a.value, SHARED, (5, A, None))
    waits_for_a_lock(watcher, a)
    successor.commit()
    with pytest.raises(psycopg2.Error, match="stale"):
        stale.end()


@pytest.mark.parametrize("closing", ["raise_floor('{r}', '{6}')", "purge(6)", "expire(6, '{}')"])
def test_a_shared_grant_is_stale_below_a_floor(closing, a):
    assert a.value(SHARED, (5, A, None)) == ADMIT
    a.query(f"SELECT lease_gate.{closing}")
    a.commit()
    with pytest.raises(psycopg2.Error, match="stale"):
        a.value(SHARED, (5, A, None))
