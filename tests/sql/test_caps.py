"""max_held through races, queues and bundles. The reference model covers single commands and expiries."""

import itertools

import pytest

from bundle_commands import KIND, bulk, finish, opt_in, states, take
from rules import Meanwhile, claim, command, moment, request, start, waits_for_a_lock


def cap(lane, kind, most):
    lane.query("UPDATE lease.kind SET max_held = %s WHERE kind = %s", (most, kind))
    lane.commit()


def held(lane):
    return [name for (name,) in lane.query("SELECT lease FROM lease.leases WHERE state = 'held' ORDER BY 1")]


def serve(lane, at):
    number = lane.last_number()
    lane.query("SELECT lease.serve_line(20, %s)", (moment(at),))
    return lane.grants_after(number)


@pytest.mark.default
def test_items__get_the_room_that_an_end_or_a_change_makes(lane):
    cap(lane, "cleanup", 2)
    lane.decide(*map(request, "abcdefg"), claim("w1", 1), claim("w2", 9, wait_ms=900000), at=0)
    assert held(lane) == ["a", "b"]
    lane.decide(lane.grants_after(0)[0].says("finish"), at=1)
    assert held(lane) == ["b", "c"]
    cap(lane, "cleanup", 1)
    lane.decide(lane.grants_after(0)[1].says("finish"), at=2)
    assert held(lane) == ["c"]
    assert lane.reap(at=600) == (1, 1)
    cap(lane, "cleanup", None)
    assert lane.reap(at=600) == (0, 4)


@pytest.mark.parametrize(
    ("kind", "first", "second", "refusal"),
    [("cleanup", claim("w1", 1), claim("w2", 1), "empty"), ("settlement", start("a"), start("b"), "busy")],
)
def test_two_lanes__do_not_share_the_last_place(new_lane, kind, first, second, refusal):
    a, b, watcher = new_lane(), new_lane(), new_lane()
    cap(a, kind, 1)
    a.decide(request("a"), request("b"))
    assert a.apply(first).outcome == "granted"
    other = Meanwhile(b.outcomes, second)
    waits_for_a_lock(watcher, b)
    a.commit()
    assert other.end() == refusal


def test_a_new_cap__waits_for_batches_that_do_not_know_it(new_lane):
    a, operator, watcher = new_lane(), new_lane(), new_lane()
    number = a.apply(start("a")).number
    change = Meanwhile(cap, operator, "settlement", 1)
    waits_for_a_lock(watcher, operator)
    a.commit()
    change.end()
    assert a.value("SELECT capped_after FROM lease.kinds WHERE max_held = 1") == number


def test_a_run_past_its_expiry__counts_while_its_renewal_may_commit(new_lane):
    a, b, watcher = new_lane(), new_lane(), new_lane()
    cap(a, "settlement", 1)
    assert a.apply(a.grant_of(start("a", ttl=1000), at=0).says("renew"), at=0.9).outcome == "renewed"
    other = Meanwhile(b.outcomes, start("b"), at=1.1)
    waits_for_a_lock(watcher, b)
    a.commit()
    assert (other.end(), b.outcomes(start("b"), at=2)) == ("busy", "granted")


def test_queued_runs__get_room_in_order_and_at_once(lane):
    cap(lane, "settlement", 1)
    grant = lane.grant_of(start("first"), at=0)
    assert lane.outcomes(*(start(name, wait_ms=9000) for name in "cabd"), at=0) == ["waiting"] * 4
    for name in "ca":
        assert lane.value("SELECT tried FROM lease.serve_line(20, %s)", (moment(0),)) == 0
        assert lane.outcomes(grant.says("finish"), start("late"), at=0) == ["finished", "busy"]
        assert lane.journal()[-1]["reason"] == "max_held"
        (grant,) = serve(lane, 0)
        assert grant.subject == name
    cap(lane, "settlement", None)
    assert [grant.subject for grant in serve(lane, 0)] == ["b", "d"]


def test_a_queued_run__keeps_no_room_while_something_else_blocks_it(lane):
    cap(lane, "settlement", 1)
    lane.grant_of(start("w", resources=["file/1"], kind="file-write"), at=0)
    grant = lane.grant_of(start("first"), at=0)
    lane.decide(start("blocked", resources=["file/1"], wait_ms=9000), start("next", wait_ms=9000), at=0)
    lane.decide(grant.says("finish"), at=0)
    assert [grant.subject for grant in serve(lane, 0) + serve(lane, 0)] == ["next"]


@pytest.mark.parametrize("most", [1, 7, 25])
@pytest.mark.parametrize("is_capped_first", [True, False])
def test_bundles__count_as_their_items_and_all_get_done(lane, most, is_capped_first):
    names = [f"n{n}" for n in range(45)]
    opt_in(lane, 20)
    cap(lane, KIND, most if is_capped_first else None)
    lane.decide(bulk(names[:41]), at=0)
    lane.decide(bulk(names[41:]), command(KIND, "request", "single", again=True), at=0)
    cap(lane, KIND, most)
    for at in itertools.count(0, 4000):
        grants = take(lane, 2, at) + take(lane, 2, at)
        assert sum(len(grant.names) for grant in grants) <= most
        if not grants:
            break
        if at > 0:  # the first grants expire
            lane.decide(*map(finish, grants), at=at)
    assert {state for state, _ in states(lane).values()} == {"finished"}
    assert len(states(lane)) == 46
