"""Generations, cancel, retry, pause, enqueue and bulk requests."""

import json

import psycopg2
import pytest

from rules import Meanwhile, claim, command, moment, request, resolve, start, waits_for_a_lock


def act(word, name, kind="cleanup"):
    return command(kind, word, name, holder="ann", why="정리")


def test_again__begins_a_generation_with_fresh_steps_and_attempts(lane):
    first = lane.grant_of(start("night", again=True, payload='{"a": 1}'), at=0)
    assert lane.outcomes(first.says("advance", step="calculated"), start("night", again=True), at=0) == [
        "advanced",
        "held",
    ]
    assert lane.outcomes(first.says("finish"), start("night"), at=0) == ["finished", "final"]
    second = lane.grant_of(start("night", again=True), at=1)
    row = lane.lease("settlement", "night")
    assert (row["generation"], row["attempt"], row["step"]) == (2, 1, None) and second.fence > first.fence
    assert lane.value("SELECT payload FROM lease.lease") is None
    assert lane.outcomes(first.says("finish"), second.fails(), start("night", again=True), at=1) == [
        "stale",
        "failed",
        "granted",
    ]
    assert lane.journal()[-1]["generation"] == 2  # it had not ended


@pytest.mark.parametrize("between", [False, True], ids=["purged", "purged and started without again"])
def test_again__repeats_no_generation_after_a_purge(lane, between):
    for _ in range(2):
        lane.decide(lane.grant_of(start("month", again=True)).says("finish"))
    lane.query("UPDATE lease.kind SET keep_final = '0'; SELECT lease.housekeep()")
    assert lane.lease("settlement", "month") is None
    if between:
        lane.decide(lane.grant_of(start("month")).says("finish"))
    lane.grant_of(start("month", again=True))
    assert lane.lease("settlement", "month")["generation"] == 3 + between


def test_min_hold__refuses_a_second_host_until_it_has_passed(lane):
    lane.decide(lane.grant_of(start("cron"), at=0).says("finish"), at=1)
    assert lane.outcomes(start("cron", again=True, min_hold_ms=60000), at=59) == "held"
    assert lane.journal()[-1]["reason"] == "min_hold"
    assert lane.outcomes(start("cron", again=True, min_hold_ms=60000), at=60) == "granted"


def test_min_hold__outlasts_a_crashed_run(lane):
    lane.grant_of(start("cron", ttl=1000), at=0)
    assert lane.outcomes(start("cron", again=True, min_hold_ms=60000), at=59) == "held"


def test_queue__serves_several_waiters_for_one_name_in_order(lane):
    grant = lane.grant_of(start("cron"), at=0)
    for holder in ("b", "a", "c"):
        assert lane.outcomes(start("cron", holder=holder, again=True, wait_ms=9000), at=0) == "waiting"
    for holder in ("b", "a", "c"):
        number = lane.decide(grant.says("finish"), at=1).number
        assert lane.outcomes(start("cron", holder="late", again=True), at=1) == "held"
        lane.query("SELECT lease.serve_line(20, %s)", (moment(1),))
        (grant,) = lane.grants_after(number)
        assert grant.holder == holder


def test_release__of_a_free_lease_is_refused(lane):
    grant = lane.grant_of(start("s"))
    assert lane.outcomes(grant.fails(), resolve("settlement", "s", "release", fence=grant.fence)) == [
        "failed",
        "out_of_step",
    ]


def test_retry__keeps_payload_and_generation_but_not_the_expired_holder(lane):
    lane.query("UPDATE lease.kind SET attempts_max = 1")
    grant = lane.claim_one("f", at=0)
    assert lane.outcomes(act("retry", "f"), grant.says("finish"), at=100) == ["retried", "stale"]
    assert lane.journal()[-2]["operator"] == {"actor": "ann", "reason": "정리"}
    assert lane.query("SELECT state, attempt, generation, payload FROM lease.lease") == [
        ("ready", 0, None, {"path": "a"})
    ]


def test_cancel__frees_resources_and_raises_the_floor(lane):
    grant = lane.claim_one("f")
    assert lane.outcomes(act("cancel", "f"), start("w", resources=["file/f"])) == ["cancelled", "granted"]
    assert lane.journal(subject="f")[-1]["min_fence"] == grant.fence + 1


def test_cancel__races_claim_and_finish(new_lane):
    a, b, watcher = new_lane(), new_lane(), new_lane()

    def race(first, second):
        won = a.apply(first).outcome
        other = Meanwhile(b.outcomes, second)
        waits_for_a_lock(watcher, b)
        a.commit()
        return won, other.end()

    assert race(a.claim_one("1").says("finish"), act("cancel", "1")) == ("finished", "final")
    assert race(act("cancel", "2"), a.claim_one("2").says("finish")) == ("cancelled", "stale")
    a.decide(request("3"))
    assert race(act("cancel", "3"), claim("w2", 1)) == ("cancelled", "empty")
    number = a.decide(request("4")).number
    assert race(claim("w3", 1), act("cancel", "4")) == ("granted", "cancelled")
    assert a.outcomes(a.grants_after(number)[0].says("finish")) == "stale"
    a.decide(request("5"))
    assert race(act("pause", "cleanup"), claim("w4", 1)) == ("paused", "empty")


def test_pause__stops_grants_but_not_requests_or_holders(lane):
    grant = lane.claim_one("held")
    commands = act("pause", "cleanup"), request("f"), claim("w2", 1, wait_ms=600000), grant.says("finish")
    assert lane.outcomes(*commands) == ["paused", "requested", "waiting", "finished"]
    assert lane.reap() == (0, 0)
    assert lane.outcomes(act("resume", "cleanup")) == "resumed"
    assert lane.reap() == (0, 1)
    assert lane.outcomes(act("pause", "settlement", "settlement"), start("s")) == ["paused", "busy"]
    assert lane.journal()[-1]["reason"] == "paused"


def test_enqueue__counts_only_committed_transactions_and_waits_for_none(database, new_lane):
    coordinator = new_lane(database.login("lease_coordinator"))
    slow, quick = (new_lane(database.login("lease_producer")) for _ in range(2))

    def served():
        count = coordinator.value("SELECT served FROM lease.serve_enqueued(100)")
        coordinator.commit()
        return count

    slow.query("SELECT lease.enqueue('cleanup', 'same'), lease.enqueue('cleanup', 'later', delay => '1 hour')")
    quick.query("SELECT lease.enqueue('cleanup', 'never')")
    quick.rollback()
    quick.query("SELECT lease.enqueue('cleanup', 'same', %s)", ('{"n": 12345678901234567890.10}',))
    quick.commit()
    assert served() == 1
    slow.commit()
    assert (served(), served()) == (2, 0)
    rows = database.query("SELECT lease, payload::text, ready_at > now() + '59 min' FROM lease.lease ORDER BY 1")
    assert rows == [("later", None, True), ("same", '{"n": 12345678901234567890.10}', False)]


@pytest.mark.parametrize(
    "kind, name, payload, cause",
    [
        ("settlement", "a", None, "cleanup, delivery"),
        ("cleanup", "a\n", None, "1200"),
        ("cleanup", None, None, "1200"),
        ("cleanup", "e\u0301", None, "NFC"),
        ("cleanup", "a", "[]", "not array"),
        ("cleanup", "a", json.dumps({"a": "x" * 65536}), "65536"),
        ("cleanup", "a", '{"a":' * 30 + "1" + "}" * 30, "29 levels"),
    ],
    ids=lambda value: str(value)[:12],
)
def test_enqueue__names_what_is_wrong(lane, kind, name, payload, cause):
    with pytest.raises(psycopg2.errors.InvalidParameterValue, match=cause):
        lane.query("SELECT lease.enqueue(%s, %s, %s)", (kind, name, payload))


def test_bulk_request__answers_each_name_and_is_deduplicated(lane):
    lane.claim_one("held")
    bulk = command(
        "cleanup",
        "request",
        "file",
        names=["a", "e\u0301", "held", "a", "b"],
        payloads=['{"n":1}', None, None, "{}", None],
    )
    single = request("c")
    answers = lane.decide(bulk, single, bulk, single)
    assert [answer.outcome for answer in answers] == ["answered", "requested", "duplicate", "duplicate"]
    assert [row["original"]["outcome"] for row in lane.journal()[-2:]] == ["answered", "requested"]
    assert [item["outcome"] for item in lane.items_of(answers[0])] == [
        "requested",
        "malformed",
        "held",
        "requested",
        "requested",
    ]
    assert lane.query("SELECT lease, payload FROM lease.lease WHERE lease < 'c' ORDER BY 1") == [
        ("a", {"n": 1}),
        ("b", None),
    ]
