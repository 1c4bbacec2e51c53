"""Which expiries cost an attempt, and when granting pauses. Times are seconds after the grant."""

import pytest

from rules import claim, moment, request


def beat(lane, seconds, leaderless=()):
    """Heartbeats that report one partition without a leader for each kind in `leaderless`."""
    for second in seconds:
        lane.query(
            "SELECT lease.report_leaderless(%s::text[], %s::int[], %s::text[], %s)",
            ([f"{kind}.events" for kind in leaderless], [0] * len(leaderless), list(leaderless), moment(second)),
        )


def publish(lane):
    epoch = lane.value("SELECT epoch FROM lease.relay_take('relay')")
    lane.query("SELECT lease.relay_advance(%s, %s, '{}', '{}', '{}')", (epoch, lane.last_number()))


def expiry(lane, at=30):
    lane.reap(at=at)
    last = lane.journal(subject="item")[-1]
    return last["event"], last["attempt"], last["reason"]


REFUNDED, SPENT = ("lapsed", 0, "outage"), ("dead", 1, None)


@pytest.fixture
def grant(lane):
    """The only attempt of an item, with a TTL of 30 s."""
    lane.query("UPDATE lease.kind SET attempts_max = 1")
    return lane.claim_one("item", at=0, ttl=30000)


def test_an_unpublished_grant_costs_no_attempt(lane, grant):
    beat(lane, range(31))
    assert expiry(lane) == REFUNDED


@pytest.mark.parametrize(
    "kind, since, until, expected",
    [
        ("cleanup", 5, 31, REFUNDED),
        ("cleanup", 5, 15, REFUNDED),
        (None, 5, 15, REFUNDED),
        ("cleanup", 5, 14, SPENT),
        ("cleanup", -20, 0, SPENT),
        ("delivery", 5, 15, SPENT),
        ("delivery", 5, 31, SPENT),
    ],
)
def test_a_leaderless_partition_counts_if_it_could_cause_the_expiry(lane, grant, kind, since, until, expected):
    publish(lane)
    for second in range(-20, 31):
        beat(lane, [second], [kind] if since <= second < until else [])
    assert expiry(lane) == expected


@pytest.mark.parametrize("beats, expected", [([0], REFUNDED), ([0, 100], REFUNDED), (range(31), SPENT)])
def test_missing_coordinators_count_if_they_stopped_before_the_expiry(lane, grant, beats, expected):
    publish(lane)
    beat(lane, beats)
    assert expiry(lane, at=100) == expected


def test_a_finish_that_waited_out_the_outage_is_accepted(lane, grant):
    publish(lane)
    beat(lane, [0])
    assert lane.outcomes(grant.says("finish"), at=100) == "finished"


def test_a_grant_that_was_published_late_costs_no_attempt(lane):
    lane.query("SELECT lease.report_leaderless('{}', '{}', '{}')")
    lane.claim_one("item", ttl=30000)
    lane.query("UPDATE lease.journal SET at = at - interval '25 seconds'")
    publish(lane)
    lane.let_lapse("item", "cleanup")
    assert expiry(lane, at=None) == REFUNDED


def test_granting_pauses_until_publishing_catches_up(lane):
    beat(lane, [0])
    lane.decide(request("first"), request("second"), at=0)
    assert lane.outcomes(claim("w", 1), at=5) == "granted"
    assert lane.outcomes(claim("w", 2, refresh=2, wait_ms=10000), at=6) == "waiting"
    assert lane.reap(at=7) == (0, 0)
    publish(lane)
    assert lane.reap(at=8) == (0, 1)
