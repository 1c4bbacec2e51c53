"""Requests with a serial: a repeat begins nothing, and a higher serial is new work."""

import itertools
import json
import unicodedata

import pytest

from rules import claim, command, moment, request

pytestmark = pytest.mark.default

KIND = "delivery"
workers = (f"w{number}" for number in itertools.count())


@pytest.fixture(params=["single", "bundled", "rerun"])
def pool(request, lane):
    change = {"single": "rerun = NULL", "bundled": "bundle_max = 100", "rerun": "bundle_max = 100, rerun = true"}
    lane.query(f"UPDATE lease.kind SET {change[request.param]} WHERE kind = %s", (KIND,))
    return lane


def forwarded(lane, serials, **fields):
    """`serials` are seconds on the test's clock."""
    zero = lane.value("SELECT (extract(epoch FROM %s::timestamptz) * 1e6)::bigint", (moment(0),))
    values = [zero + seconds * 10**6 for seconds in serials.values()]
    payloads = [json.dumps({"n": seconds}) for seconds in serials.values()]
    return command(KIND, "request", "outbox", names=list(serials), payloads=payloads, serials=values, **fields)


def send(lane, serials, at=0, **fields):
    """The names that have ended or are refused."""
    answer = lane.decide(forwarded(lane, serials, **fields), at=at)
    items = lane.value("SELECT payload::json FROM lease.journal WHERE number = %s", (answer.number,))
    return {one["lease"]: one.get("reason", one["outcome"]) for one in items if one["outcome"] != "requested"}


def take(lane, at=0):
    number = lane.last_number()
    lane.decide(claim(next(workers), 100, kind=KIND, bundles=True), at=at)
    return lane.grants_after(number)


def work(lane, at=0):
    """Finishes what is ready, and returns the serial in the payload of each item."""
    done = {}
    for grant in take(lane, at):
        payload = lane.value("SELECT payload FROM lease.lease WHERE lease = %s", (grant.subject,))
        items = payload.get("items", [{"lease": grant.subject, "payload": payload}])
        done |= {one["lease"]: one["payload"]["n"] for one in items}
        assert lane.outcomes(grant.says("finish", payload='{"failed":[]}'), at=at) == "finished"
    return done


def generation_of(lane, name):
    bundle = lane.query("SELECT bundle FROM lease.bundled_item WHERE lease = %s AND bundle IS NOT NULL", (name,))
    return lane.lease(KIND, bundle[0][0] if bundle else name)["generation"]


def test_a_repeat__begins_nothing_and_learns_of_the_end(pool):
    pool.decide(forwarded(pool, {"a": 1}), forwarded(pool, {"a": 1, "b": 1}), at=0)
    assert send(pool, {"a": 1, "b": 1}) == {}
    assert work(pool) == {"a": 1, "b": 1}
    assert send(pool, {"a": 1, "b": 1}, again=True) == {"a": "final", "b": "final"}
    assert work(pool) == {}


def test_a_higher_serial__is_new_work_and_a_late_lower_one_is_not(pool):
    send(pool, {"a": 1, "b": 1})
    work(pool)
    assert send(pool, {"a": 2}) == {}
    assert send(pool, {"a": 1}) == {"a": "superseded"}
    assert work(pool) == {"a": 2}
    assert generation_of(pool, "a") == 2
    assert (send(pool, {"a": 1}), send(pool, {"a": 2, "b": 1})) == ({"a": "superseded"}, {"a": "final", "b": "final"})
    assert work(pool) == {}


@pytest.mark.parametrize("pool", ["bundled", "rerun"], indirect=True)
def test_names_that_are_sent_again__share_a_bundle_of_a_later_generation(pool):
    names = [f"file-{number}" for number in range(60)]
    send(pool, dict.fromkeys(names, 1))
    pool.decide(*(command(KIND, "cancel", name) for name in names[:20]), at=0)
    work(pool)
    for serial in 2, 3:
        assert send(pool, dict.fromkeys(names, serial)) == {}
        assert pool.query("SELECT items FROM lease.lease WHERE state = 'ready'") == [(60,)]
        assert {generation_of(pool, name) for name in names} == {serial}
        assert send(pool, dict.fromkeys(names, serial)) == {} and work(pool) == dict.fromkeys(names, serial)
        assert set(send(pool, dict.fromkeys(names, serial)).values()) == {"final"}
    assert pool.value("SELECT sum(items - moved_out) FROM lease.lease WHERE state = 'finished'") == 60


def test_names_that_are_sent_again__share_a_request_with_new_and_failed_ones(pool):
    send(pool, {"failed": 1})
    pool.decide(take(pool)[0].fails(), at=0)
    send(pool, {"a": 1, "b": 1})
    work(pool, at=3600)
    serials = {"a": 2, "new": 2, "failed": 2, "b": 2}
    assert send(pool, serials, at=3600, verbatim=True) == {} and work(pool, at=3600) == serials


@pytest.mark.parametrize("shares_the_batch", [False, True])
def test_the_item_of_another_request__is_not_taken_for_its_own(pool, shares_the_batch):
    direct = request("a", kind=KIND, payload='{"n":0}')
    for batch in [[direct, forwarded(pool, {"a": 1})]] if shares_the_batch else [[direct], [forwarded(pool, {"a": 1})]]:
        pool.decide(*batch, at=0)
    assert work(pool) == {"a": 0}
    assert send(pool, {"a": 1}) == {}
    assert work(pool) == {"a": 1}


def test_a_dead_item__ends_only_when_it_is_dismissed(pool):
    send(pool, {"a": 1})
    pool.decide(take(pool)[0].fails(retry=False), at=0)
    assert send(pool, {"a": 1}) == send(pool, {"a": 2}) == {} and work(pool) == {}
    pool.decide(command(KIND, "dismiss", "a"), at=0)
    assert send(pool, {"a": 1}) == {"a": "final"}


def test_a_cancel__ends_one_item(pool):
    send(pool, {"a": 1, "b": 1, "c": 1})
    pool.decide(command(KIND, "cancel", "a"), at=0)
    assert send(pool, {"a": 1, "b": 1, "c": 1}) == {"a": "not_begun"}
    assert work(pool) == {"b": 1, "c": 1}


def test_a_retry__does_not_bring_a_cancelled_item_back(pool):
    send(pool, {"a": 1, "b": 1})
    pool.decide(command(KIND, "cancel", "a"), at=0)
    assert pool.outcomes(command(KIND, "retry", "a"), at=0) == "out_of_step"
    assert pool.journal()[-1]["reason"] == "needs_requeue"
    assert work(pool) == {"b": 1}


@pytest.mark.parametrize("ending", ["holds", "fails", "releases"])
def test_a_cancel_after_a_grant__may_have_begun(pool, ending):
    send(pool, {"a": 1, "b": 1})
    for grant in take(pool) if ending != "holds" else take(pool)[:0]:
        pool.decide(grant.fails() if ending == "fails" else grant.says("release"), at=0)
    pool.decide(command(KIND, "cancel", "a"), at=0)
    assert send(pool, {"a": 1}) == {"a": "final"}


def test_a_repeat_after_the_purge__is_refused(pool):
    later = 31 * 86400
    send(pool, {"a": 1, "b": 1})
    work(pool)
    send(pool, {"b": 2}, at=86400 * 10)
    pool.query("UPDATE lease.setting SET dedup_switched_at = %s", (moment(later),))
    pool.query("SELECT lease.purge_leases(100, %s)", (moment(later),))
    assert pool.query("SELECT lease FROM lease.item_serial") == [("b",)]
    assert send(pool, {"a": 1, "b": 2}, at=later) == {"a": "purged"}
    assert send(pool, {"a": later}, at=later) == {}
    assert work(pool, at=later) == {"a": later, "b": 2}


@pytest.mark.parametrize("is_replay", [False, True])
def test_a_request_that_ended_in_lost_history__does_not_run_again(pool, is_replay):
    """A replay is known even if its sender's clock is ahead of the restore."""
    serial, message = 500 if is_replay else 1, {"source": "/leasectl", "message_id": "lost"}
    sent = {"source": "/leasectl", "id": "lost", "type": f"{KIND}.request"}
    lost = [
        {"number": 1, "outcome": "answered", "kind": KIND, "lease": "outbox", "command": sent},
        {"number": 2, "outcome": "finished", "kind": KIND, "lease": "a", "state": "finished", "min_fence": 1},
    ]
    pool.query("SELECT lease.add_lost_records(%s), lease.recover(%s)", (json.dumps(lost), moment(100)))
    pool.query("UPDATE lease.identity SET jumped_at = %s", (moment(100),))
    assert send(pool, {"a": serial, "b": serial}, at=100, **message if is_replay else {}) == {"a": "recovered"}
    assert work(pool, at=100) == {"b": serial}
    assert send(pool, {"a": 600}, at=100) == {}
    assert work(pool, at=100) == {"a": 600}


def test_verbatim__admits_both_forms_of_a_name(pool):
    names = {"계약서": 1, unicodedata.normalize("NFD", "계약서"): 2}
    assert list(send(pool, names).values()) == ["not_allowed_characters"]
    assert send(pool, names, verbatim=True) == {}
    assert work(pool) == names
