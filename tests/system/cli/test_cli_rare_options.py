"""Options that change what leasectl writes, and that no scenario uses."""

import datetime

import pytest

from leasectl import YES, Leasectl
from stage import Stage
from waiting import eventually

BY = ("--actor", "ann", "--reason", "a test")
TRACE = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"


@pytest.fixture
def leasectl(small_place):
    return Leasectl.of(small_place)


@pytest.mark.parametrize(("command", "state"), [("drop", "dropped"), ("replay", "replayed")])
def test_dlq_until__leaves_later_letters_open(small_place, leasectl, command, state):
    stage = Stage(small_place)

    def open_letters():
        return {row["number"] for row in small_place.ctl_json("dlq", "ls", "--state", "open")}

    def add_letter():
        earlier = open_letters()
        stage.events.send("unknown", "request", "a", {}, topic="cleanup.events")
        stage.events.flush()
        (number,) = eventually(lambda: open_letters() - earlier, 60, "the letter is listed", every=0.2)
        return number

    first = add_letter()
    between = small_place.database.value("SELECT now()").astimezone(datetime.UTC)
    second = add_letter()
    changed = leasectl("dlq", command, "--until", f"{between:%Y-%m-%dT%H:%M:%S.%fZ}", *BY, "-o", "json").check(YES)
    assert [(row["number"], row["state"]) for row in changed.json] == [(first, state)]
    assert open_letters() & {first, second} == {second}


def test_send_traceparent__reaches_the_result(small_place, leasectl):
    stage = Stage(small_place)
    leasectl("send", "settlement.start", "run-1", "holder=a", "--traceparent", TRACE, "--wait=60").check(YES)
    result = stage.results.wait_for(lambda record: record.value["lease"] == "run-1")
    assert result.headers["ce_traceparent"] == TRACE.encode()


def test_guard_label__is_stored_as_text(small_place, leasectl):
    label = "artist's 계약 \\ %s"
    small_place.database.query("CREATE TABLE deal (id int PRIMARY KEY, rate int)")
    leasectl("guard", "add", "deal", "--type", "deal", "--columns", "rate", "--label", label).check(YES)
    assert small_place.database.query("SELECT label FROM lease.guarded") == [(label,)]
