"""A lapse is seen in time, on real clocks, with 100,000 other live leases present.

The race: an expiry is judged when somebody looks, and a reaper looks too. A reaper that scans, that sleeps for a fixed time, or
that knows only of what its own process granted would find a lapse late; a command that is judged by the transaction's clock would
find it late or early. Whoever waits for the fence floor (a gate, another run) would wait as long.

Figures are taken on one machine: the database's clock is ours.
"""
import datetime
import statistics
import threading
import time

import pytest

import speed
from crew import HALF
from events import structured
from stage import Stage
from waiting import eventually

from rules import Lane, start

OTHERS = 100000
LEASES = 30
TTL_MS = 300
SEEN_MS = 10         # a command that comes later than the expiry sees it; the next one comes within this
PUBLISHED_MS = 50    # the reaper's word is on the topic
SLOW = 3             # … or within so many times what the machine takes for one command, if that is more


def add_other_leases(place):
    """Live leases, as that many grants would leave them."""
    place.database.query(
        "INSERT INTO lease.lease (kind, lease, state, holder, claim_id, fence, since, lease_until, ttl_ms, attempt, check_at)"
        " SELECT 'settlement', 'other-' || n, 'held', 'other', gen_random_uuid(), nextval('lease.fence'), now(), now() + interval '1 hour',"
        " 3600000, 1, now() + interval '1 hour' - n * interval '1 ms' FROM generate_series(1, %s) AS n", (OTHERS,))
    place.database.query("ANALYZE lease.lease")


def moment(text):
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00")).timestamp()


def show(what, late_ms):
    """Prints the figures, and returns the median."""
    ordered = sorted(late_ms)
    p95 = ordered[min(len(ordered) - 1, int(len(ordered) * 0.95))]
    print(f"{what}: median {statistics.median(ordered):.1f} ms, p95 {p95:.1f} ms, longest {ordered[-1]:.1f} ms of {len(ordered)}")
    return statistics.median(ordered)


@pytest.fixture
def full_place(place):
    add_other_leases(place)
    return place


def test_a_command_sees_the_lapse_as_soon_as_it_is_one_and_never_before(full_place):
    """No reaper runs: each command looks for itself. Judged by the moment that its own journal row tells."""
    lane = Lane(full_place.database.conninfo)
    late_ms, every_ms = [], []
    for number in range(3 * LEASES):
        grant = lane.grant_of(start(f"s{number}", holder="a", ttl=TTL_MS))
        eventually(lambda subject=f"s{number}": lane.outcomes(start(subject, holder="b")) == "granted", what="another one gets it", every=0)
        asked = [row for row in lane.journal(subject=f"s{number}") if row["command"] == "start"][1:]
        before = [row for row in asked if row["at"] < grant.until]
        after = [row for row in asked if row["at"] >= grant.until]
        assert {row["event"] for row in before} <= {"held"}
        assert [row["event"] for row in after] == ["granted"], f"asked at {after[0]['at']}, it had lapsed at {grant.until}"
        if before:      # a machine that stood still for its whole life has asked nobody in time: another one
            late_ms.append((after[0]["at"] - grant.until).total_seconds() * 1000)
            every_ms += [(later["at"] - earlier["at"]).total_seconds() * 1000 for earlier, later in zip(asked, asked[1:])]
        if len(late_ms) == LEASES:
            break
    lane.close()
    assert len(late_ms) == LEASES
    speed.at_most("ms until a command sees an expiry", show("decided after the expiry", late_ms), max(SEEN_MS, SLOW * show("asked every", every_ms)))


class Watch:
    """Takes the reaper's records as they arrive, in a thread of its own, from a coordinator that has come to its stride."""

    def __init__(self, place):
        self.place = place
        self.results = place.reader("lease.results")
        self.late_ms = {}
        self.arrived = {}      # journal number → when its record was here
        self.asked_ms = []     # how long commands took to be answered, all the way
        self.stage = Stage(place)
        self.stage.ask("settlement", "start", "warm-up", {"holder": "a"})
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self._read, daemon=True)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.thread.join()

    def _read(self):
        seen = 0
        while not self.is_over.is_set():
            self.results.poll(0.1)
            for record in self.results.records[seen:]:
                if record.outcome == "lapsed" and "command" not in record.value:
                    self.late_ms[record.value["lease"]] = (record.arrived - moment(record.value["until"])) * 1000
                    self.arrived[record.number] = record.arrived
            seen = len(self.results.records)

    def start(self, subject, **data):
        """A run, whose answer shows how fast this machine is."""
        begun = time.monotonic()
        self.stage.ask("settlement", "start", subject, dict({"holder": "a"}, **data))
        self.asked_ms.append((time.monotonic() - begun) * 1000)

    def wait_for(self, count):
        eventually(lambda: len(self.late_ms) >= count, 60, "every lapse is on the topic")

    def may_take_ms(self):
        return max(PUBLISHED_MS, SLOW * show("a command and its answer", self.asked_ms))

    def show(self, what):
        """Prints where the time went, and returns the median of the whole way."""
        rows = self.place.database.query("SELECT number, at, lease_until FROM lease.timeline WHERE number = ANY (%s)", (list(self.arrived),))
        show(f"{what}: until it was decided", [(at - until).total_seconds() * 1000 for _, at, until in rows])
        show(f"{what}: from there to us", [(self.arrived[number] - at.timestamp()) * 1000 for number, at, _ in rows])
        return show(f"{what}: in all", self.late_ms.values())


def test_the_reapers_word_is_on_the_topic_at_once(full_place):
    with Watch(full_place) as watch:
        for number in range(LEASES):
            # Each waits for the one before, so that they do not all lapse together.
            watch.start(f"run-{number}", ttl_ms=TTL_MS)
        watch.wait_for(LEASES)
    assert min(watch.late_ms.values()) >= 0, "published before its expiry"
    speed.at_most("ms until an expiry is published", watch.show("lapse on lease.results"), watch.may_take_ms())


def test_the_reaper_learns_of_what_others_granted(full_place):
    """Grants that are no affair of this process: another connection makes them, for less long than a look around takes at most."""
    with Watch(full_place) as watch:
        lane = Lane(full_place.database.conninfo)
        for number in range(LEASES):
            lane.grant_of(start(f"s{number}", ttl=TTL_MS // 10))
            eventually(lambda expected=number: len(watch.late_ms) > expected, what="it has lapsed")
        lane.close()
        for number in range(5):
            watch.start(f"run-{number}")
    speed.at_most("ms until the expiry of a grant made elsewhere is published", watch.show("lapse of a grant made elsewhere"), watch.may_take_ms())


def partitions_of(place, coordinator):
    """(topic without prefix, partition) that it has taken in the database."""
    rows = place.database.query("SELECT topic, partition FROM lease.partitions WHERE owner LIKE %s", (f"%-{coordinator.name}",))
    return [(topic[len(place.prefix):], partition) for topic, partition in rows]


def grant_through(place, events, coordinator, subject):
    """Has the coordinator grant a short lease: a run or an item, as the group gave it partitions."""
    modes = dict(place.database.query("SELECT kind || '.events', mode FROM lease.kind WHERE kind NOT IN ('contract', 'maintenance')"))
    topic, partition = next(found for found in partitions_of(place, coordinator) if found[0] in modes)

    def send(command, key, data):
        value, headers = structured(topic.removesuffix(".events"), command, key, data, f"{subject}-{command}")
        events.send_raw(topic, key, value, headers, partition=partition)

    if modes[topic] == "run":
        send("start", subject, {"holder": "a", "ttl_ms": TTL_MS})
    else:
        send("request", subject, {})
        # Those of earlier rounds come out of their backoff, too.
        send("claim", f"w-{subject}", {"credit_total": 100, "refresh": 1, "ttl_ms": TTL_MS})
    events.flush()


def test_a_grant_lapses_in_time_though_its_coordinator_died_right_after_it(full_place):
    """Two coordinators; the one that granted is killed as soon as the grant is out. The reaper of the other one is alone."""
    first, second = full_place.coordinator(), full_place.coordinator().start()
    events, results = full_place.events(), full_place.reader("lease.results")
    late_ms = []
    for number in range(1, 6):
        first.start()
        eventually(lambda: first.metric("lease_partitions_assigned") == len(partitions_of(full_place, first))
                   == len(partitions_of(full_place, second)) == HALF, 60, "each has its half")
        subject = f"lease-{number}"
        grant_through(full_place, events, first, subject)

        def of_subject(name, subject=subject):
            return lambda record: record.value["lease"] == subject and record.outcome == name

        results.wait_for(of_subject("granted"))
        first.kill()
        lapsed = results.wait_for(of_subject("lapsed")).value
        decided = full_place.database.value("SELECT at FROM lease.timeline WHERE number = %s", (lapsed["number"],))
        late_ms.append((decided.timestamp() - moment(lapsed["until"])) * 1000)
    assert min(late_ms) >= 0, "reaped before its expiry"
    speed.at_most("ms until a dead coordinator's grant is reaped", show("turned over after the expiry, granted by a dead coordinator", late_ms), PUBLISHED_MS)
