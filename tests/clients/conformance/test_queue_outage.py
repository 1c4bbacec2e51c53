"""A start that is queued when the coordinator becomes unreachable."""

import re
from collections import Counter
from itertools import pairwise

import pytest

from services import LONG, SHORT
from waiting import eventually

pytestmark = pytest.mark.parametrize("language", ["java", "python"])

ANSWER_TIMEOUT_MS = 10000  # a command is sent again after 2, 6 and 14 seconds


def queue_and_cut_off(place, mirror, services, name, wait_ms, ttl_ms=SHORT):
    holder, waiter = services.run(ttl_ms=LONG), services.run(ttl_ms=ttl_ms, answer_timeout_ms=ANSWER_TIMEOUT_MS)
    assert holder.ask(f"start {name} 60000")["status"] == "accepted"
    waiter.say(f"patient {name} {wait_ms}")
    query = "SELECT count(*) FROM lease.timeline WHERE subject = %s AND event = 'waiting'"
    eventually(lambda: place.database.value(query, [name]), 60, "it is queued")
    place.wait_idle()
    mirror.forwards = lambda command: command.value["holder"] != waiter.holder
    return holder, waiter


def test_outage__longer_than_the_ttl_and_the_answer_timeout_does_not_end_the_wait(place, mirror, services, name):
    holder, waiter = queue_and_cut_off(place, mirror, services, name, 120000)
    eventually(lambda: max(Counter(one.headers["ce_id"] for one in mirror.commands).values()) == 3, 60, "it is resent")
    assert holder.ask("release 60000")["status"] == "accepted"
    mirror.forwards = lambda command: True
    assert waiter.wait_for("answer")["status"] == "accepted"


def test_outage__a_start_granted_meanwhile_does_not_log_that_it_waits_for_itself(place, mirror, services, name):
    holder, waiter = queue_and_cut_off(place, mirror, services, name, 120000, ttl_ms=LONG)
    sent = len(mirror.commands)
    eventually(lambda: any(one.value["holder"] == waiter.holder for one in mirror.commands[sent:]), 60, "it asks again")
    assert holder.ask("release 60000")["status"] == "accepted"
    mirror.forwards = lambda command: True
    assert waiter.wait_for("answer")["status"] == "accepted"
    assert set(re.findall(r"waits for \S+ of (\S+)", waiter.log_tail())) == {holder.holder}
    # It may name the holder again after another obstacle, such as a locked row, but never twice in a row.
    obstacles = re.findall(r"waits for (.*)", waiter.log_tail())
    assert all(one != after for one, after in pairwise(obstacles)), obstacles


def test_outage__longer_than_the_wait_ends_it(place, mirror, services, name):
    _, waiter = queue_and_cut_off(place, mirror, services, name, 10000)
    assert "no result for settlement.start" in waiter.wait_for("answer")["message"]
