"""Reruns through races, bundles and restores. The reference model covers single commands and expiries."""

import json

import pytest

from bundle_commands import KIND, bulk, finish, opt_in, take
from rules import Meanwhile, claim, command, moment, request, waits_for_a_lock


def turn(lane, is_on=True):
    lane.query("UPDATE lease.kind SET rerun = %s WHERE mode = 'pool'", (is_on,))
    lane.commit()


def save(version, name="p", **fields):
    return request(name, again=True, payload=json.dumps({"v": version}), **fields)


def item(lane, name="p"):
    sql = "SELECT state, coalesce(generation, 1), payload -> 'v' FROM lease.lease WHERE lease = %s"
    return lane.query(sql, (name,))[0]


def test_other_kinds__refuse_as_before(lane):
    grant = lane.claim_one("p")
    assert lane.outcomes(save(2), grant.says("finish")) == ["held", "finished"]
    assert item(lane)[0] == "finished"


def test_saves__give_one_rerun_with_the_newest_payload(lane):
    turn(lane)
    lane.decide(save(1), save(2))
    lane.decide(claim("w", 9, wait_ms=600000))
    assert item(lane) == ("held", 1, 2)
    lane.query(
        "SELECT lease.enqueue('cleanup', 'p', jsonb_build_object('v', v), again => true) FROM unnest('{3,4}'::int[]) v"
    )
    lane.query("SELECT lease.serve_enqueued(9)")
    turn(lane, False)  # what was accepted still runs
    lane.decide(lane.grants_after(0)[-1].says("finish"))
    assert item(lane) == ("held", 2, 4)
    lane.decide(lane.grants_after(0)[-1].says("finish"))
    assert item(lane) == ("finished", 2, 4)


def test_a_save__is_not_lost_in_a_race_with_the_finish(new_lane):
    a, b, watcher = new_lane(), new_lane(), new_lane()
    turn(a)
    for name, order in (("p", 1), ("q", -1)):
        first, second = (save(2, name), a.claim_one(name, worker=name).says("finish"))[::order]
        a.apply(first)
        other = Meanwhile(b.decide, second)
        waits_for_a_lock(watcher, b)
        a.commit()
        other.end()
        assert item(a, name) == ("ready", 2, 2)
        a.decide(command("cleanup", "cancel", name))


@pytest.mark.parametrize("fate", ["finished", "dead alone", "all dead", "split"])
def test_an_item_in_a_bundle__runs_again_alone(lane, fate):
    turn(lane)
    opt_in(lane)
    lane.decide(bulk(["p", *map(str, range(30))]), at=0)
    (grant,) = take(lane, 1)
    assert lane.outcomes(save(2, kind=KIND), at=0) == "requested"
    if fate == "split":
        lane.decide(grant.fails(), at=0)
        lane.decide(*map(finish, take(lane, 20)), at=0)
    elif fate == "all dead":
        lane.decide(grant.fails(retry=False), at=0)
    else:
        lane.decide(finish(grant, ["p"] if fate == "dead alone" else [], retry=False), at=0)
    assert item(lane) == ("ready", 2, 2)
    assert [grant.names for grant in take(lane, 20)] == [["p"]]


def restore(lane, *records):
    rows = [
        {"number": 100 + n, "kind": "cleanup", "lease": "p", "outcome": "any", "min_fence": 50, **record}
        for n, record in enumerate(records)
    ]
    lane.query("SELECT lease.add_lost_records(%s)", (json.dumps(rows, default=str),))
    lane.query("SELECT lease.recover(%s)", (moment(1),))


LOST_END = [{"state": "finished"}, {"state": "ready", "generation": 2}]


def test_restore__begins_a_pending_rerun_unless_it_has_ended(lane):
    turn(lane)
    lane.claim_one("p", at=0)
    lane.decide(save(2), at=0)
    restore(lane, *LOST_END, {"state": "finished", "generation": 2})
    assert item(lane)[:2] == ("finished", 2)
    lane.rollback()
    restore(lane, *LOST_END)
    assert item(lane) == ("ready", 2, 2)


def test_restore__replays_a_save_whose_rerun_had_not_ended(lane):
    turn(lane)
    lane.claim_one("p", at=0)
    lost = save(2)
    restore(lane, {"min_fence": None, "command": {**lost, "type": "cleanup.request"}}, *LOST_END)
    assert (lane.outcomes(lost, at=1), item(lane)) == ("requested", ("ready", 2, 2))
