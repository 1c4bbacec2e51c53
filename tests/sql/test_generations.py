"""Generations across crashes and purges."""

import json

import psycopg2
import pytest

from rules import claim, command, request, start

pytestmark = pytest.mark.default

PURGE = "UPDATE lease.kind SET keep_final = '0'; SELECT lease.housekeep()"


def story(lane, name):
    return [(row["event"], row["generation"]) for row in lane.journal(subject=name)]


def test_recurring__ends_a_crashed_run_and_begins_the_next_in_one_decision(lane):
    crashed = lane.grant_of(start("nightly", recurring=True), at=0)
    hosts = [start("nightly", host, recurring=True, min_hold_ms=60000) for host in "ab"]
    answers = lane.decide(start("other"), *hosts, start("last"), at=100)
    assert [answer.outcome for answer in answers] == ["granted", "granted", "held", "granted"]
    assert story(lane, "nightly") == [("granted", 1), ("lapsed", 1), ("failed", 1), ("granted", 2), ("held", 1)]
    journal = lane.journal()
    assert [row["number"] for row in journal] == list(range(1, 8))
    assert [journal[answer.number - 1]["subject"] for answer in answers] == ["other", "nightly", "nightly", "last"]
    assert (journal[3]["fence"], journal[3]["reason"]) == (crashed.fence, "the previous run did not end")
    assert lane.outcomes(crashed.says("finish"), at=100) == "stale"


def test_recurring__follows_a_failure_in_the_same_batch(lane):
    grant = lane.grant_of(start("nightly"), at=0)
    lane.decide(grant.fails(), start("nightly", recurring=True), at=1)
    assert story(lane, "nightly") == [("granted", 1), ("failed", 1), ("failed", 1), ("granted", 2)]


def test_recurring__ends_nothing_while_it_is_queued(lane):
    lane.grant_of(start("nightly", ttl=1000), at=0)
    blocker = lane.grant_of(start("other", resources=["album/1"]), at=5)
    assert lane.outcomes(start("nightly", "b", ["album/1"], recurring=True, wait_ms=60000), at=5) == "waiting"
    assert lane.lease("settlement", "nightly")["state"] == "free"
    lane.decide(blocker.says("finish"), at=6)
    lane.query("SELECT lease.serve_line(10, '2100-01-01 00:00:07Z')")
    assert story(lane, "nightly")[-2:] == [("failed", 1), ("granted", 2)]


def test_recurring__continues_a_generation_that_an_operator_retried(lane):
    lane.decide(lane.grant_of(start("nightly")).fails(retry=False), command("settlement", "retry", "nightly"))
    lane.grant_of(start("nightly", recurring=True))
    assert story(lane, "nightly")[-1] == ("granted", 1)


@pytest.mark.parametrize("again", [None, True])
def test_purged_name__gets_a_new_generation(lane, again):
    for generation in (1, 2, 3):
        lane.decide(lane.grant_of(start("run", again=again)).says("finish"))
        lane.decide(request("item", again=again), command("cleanup", "cancel", "item"))
        assert lane.query("SELECT DISTINCT generation FROM lease.leases") == [(generation,)]
        lane.query(PURGE)


def test_purged_bundle__passes_a_new_generation_to_its_items(lane):
    lane.query("UPDATE lease.kind SET bundle_max = 10 WHERE kind = 'delivery'")
    lane.decide(request("a", kind="delivery"))
    lane.decide(command("delivery", "cancel", "a"))
    lane.decide(request("waiting", kind="delivery"))
    lane.query(PURGE)
    lane.decide(request("a", kind="delivery"), request("b", kind="delivery"))
    lane.decide(command("delivery", "cancel", "b"), claim("w", 5, kind="delivery", bundles=True))
    granted = "SELECT coalesce(bundled_items[1], subject), generation FROM lease.timeline WHERE is_grant ORDER BY 1"
    assert lane.query(granted) == [("a", 2), ("waiting", 1)]
    assert lane.lease("delivery", "b")["generation"] == 2


def test_free_run__is_purged_once_it_has_been_free_for_the_retention(lane):
    for name in ("old", "retried"):
        lane.decide(lane.grant_of(start(name), at=0).fails(retry=name == "old"), at=1)
    lane.decide(command("settlement", "retry", "retried"), at=86400)
    lane.grant_of(start("held"), at=0)
    lane.query("SELECT lease.purge_leases(100, '2100-01-31 12:00Z')")
    assert lane.query("SELECT lease FROM lease.leases ORDER BY 1") == [("held",), ("retried",)]
    lane.grant_of(start("old"), at=31 * 86400)
    assert lane.lease("settlement", "old")["generation"] == 2


@pytest.mark.parametrize(
    "payload, limit",
    [
        ('{"n": 1e5000}', "64 characters"),
        ('{"n": [1e-70]}', "64 characters"),
        (json.dumps({"n": [0] * 20000}), "19900"),
    ],
    ids=["huge", "tiny", "many"],
)
def test_enqueue__refuses_what_no_message_could_carry(lane, payload, limit):
    lane.query("SELECT lease.enqueue('cleanup', 'fine', %s)", (json.dumps({"n": 10**63, "text": "1" * 100}),))
    with pytest.raises(psycopg2.errors.InvalidParameterValue, match=limit):
        lane.query("SELECT lease.enqueue('cleanup', 'x', %s)", (payload,))
