"""Which outboxes may feed a kind."""

import json

import pytest

from rules import command

pytestmark = pytest.mark.default

KIND, SECOND = "delivery", 10**6


def announce(lane, at, place="a", server="1", origin="a", mark=None, allow=None, **more):
    """The problem, or whether it is allowed. By default the mark is the time, and nothing was lost."""
    mark = (1000 + at) * SECOND if mark is None else mark
    told = {"place": place, "server": server, "origin": origin, "name": "shop", "mark": mark, "known": mark} | more
    answer = lane.decide(command(KIND, "announce", "~outbox", payload=json.dumps(told), code=allow), at=at)
    outbox = lane.value("SELECT basis -> 'outbox' FROM lease.journal WHERE number = %s", (answer.number,))
    assert not (outbox["allowed"] and "problem" in outbox), "a forwarder would send the rows of a held outbox"
    return outbox.get("problem", outbox["allowed"])


@pytest.fixture
def fed(lane):
    assert announce(lane, 0) is True
    return lane


def test_a_copy_and_a_stranger__stay_held_however_long_the_first_is_silent(fed):
    for at in 1, 10**6:
        assert (announce(fed, at, "b"), announce(fed, at, "c", origin="c")) == ("copy", "stranger")
    assert announce(fed, 10**6) is True


def test_a_lower_mark__is_behind_until_it_is_raised(fed):
    assert announce(fed, 1, mark=5, known=None) is False, "it has not compared yet"
    assert announce(fed, 1, mark=5, known=1000 * SECOND) == announce(fed, 2, mark=5, known=None) == "behind"
    assert announce(fed, 3) is True


def test_another_server__takes_over_after_a_silence_or_on_the_forwarders_word(fed):
    assert [announce(fed, at, server="2", mark=999 * SECOND) for at in (1, 29, 31)] == ["waiting", "waiting", True]
    assert announce(fed, 32, server="3", was="2") is True
    assert fed.query("SELECT server FROM lease.outbox_sources") == [("3",)]


def test_another_server__at_another_address_needs_an_operator_or_the_forwarders_word(lane):
    assert announce(lane, 0, address="db:5432") is True
    assert announce(lane, 100, server="copy", address="staging:5432") == "elsewhere"
    assert announce(lane, 101, server="restarted", address="db:5432") is True
    assert announce(lane, 102, server="followed", address="replica:5432", was="restarted") is True
    assert announce(lane, 200, server="promoted", address="other:5432") == "elsewhere"
    assert announce(lane, 201, server="promoted", allow="move") is True


def test_another_server__that_lacks_over_a_minute_is_behind(fed):
    assert announce(fed, 100, server="2", mark=939 * SECOND, was="1") == "behind"


def test_another_server__that_lacks_a_moment_is_behind_if_the_kind_has_transfers(fed):
    columns = "kind, lease, payment, is_paid_elsewhere"
    fed.query(
        f"INSERT INTO lease.transfer_payment ({columns}) VALUES (%s, 'settlement/pay/2026-06/1', 1, false)", [KIND]
    )
    assert announce(fed, 1, server="2", mark=1000 * SECOND, was="1") is True
    assert announce(fed, 2, server="3", mark=999 * SECOND, was="2") == "behind"


def test_a_clone__stays_held_when_its_original_stops_later(fed):
    assert (announce(fed, 1, server="2"), announce(fed, 20)) == ("waiting", True)
    assert announce(fed, 21, server="2") == announce(fed, 1000, server="2") == "clone"


def test_an_upgraded_outbox__takes_over_and_its_old_copies_are_held(lane):
    unnamed = {"place": "unnamed", "server": "unnamed", "origin": "unnamed", "mark": 0}
    assert announce(lane, 0, **unnamed) is True
    assert announce(lane, 1, was="unnamed") is True
    assert announce(lane, 2, **unnamed) == "stranger"


@pytest.mark.parametrize(
    ("allow", "first", "shard"), [("add", True, True), ("move", "stranger", "stranger"), ("restored", "stranger", True)]
)
def test_allow__keeps_or_replaces_the_others(fed, allow, first, shard):
    assert announce(fed, 1, "s", origin="s", allow="add") is announce(fed, 2, "b", allow=allow) is True
    assert (announce(fed, 3), announce(fed, 3, "s", origin="s"), announce(fed, 3, "b")) == (first, shard, True)
