"""What the coordinator does about a transfer whose record a failover of the application's database may have lost."""

import json

import pytest

from rules import claim
from test_sources import announce
from test_transfer_facts import KIND, attempt, forward, new_serial, operate

pytestmark = pytest.mark.default

RECORD = {"amount": "70", "payment": 1, "fence": 1}


def remembered(lane, at=0):
    """What the next grant says about a lost record."""
    told = attempt(lane, "release", at=at)["transfer"]
    return {name: told[name] for name in ("reported_fence", "spent") if name in told}


def last_fence(lane):
    return lane.value("SELECT lease.last_fence()")


@pytest.mark.parametrize(("state", "spent"), [("begun", {}), ("sent", {"spent": True}), ("undecided", {"spent": True})])
def test_report_that_the_bank_may_have_paid__outdates_each_older_record(lane, state, spent):
    forward(lane)
    attempt(lane, "release", RECORD | {"state": state})
    expected = {"reported_fence": 1} | spent
    assert [remembered(lane), remembered(lane)] == [expected, expected]


@pytest.mark.parametrize("state", [None, "unsent", "held", "refused"])
def test_attempt_that_has_not_paid__outdates_no_record(lane, state):
    announce(lane, 0)
    forward(lane)
    attempt(lane, "release", state and RECORD | {"state": state})
    announce(lane, 1, server="2", was="1")
    assert [remembered(lane, at=2), remembered(lane, at=2)] == [{}, {}]


def test_payment_by_hand__outdates_the_record_of_the_last_attempt(lane):
    forward(lane)
    attempt(lane, "fail", RECORD | {"state": "refused"}, code="refused")
    refused_at = last_fence(lane)
    record = json.dumps(RECORD | {"state": "confirmed", "verdict": "paid_elsewhere"})
    assert operate(lane, "retry", verdict="paid_elsewhere", transfer=record) == "retried"
    assert remembered(lane) == {"reported_fence": refused_at + 1, "spent": True}


@pytest.mark.parametrize(("heard_on", "is_doubted"), [("1", False), ("2", True), (None, True)])
def test_sender_that_has_died__may_have_paid_if_its_database_may_have_failed_over(lane, heard_on, is_doubted):
    announce(lane, 0)
    forward(lane)
    lane.decide(claim("dying", 1, kind=KIND), at=1)
    fence = last_fence(lane)
    lane.reap(at=500)
    if heard_on:
        announce(lane, 999, server=heard_on, was="1")
    assert remembered(lane, at=1000) == ({"reported_fence": fence} if is_doubted else {})


@pytest.mark.parametrize(("verb", "state"), [("finish", "sent"), ("fail", "held")])
def test_transfer_that_has_ended_before_a_failover__is_attempted_once_more(lane, verb, state):
    def end(at):
        attempt(lane, verb, RECORD | {"state": state}, at=at, **{"code": state} if verb == "fail" else {})

    serial = new_serial()
    announce(lane, 0)
    forward(lane, serial=serial)
    end(at=1)
    assert forward(lane, serial=serial, at=2) == "final"
    announce(lane, 3, server="2", was="1")
    assert forward(lane, serial=serial, at=4) == "requested"
    end(at=5)
    assert forward(lane, serial=serial, at=6) == "final"


def test_transfer_whose_sender_reports_no_fence__is_not_attempted_again(lane):
    """A Sender of 0.9.0 would take a lost record for an unpaid transfer."""
    serial = new_serial()
    announce(lane, 0)
    forward(lane, serial=serial)
    attempt(lane, "finish", {"state": "sent", "amount": "70", "payment": 1}, at=1)
    announce(lane, 2, server="2", was="1")
    assert forward(lane, serial=serial, at=3) == "final"
