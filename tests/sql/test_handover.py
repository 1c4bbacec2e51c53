"""A queued start is decided in the transaction that ends the run it waits for."""

import contextlib
import random
from concurrent.futures import ThreadPoolExecutor

import psycopg2.errors
import pytest

from rules import Grant, command, moment, start

TABLE = "CREATE TABLE album (id int PRIMARY KEY, rate int); INSERT INTO album VALUES (1, 70), (2, 70);"
SIDE_ROWS = "SELECT lease.add_guard('album', 'album', '{rate}')"
GRANTS_OF = "SELECT kind, lease, holder, fence, claim_id::text FROM lease.lease WHERE state = 'held' AND holder = %s"
FENCE_COLUMN = "SELECT lease.guard_table('album', 'album', '{rate}')"


@pytest.fixture
def lane(new_lane):
    lane = new_lane()
    lane.hands_over = True
    return lane


def waits(subject, holder, *resources, **fields):
    return start(subject, holder=holder, resources=resources, refresh=1, wait_ms=60000, **fields)


def held(lane):
    rows = lane.query("SELECT lease, holder FROM lease.lease WHERE state = 'held' ORDER BY 1")
    lane.commit()
    return rows


def serve(lane, at):
    row = lane.query("SELECT served, tried FROM lease.serve_line(20, %s)", [moment(at)])[0]
    lane.commit()
    return row


@pytest.mark.parametrize("ending", ["finish", "fail", "release"])
def test_one_name__goes_to_its_holders_in_turn(lane, ending):
    grant = lane.grant_of(start("job", holder="first"), at=0)
    queued = [waits("job", holder, again=True, ttl=7000, payload='{"n": 1}') for holder in "cab"]
    assert lane.outcomes(*queued, at=1) == ["waiting"] * 3
    for asked in queued:
        ended = lane.decide(grant.says(ending, retry=True), at=2)
        (successor,) = lane.grants_after(ended.number)
        assert (successor.holder, successor.until) == (asked["holder"], moment(9))
        assert successor.fence > grant.fence
        told = lane.query("SELECT message_id, payload FROM lease.journal WHERE number > %s", [ended.number])
        assert told == [(asked["id"], '{"n": 1}')]
        assert serve(lane, at=2) == (0, 0), "the others know whom they wait for"
        grant = successor


def test_resources__go_to_each_start_that_they_free_and_in_order(lane):
    first = lane.grant_of(start("first", resources=["c/1", "c/2"]), at=0)
    queued = waits("z", "z", "c/1"), waits("y", "y", "c/1"), waits("x", "x", "c/2")
    assert lane.outcomes(*queued, at=1) == ["waiting"] * 3
    assert lane.outcomes(first.says("finish"), start("late", resources=["c/2"]), at=2) == ["finished", "held"]
    assert held(lane) == [("x", "x"), ("z", "z")]


def test_refused_ending__hands_nothing_over(lane):
    first = lane.grant_of(start("first", resources=["c/1"]), at=0)
    lane.decide(waits("next", "w", "c/1"), at=1)
    assert lane.outcomes(first.says("finish", token_fits=False), at=2) != "finished"
    assert held(lane) == [("first", "h1")]
    lane.decide(first.says("finish"), at=3)
    assert held(lane) == [("next", "w")]


def test_start_that_has_left_or_expired__gets_nothing(lane):
    first = lane.grant_of(start("first", resources=["c/1", "c/2"], ttl=600000), at=0)
    lane.decide(waits("expired", "w", "c/1"), at=1)
    lane.decide(waits("left", "w", "c/2"), at=50)
    leave = command("settlement", "leave", "left", holder="w")
    assert lane.outcomes(first.says("finish"), leave, at=62) == ["finished", "cancelled"]
    assert held(lane) == []


def test_finished_name__is_final_for_a_start_without_again(lane):
    first = lane.grant_of(start("job"), at=0)
    lane.decide(waits("job", "a"), waits("job", "b"), at=1)
    lane.decide(first.says("finish"), at=2)
    assert serve(lane, at=2) == (1, 1)
    assert [(row["event"], row["holder"]) for row in lane.journal()[-2:]] == [("final", "a"), ("final", "b")]


def test_cap__holds_across_a_handover(lane):
    lane.query("UPDATE lease.kind SET max_held = 1 WHERE kind = 'settlement'")
    first = lane.grant_of(start("first", resources=["c/1", "c/2"]), at=0)
    lane.decide(waits("a", "a", "c/1"), waits("b", "b", "c/2"), at=1)
    lane.decide(first.says("finish"), at=2)
    serve(lane, at=3)
    assert held(lane) == [("a", "a")]


@pytest.mark.parametrize(("guard", "is_handed_over"), [(SIDE_ROWS, True), (FENCE_COLUMN, False)])
def test_guarded_rows__are_handed_over_unless_their_table_is_written(lane, guard, is_handed_over):
    lane.query(TABLE + guard)
    lane.commit()
    first = lane.grant_of(start("first", resources=["album/1"]))
    lane.decide(waits("next", "w", "album/1"))
    lane.decide(first.says("finish"))
    assert held(lane) == [("next", "w")] * is_handed_over
    serve(lane, at=None)
    with pytest.raises(psycopg2.Error, match="next") as refused:
        lane.query("UPDATE album SET rate = 80 WHERE id = 1")
    assert refused.value.pgcode == "LE010"


def test_lanes_and_the_reaper__never_grant_one_resource_twice(new_lane):
    """Each holder queues, waits for its grant and ends it, while all of them also serve the queue."""
    turns = 25
    wanted = {}

    def retried(lane, step):
        while True:
            with contextlib.suppress(psycopg2.errors.SerializationFailure, psycopg2.errors.DeadlockDetected):
                return step()
            lane.rollback()

    def play(holder, lane):
        chance = random.Random(holder)
        lane.hands_over = True
        for _ in range(turns):
            asked = waits(chance.choice(["shared", holder]), holder, f"c/{chance.randrange(3)}", again=True)
            wanted[asked["id"]] = {asked["subject"], *asked["resources"]}
            retried(lane, lambda asked=asked: lane.decide(asked))
            while not (rows := lane.query(GRANTS_OF, [holder])):
                assert lane.value("SELECT count(*) FROM lease.timeline WHERE event = 'lapsed'") == 0
                retried(lane, lambda: serve(lane, at=None))
            assert retried(lane, lambda rows=rows: lane.outcomes(Grant(*rows[0]).says("finish"))) == "finished"

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(play, "abcd", [new_lane() for _ in range(4)]))
    watcher, live, granted = new_lane(), {}, []
    for row in watcher.journal():
        if row["event"] == "granted":
            assert not any(wanted[row["message_id"]] & names for names in live.values()), row
            live[row["fence"]] = wanted[row["message_id"]]
            granted.append(row["message_id"])
        elif row["event"] == "finished":
            del live[row["fence"]]
    assert sorted(granted) == sorted(wanted)
    assert watcher.value(
        "SELECT count(*) FROM lease.journal g JOIN lease.journal f ON f.number = g.number - 1 AND f.xmin = g.xmin"
        " WHERE g.event = 'granted' AND f.event = 'finished'"
    ), "no start was handed over"
