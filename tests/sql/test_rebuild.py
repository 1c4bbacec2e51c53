"""What a rebuild of lease.state journals."""

import itertools
import json

import pytest

from rules import Meanwhile, command, request, start, waits_for_a_lock

pytestmark = pytest.mark.default

HOUR = 3600000
# What a gate takes from the last record of each key.
LAST = """SELECT DISTINCT ON (kind, subject) kind || '/' || subject, state, fence,
                 CASE WHEN fence >= min_fence THEN claim_id::text END, min_fence, generation
            FROM lease.timeline WHERE changes_lease AND (reason IS NOT DISTINCT FROM 'rebuilt') = %s
           ORDER BY kind, subject, number DESC"""


def begin(lane):
    epoch = lane.value("SELECT epoch FROM lease.relay_take('test')")
    lane.query("SELECT lease.relay_advance(%s, 1, '{}', '{}', '{}')", (epoch,))
    lane.query("SELECT lease.begin_rebuild(%s, true)", (epoch,))
    lane.commit()
    return epoch


def step(lane, epoch, limit):
    is_last = lane.value("SELECT is_last FROM lease.continue_rebuild(%s, %s)", (epoch, limit))
    lane.commit()
    return is_last


def rebuild(lane, limit=1000):
    epoch = begin(lane)
    return next(calls for calls in itertools.count(1) if step(lane, epoch, limit))


def last_records(lane, is_rebuilt):
    return {key: tuple(rest) for key, *rest in lane.query(LAST, (is_rebuilt,))}


@pytest.mark.parametrize("limit", [1, 2, 3, 1000])
def test_rebuild__says_of_each_lease_what_its_last_record_said(lane, limit):
    grants = {name: lane.grant_of(start(name, ttl=HOUR)) for name in ("held", "a", "b", "c", "d", "e", "f")}
    lane.decide(grants["a"].says("finish"), grants["b"].says("release"), grants["c"].fails(retry=False))
    lane.decide(command("settlement", "cancel", "d"), grants["f"].says("finish"))
    lane.decide(lane.grant_of(start("f", again=True, ttl=HOUR)).says("release"))
    lane.let_lapse("e")
    lane.reap()
    lane.decide(lane.claim_one("done").says("finish"))
    lane.decide(lane.claim_one("dead").fails(retry=False))
    lane.decide(lane.claim_one("later").fails(delay_ms=HOUR))
    lane.grant_of(start("retried"))
    lane.let_lapse("retried")
    lane.reap()
    lane.decide(lane.grant_of(start("retried")).says("finish"))
    lane.decide(request("waiting", delay_ms=HOUR))
    rebuild(lane, limit)
    assert last_records(lane, True) == last_records(lane, False)
    names = [row["subject"] for row in lane.journal() if row["reason"] == "rebuilt"]
    assert names == ["held", "b", "e", "f", "c", "dead", "d", "later", "waiting", "done", "a", "retried"]


@pytest.mark.parametrize("expire_state", [True, False])
def test_rebuild__has_the_floor_and_the_purged_names_that_it_does_not_cover(lane, expire_state):
    lane.query("UPDATE lease.setting SET expire_state = %s", (expire_state,))
    lane.query("UPDATE lease.kind SET keep_final = '0'")
    old = lane.grant_of(start("old"))
    lane.decide(old.says("release"))
    lane.query("SELECT lease.housekeep()")
    lane.query("UPDATE lease.fence_sample SET at = at - interval '31 days'")
    lane.query("SELECT lease.housekeep()")
    lane.query(
        "SELECT lease.relay_advance(epoch, %s, '{}', '{}', '{}') FROM lease.relay_take('a')", (lane.last_number(),)
    )
    finished, released = lane.grant_of(start("finished")), lane.grant_of(start("released"))
    lane.decide(finished.says("finish"), released.says("release"))
    lane.query("SELECT lease.housekeep()")
    assert lane.query("TABLE lease.lease") == []
    assert lane.value("SELECT count(*) FROM lease.timeline WHERE event = 'purged'") == expire_state
    rebuild(lane, 2)
    floors = {key: row[3] for key, row in last_records(lane, True).items()}
    assert floors == {
        "leasehold/~fence-floor": None,
        "settlement/finished": finished.fence,
        "settlement/released": released.fence + 1,
    }
    floor = lane.value("SELECT payload FROM lease.journal WHERE reason = 'rebuilt' ORDER BY number LIMIT 1")
    assert json.loads(floor) == {"fence_floor": old.fence + 1, "live_fences": []}


def test_rebuild__leaves_the_last_word_to_a_change_that_it_did_not_see(new_lane):
    relay, other = new_lane(), new_lane()
    grant = other.grant_of(start("a", ttl=HOUR))
    epoch = begin(relay)
    other.apply(grant.says("release"))
    stepping = Meanwhile(step, relay, epoch, 10)
    waits_for_a_lock(new_lane(), relay)
    other.commit()
    assert stepping.end()
    assert [(row["state"], row["min_fence"]) for row in relay.journal()[1:]] == [("free", grant.fence + 1)] * 2


def test_rebuild__ends_after_the_record_of_a_lease_that_it_passed_over(lane):
    lane.grant_of(start("first", ttl=HOUR))
    lane.decide(lane.grant_of(start("second")).says("release"))
    epoch = begin(lane)
    assert not step(lane, epoch, 1)
    lane.query("UPDATE lease.state_rebuild SET phase = 2, after_kind = '', after_lease = ''")  # past the held ones
    granted = lane.grant_of(start("second", ttl=HOUR))
    while not step(lane, epoch, 1):
        pass
    number = lane.value("SELECT number FROM lease.timeline WHERE is_grant AND fence = %s", (granted.fence,))
    assert lane.value("SELECT last_number FROM lease.continue_rebuild(%s, 1)", (epoch,)) >= number


def test_rebuild__gives_no_floor_above_a_grant_that_is_not_committed_yet(new_lane):
    relay, starter, keeper = new_lane(), new_lane(), new_lane()
    starter.query("INSERT INTO lease.lease (kind, lease, state) VALUES ('settlement', 'a', 'free')")
    starter.commit()
    epoch = begin(relay)
    keeper.query("SELECT pg_advisory_xact_lock(1279611205, 1)")
    stepping = Meanwhile(step, relay, epoch, 10)
    waits_for_a_lock(new_lane(), relay)
    starting = Meanwhile(starter.grant_of, start("a"))
    waits_for_a_lock(new_lane(), starter)
    keeper.commit()
    fence = starting.end().fence
    assert stepping.end()
    assert max(row["min_fence"] for row in relay.journal()) == fence


def test_rebuild__reads_a_bounded_number_of_rows_in_each_call(new_lane):
    lane = new_lane()
    lane.query(
        """INSERT INTO lease.lease (kind, lease, state, fence, ended_at)
           SELECT 'cleanup', 'f' || n, 'finished', n, now() FROM generate_series(1, 30000) n"""
    )
    epoch = begin(lane)
    read = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_xact_user_tables WHERE relid = 'lease.lease'::regclass"
    for _ in range(12):  # beyond the point at which PostgreSQL turns to generic plans
        before = lane.value(read)
        lane.query("SELECT lease.continue_rebuild(%s, 500)", (epoch,))
        assert lane.value(read) - before <= 28 * 500
        lane.commit()
    assert 4000 <= lane.value("SELECT restated FROM lease.state_rebuilds") < 30000


def test_rebuild__does_not_hide_the_last_event_of_a_case(lane):
    lane.grant_of(start("a"))
    lane.let_lapse("a")
    lane.reap()
    rebuild(lane)
    assert lane.query("SELECT last_event FROM lease.cases") == [("lapsed",)]


def test_first_rebuild__writes_no_lease_if_nothing_was_published(lane):
    lane.grant_of(start("a"))
    epoch = lane.value("SELECT epoch FROM lease.relay_take('test')")
    lane.query("SELECT lease.begin_rebuild(%s, false)", (epoch,))
    assert step(lane, epoch, 10) and len(lane.journal()) == 1
