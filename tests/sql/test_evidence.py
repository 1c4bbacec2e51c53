"""The basis that holders report: digests, commits and pins."""

import json

import pytest

from rules import Grant, command, resolve, start

PINNED = {"resources": ["contract/1"], "pinned": ["contract"]}
ENDINGS = {
    "expiry": lambda lane, grant: lane.let_lapse("r"),
    "fail": lambda lane, grant: lane.decide(grant.fails()),
    "release": lambda lane, grant: lane.decide(grant.says("release")),
    "revocation": lambda lane, grant: lane.decide(resolve("settlement", "r", "release", grant.fence)),
    "cancel": lambda lane, grant: lane.decide(
        command("settlement", "cancel", "r"), command("settlement", "retry", "r")
    ),
}


def last(lane, column="basis"):
    return lane.value(f"SELECT {column} FROM lease.journal ORDER BY number DESC LIMIT 1") or {}


def said(lane, message):
    """What the result says about the basis, without the fields that it only repeats."""
    lane.decide(message)
    return {name: value for name, value in last(lane).items() if name not in ("digest", "committing")}


def attempt(lane, digest=None, committing=None, **fields):
    grant = lane.grant_of(start("r", **fields))
    if digest or committing:
        assert lane.outcomes(grant.says("renew", read_digest=digest, committing=committing)) == "renewed"
    return grant


@pytest.mark.parametrize("ending", ENDINGS)
@pytest.mark.parametrize("digest, basis", [("AA", "unchanged"), ("bb", "changed")])
def test_later_attempt__is_compared_with_the_first(lane, ending, digest, basis):
    ENDINGS[ending](lane, attempt(lane, "aa", committing=True))
    grant = attempt(lane)
    assert last(lane) == {"earlier_commits": True, "earlier_digest": "aa"}
    assert said(lane, grant.says("renew", read_digest=digest)) == {"basis": basis, "earlier_commits": True}
    assert said(lane, grant.says("finish", basis="unchanged")) == {"basis": basis}


def test_own_commits__are_not_earlier_ones(lane):
    lane.decide(attempt(lane, "aa").fails())
    grant = attempt(lane, "bb")
    assert said(lane, grant.says("renew", committing=True)) == {"basis": "changed"}
    lane.decide(grant.fails())
    attempt(lane)
    assert last(lane) == {"basis": "changed", "earlier_commits": True}


@pytest.mark.parametrize(
    "fail, restart",
    [
        ({"rolled_back": True}, {}),
        ({}, {"afresh": True}),
        ({}, {"recurring": True}),
        ({"retry": False}, {"again": True}),
    ],
)
def test_work_that_is_not_continued__does_not_count(lane, fail, restart):
    lane.decide(attempt(lane, "aa", committing=True, **PINNED).fails(**fail))
    grant = attempt(lane, **restart)
    assert last(lane).keys() <= {"unfinished_predecessor"}
    assert said(lane, grant.says("renew", read_digest="bb")) == {"basis": "unchanged"}


def test_rolled_back_attempt__neither_hides_nor_spoils_an_earlier_one(lane):
    lane.decide(attempt(lane, "aa", committing=True).fails())
    lane.decide(attempt(lane, "bb").says("release", rolled_back=True))
    assert said(lane, attempt(lane).says("renew", read_digest="aa")) == {"basis": "unchanged", "earlier_commits": True}


@pytest.mark.parametrize(
    "first, second, found, basis",
    [
        (None, {"digest": "aa"}, None, "unknown"),
        (None, {"digest": "aa"}, "changed", "changed"),
        (None, PINNED, None, "unknown"),
        (None, PINNED, "unchanged", "unchanged"),
        (None, {}, "changed", "changed"),
        (None, {}, "unchanged", None),
        ({"digest": "aa"}, {"digest": "bb"}, None, "changed"),
        ({"digest": "aa"}, {}, "unchanged", "unknown"),
        (PINNED, PINNED, "unchanged", "unknown"),
        (PINNED, {**PINNED, "digest": "aa"}, "unchanged", "unchanged"),
        ({"committing": True}, {"digest": "aa"}, "unchanged", "changed"),
        ({"resources": ["contract/1"]}, {**PINNED, "digest": "aa"}, "unchanged", "changed"),
    ],
)
def test_finish__is_unchanged_only_if_every_attempt_was_compared(lane, first, second, found, basis):
    if first:
        lane.decide(attempt(lane, **first).fails())
    assert said(lane, attempt(lane, **second).says("finish", basis=found)).get("basis") == basis


def test_late_finish_and_operator__keep_the_rules(lane):
    grant = attempt(lane, "aa")
    lane.let_lapse("r")
    assert lane.outcomes(grant.says("renew", committing=True)) == "lapsed"
    assert said(lane, grant.says("finish", basis="unchanged")) == {"basis": "unchanged"}
    grant = attempt(lane, "aa", again=True)
    lane.let_lapse("r")
    assert said(lane, resolve("settlement", "r", "done", grant.fence)) == {"basis": "unknown"}


def test_duplicates__repeat_the_basis(lane):
    lane.decide(attempt(lane, "aa", committing=True).fails())
    renew = attempt(lane).says("renew", read_digest="bb")
    for batch in ([renew, renew], [renew]):
        lane.decide(*batch)
        assert (
            last(lane, "original").items()
            >= {"outcome": "renewed", "basis": "changed", "earlier_commits": True}.items()
        )
    lane.decide(command("settlement", "cancel", "r"))
    finish = attempt(lane, "aa", again=True).says("finish")
    lane.decide(finish, finish)
    assert last(lane, "original")["basis"] == "unknown"


def test_pinned_types__count_as_guarded(lane):
    assert lane.outcomes(start("r", resources=["contract/*"])) == "malformed"
    assert lane.outcomes(start("r", resources=["track/1"], pinned=["album"], require_guarded=True)) == "unknown"
    grant = attempt(lane, resources=["album/*"], pinned=["album", "track"], more=True, require_guarded=True)
    assert last(lane) == {}
    assert lane.outcomes(grant.says("cover", resources=["track/1"]), grant.says("cover", resources=["label/1"])) == [
        "covered",
        "unknown",
    ]
    assert said(lane, grant.says("begin", count=2)) == {}
    assert lane.outcomes(start("other", resources=["album/*"], pinned=["album"])) == "held"
    assert said(lane, start("mixed", resources=["track/2", "label/1"], pinned=["track"])) == {"unguarded": ["label"]}


def test_queued_start__keeps_its_pinned_types(lane):
    first = lane.grant_of(start("first", **PINNED))
    assert (
        lane.outcomes(start("r", holder="h2", wait_ms=60_000, refresh=1, require_guarded=True, **PINNED)) == "waiting"
    )
    lane.decide(first.says("release"))
    lane.query("SELECT lease.serve_line(10)")
    row = lane.lease("settlement", "r")
    assert said(lane, Grant("settlement", "r", "h2", row["fence"], row["claim_id"]).says("finish")) == {
        "basis": "unknown"
    }


def test_items__have_no_basis(lane):
    grant = lane.claim_one("file-1")
    reports = (
        grant.says("renew", read_digest="aa"),
        grant.says("renew", committing=True),
        grant.says("finish", basis="changed"),
    )
    assert lane.outcomes(*reports) == ["malformed"] * 3
    assert [row["field"] for row in lane.journal()[-3:]] == ["digest", "committing", "basis"]


@pytest.mark.parametrize(
    "afresh, answer", [(None, {"basis": "changed", "earlier_commits": True}), (True, {"basis": "unchanged"})]
)
def test_lost_attempt__still_counts_after_a_restore(lane, afresh, answer):
    lost = {"outcome": "renewed", "kind": "settlement", "lease": "r", "state": "held", "fence": 7, "min_fence": 7}
    records = [{**lost, "number": 100, "digest": "aa"}, {**lost, "number": 101, "committing": True}]
    lane.query("SELECT lease.add_lost_records(%s)", (json.dumps(records),))
    lane.query("SELECT lease.recover(now())")
    assert said(lane, attempt(lane, afresh=afresh).says("renew", read_digest="bb")) == answer
