"""Bundles: examples, and random commands against a model that knows only items."""

import dataclasses
import json
import os
import random

import psycopg2
import pytest

from bundle_commands import KIND, bulk, finish, opt_in, states, take
from pages import snippet
from rules import Meanwhile, claim, command, moment, request, resolve, waits_for_a_lock


def test_requests__fill_bundles_up_to_their_size_and_bytes(lane):
    opt_in(lane, 10)
    for name in "aab":
        assert lane.outcomes(request(name, kind=KIND), at=0) == "requested"
    lane.decide(bulk("bcdefghijkl"), at=0)
    assert ["".join(grant.names) for grant in take(lane, 5)] == ["abcdefghij", "kl"]
    lane.decide(bulk("mnopqrstuv", json.dumps({"x": "가" * 10900})), at=0)
    assert lane.value("SELECT max(octet_length(payload::text)) FROM lease.lease") < 262144
    assert "".join(sorted(name for grant in take(lane, 10) for name in grant.names)) == "mnopqrstuv"


def test_query_for_lost_results__names_each_finished_item(lane):
    opt_in(lane)
    lane.decide(bulk(["a", "b", "정산"]), at=0)
    lane.decide(finish(take(lane, 1)[0], ["정산"]), at=0)
    lane.decide(finish(take(lane, 1)[0]), at=0)
    lane.query("SELECT lease.begin_rebuild(epoch, true) FROM lease.relay_take('a')")
    assert [row[3] for row in lane.query(snippet("new-kafka.md", "lost-results"))] == ["a", "b", "정산"]


def test_finish__retries_only_the_failed_items_with_their_payload(lane):
    opt_in(lane)
    lane.decide(bulk(['a"\\', "b", "정산"], '{"n":1.10}'), at=0)
    (grant,) = take(lane, 1)
    number = lane.decide(finish(grant, ["정산"]), at=0).number
    assert lane.value("SELECT payload::json FROM lease.journal WHERE number = %s", (number,)) == {
        "finished": ['a"\\', "b"],
        "failed": ["정산"],
    }
    assert lane.journal(subject="정산")[0]["reason"] == "no access"
    assert [grant.subject for grant in take(lane, 5)] == ["정산"]
    assert lane.query("SELECT attempt, payload::text FROM lease.lease WHERE items IS NULL") == [(2, '{"n":1.10}')]


@pytest.mark.parametrize(
    "failed",
    [
        None,
        {},
        [1],
        [{"items": [2]}],
        [{"items": [0, 0]}],
        [{"items": ["a"]}],
        [{"items": [-1]}],
        [{"items": [0], "retry": "no"}],
    ],
)
def test_finish__without_a_clear_list_finishes_nothing(lane, failed):
    opt_in(lane)
    lane.decide(bulk("ab"), at=0)
    assert lane.outcomes(take(lane, 1)[0].says("finish", payload=json.dumps({"failed": failed})), at=0) == "malformed"
    assert set(states(lane).values()) == {("held", 1)}


def test_workers__that_do_not_know_bundles_get_none(lane):
    assert lane.outcomes(claim("old", 5, wait_ms=60000, kind=KIND), at=0) == "waiting"
    opt_in(lane)
    assert lane.outcomes(bulk("ab"), claim("old", 5, kind=KIND), request("~bundle/9", kind=KIND), at=0) == [
        "answered",
        "malformed",
        "malformed",
    ]
    assert lane.grants_after(0) == []


@pytest.mark.parametrize(
    "kind, size, cause",
    [("cleanup", 5, "resources"), ("settlement", 5, "pool"), (KIND, 1001, "1000"), (KIND, None, "turned off")],
)
def test_opting_in__is_refused_with_the_reason(lane, kind, size, cause):
    opt_in(lane)
    with pytest.raises(psycopg2.errors.InvalidParameterValue, match=cause):
        lane.query("UPDATE lease.kind SET bundle_max = %s WHERE kind = %s", (size, kind))


def test_an_item_that_kills_workers__ends_dead_alone(lane):
    """Its worker loses everything else that it holds."""
    opt_in(lane, 1000)
    lane.query("UPDATE lease.kind SET attempts_max = 3")
    lane.decide(bulk([str(i) for i in range(1000)]), at=0)
    at = 0
    while grants := take(lane, 8, at):
        if any("437" in grant.names for grant in grants):
            at += 100
        else:
            lane.decide(*map(finish, grants), at=at)
    ended = states(lane)
    assert len(ended) == 1000 and {name: state for name, state in ended.items() if state[0] != "finished"} == {
        "437": ("dead", 3)
    }


def test_many_expired_items__do_not_hide_the_bundles_behind_them(lane):
    opt_in(lane)
    lane.query(
        "INSERT INTO lease.lease (kind, lease, state, holder, claim_id, fence, attempt, ready_at)"
        " SELECT %s, 'expired-' || i, 'ready', 'gone', gen_random_uuid(), nextval('lease.fence'), 1, '2000-01-01'"
        "   FROM generate_series(1000, 2500) i",
        (KIND,),
    )
    lane.decide(bulk("ab"), at=0)
    assert [grant.names for grant in take(lane, 8)] == [["expired-1000"], ["a", "b"]]


def test_resolve__cannot_finish_a_bundle(lane):
    opt_in(lane)
    lane.decide(bulk("ab"))
    assert lane.outcomes(resolve(KIND, lane.value("SELECT lease FROM lease.lease"), "done")) == "malformed"


def test_expired_bundles__are_split_only_as_far_as_workers_ask(lane):
    opt_in(lane, 100)
    lane.decide(bulk([str(i) for i in range(1200)]), at=0)
    take(lane, 12)
    assert lane.reap(at=100)[0] == 12
    whole = "SELECT count(*) FROM lease.leases WHERE state = 'ready' AND items = 100"
    assert [len(grant.names) for grant in take(lane, 1, 100)] == [10] and lane.value(whole) == 11
    assert {len(grant.names) for grant in take(lane, 500, 100)} == {10} and lane.value(whole) == 1


@pytest.mark.parametrize("outage", [False, True])
def test_late_finish__counts_and_its_failed_items_use_an_attempt(lane, outage):
    opt_in(lane)
    lane.query("UPDATE lease.kind SET backoff_base_ms = 1000")
    lane.decide(bulk("abc"), at=0)
    (grant,) = take(lane, 1)
    if outage:
        lane.query("SELECT lease.record_outage('no_coordinator', NULL, %s, %s)", (moment(1), moment(90)))
    lane.reap(at=100)
    assert lane.journal()[-1]["reason"] == ("outage" if outage else "split")
    assert lane.outcomes(finish(grant, ["b"]), at=200) == "finished"
    assert states(lane) == {"a": ("finished", 1), "b": ("ready", 1), "c": ("finished", 1)}
    assert lane.lease(KIND, "b")["ready_at"] == moment(201)


def test_late_finish__is_stale_once_a_part_is_granted(lane):
    opt_in(lane)
    lane.decide(bulk("abc"), at=0)
    (grant,) = take(lane, 1)
    assert [part.names for part in take(lane, 1, 100)] == [["a"]]
    assert lane.outcomes(finish(grant), at=100) == "stale"


def test_single_requests__log_little_more_than_without_bundles(new_lane):
    lane = new_lane()
    opt_in(lane, 1000)
    payloads = {f"n{n}": json.dumps({"text": os.urandom(900).hex()}) for n in range(80)}

    def logged(kind):
        """By this session alone: other tests use the same server."""
        total = 0
        for name, payload in payloads.items():
            inputs = json.dumps([{"kind": kind, "command": "request", "subject": name, "payload": payload}])
            plan = lane.value("EXPLAIN (ANALYZE, WAL, FORMAT JSON) SELECT lease.apply(%s)", (inputs,))
            total += plan[0]["Plan"]["WAL Bytes"]
            lane.commit()
        return total

    assert logged(KIND) < 3 * logged("cleanup")
    assert lane.value("SELECT payload FROM lease.read_payload(%s, 'n79')", (KIND,)) == json.loads(payloads["n79"])
    lane.decide(command(KIND, "cancel", "n40"))
    lane.decide(request("last", kind=KIND))
    assert [name for grant in take(lane, 5, None) for name in grant.names] == [
        *sorted(set(payloads) - {"n40"}, key=list(payloads).index),
        "last",
    ]
    assert lane.query("TABLE lease.bundle_tail") == []


def test_two_lanes__make_one_item_of_one_name(new_lane):
    a, b = new_lane(), new_lane()
    opt_in(a)
    a.apply(bulk("ab"))
    other = Meanwhile(b.decide, request("a", kind=KIND, delay_ms=5), bulk("bc"))
    waits_for_a_lock(new_lane(), b)
    a.commit()
    other.end()
    assert sorted(states(a)) == ["a", "b", "c"]


def test_purge__forgets_items_with_their_lease(lane):
    opt_in(lane)
    lane.decide(bulk("abc"))
    lane.decide(finish(take(lane, 1, None)[0], ["b"]))
    lane.query("UPDATE lease.kind SET keep_final = '0'; SELECT lease.housekeep()")
    assert lane.query("SELECT lease FROM lease.bundled_item") == [("b",)]
    lane.decide(finish(take(lane, 1, None)[0]))
    lane.query("SELECT lease.housekeep()")
    assert lane.query("SELECT lease FROM lease.bundled_item UNION ALL SELECT lease FROM lease.lease") == []


@dataclasses.dataclass
class Item:
    state: str = "ready"
    attempt: int = 0
    grant: object = None
    is_late: bool = False  # its bundle has expired, and can still be finished


class Model:
    """What each command does to each item. Only which items share a grant is taken from the database."""

    ATTEMPTS = 3
    ENDED = ("finished", "dead", "cancelled")

    def __init__(self):
        self.items = {}

    def request(self, name, again=False):
        if name not in self.items or again and self.items[name].state in self.ENDED:
            self.items[name] = Item()

    def expire(self, grant):
        for item in self.under(grant).values():
            item.is_late = True
        self.release(grant)

    def is_whole(self, grant):
        """Whether an expired bundle's items are all as it left them."""
        return all(self.items[name].grant is grant and self.items[name].is_late for name in grant.names)

    def resume(self, grant):
        for name in grant.names:
            self.items[name] = Item("held", self.items[name].attempt + 1, grant)

    def granted(self, grant):
        for name in grant.names:
            assert self.items[name].state == "ready"
            self.items[name] = Item("held", self.items[name].attempt + 1, grant)

    def under(self, grant):
        return {name: item for name, item in self.items.items() if item.grant is grant and item.state == "held"}

    def end(self, grant, failed, retry=True):
        for name, item in self.under(grant).items():
            item.state = (
                "finished" if name not in failed else "ready" if retry and item.attempt < self.ATTEMPTS else "dead"
            )

    def release(self, grant):
        for item in self.under(grant).values():
            item.state, item.attempt = "ready", item.attempt - 1

    def cancel(self, name):
        item = self.items.get(name)
        if item and item.state not in self.ENDED:
            if item.state == "held" and item.grant.is_bundle:
                self.release(item.grant)
            item.state, item.is_late = "cancelled", False

    def retry(self, name):
        if name in self.items and self.items[name].state in ("dead", "cancelled"):
            self.items[name] = Item()


def is_split(lane, grant):
    return lane.lease(KIND, grant.subject)["state"] == "cancelled"


@pytest.mark.parametrize("steps", [200, 500])
def test_random_commands__do_to_each_item_what_the_model_does(lane, steps):
    seed = int(os.environ.get("LEASE_TEST_SEED", random.randrange(2**32)))
    print("LEASE_TEST_SEED", seed)
    chance, model, grants, at = random.Random(seed), Model(), [], 0
    opt_in(lane, 25)
    lane.query("UPDATE lease.kind SET attempts_max = %s", (Model.ATTEMPTS,))
    for step in range(steps):
        names = [str(step * 2 + chance.randrange(-60, 60)) for _ in range(30)]
        word = chance.choice(
            [
                "bulk",
                "again",
                "cancel",
                "retry",
                "claim",
                "claim",
                "finish",
                "finish",
                "finish",
                "fail",
                "release",
                "expire",
            ]
        )
        if word == "bulk":
            lane.decide(bulk(names[1:]), request(names[0], kind=KIND), at=at)
            for name in names:
                model.request(name)
        elif word == "again":
            lane.decide(request(names[0], kind=KIND, again=True), at=at)
            model.request(names[0], again=True)
        elif word in ("cancel", "retry"):
            lane.decide(*(command(KIND, word, name) for name in names[:3]), at=at)
            for name in names[:3]:
                getattr(model, word)(name)
        elif word == "claim":
            for grant in take(lane, 30, at):
                model.granted(grant)
                grants.append(grant)
        elif word == "expire":
            at += 100
            lane.reap(at=at)
            for grant in grants:
                model.expire(grant) if grant.is_bundle else model.end(grant, grant.names)
            grants = [grant for grant in grants if grant.is_bundle][-3:]  # their holders go on talking
        else:
            for grant in chance.sample(grants, min(len(grants), 6)):
                failed, retry = (
                    [name for name in grant.names if word == "fail" or chance.random() < 0.2],
                    chance.random() < 0.8,
                )
                said = {
                    "finish": finish(grant, failed, retry),
                    "fail": grant.fails(retry),
                    "release": grant.says("release"),
                }
                if word == "finish" and model.is_whole(grant) and not is_split(lane, grant):
                    model.resume(grant)
                assert (lane.outcomes(said[word], at=at) in ("stale", "final", "lapsed")) == (not model.under(grant))
                model.release(grant) if word == "release" else model.end(grant, failed, retry)
        if step % 10 == 9:
            assert states(lane) == {name: (item.state, item.attempt) for name, item in model.items.items()}, step
