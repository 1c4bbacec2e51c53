"""A Sender's worker claims transfers in advance by default. A pause and the kind's rate must still reach the bank."""

import threading
import time

import pytest

from leasectl import YES
from waiting import eventually

pytestmark = pytest.mark.parametrize("payer", ["django", "java-pool"], indirect=True)
THREADS = 4
WHO = ("--actor", "ann", "--reason", "a test")


def release(month, payees):
    """Returns once the coordinator has all transfers."""
    month.app.query("DELETE FROM earning")
    month.app.query("INSERT INTO earning VALUES " + ", ".join(f"({n}, 'p{n}', '70')" for n in range(1, payees + 1)))
    assert (month.compute(), month.release()) == ("finished", "finished")
    eventually(lambda: count(month, "ready") == payees, 60, "the transfers are forwarded")


def count(month, state):
    query = "SELECT count(*) FROM lease.lease WHERE kind = %s AND state = %s"
    return month.place.database.value(query, [month.kind, state])


@pytest.mark.default_for("postgresql-django")
def test_pause__takes_back_what_was_claimed_in_advance(month):
    def answer_slowly(_reference):
        time.sleep(0.1)
        is_answering.wait(60)
        return "ok"

    is_answering = threading.Event()
    is_answering.set()
    month.bank.fate = answer_slowly
    release(month, 200)
    month.payer.work(month.kind, "direct", False)
    eventually(lambda: count(month, "held") > THREADS, 60, "the worker claims in advance", every=0.05)
    is_answering.clear()
    try:
        month.ctl("pause", month.kind, *WHO).check(YES)
        eventually(lambda: count(month, "held") <= THREADS, 20, "the worker keeps only what it has begun")
        paid = len(month.received())
    finally:
        is_answering.set()
    eventually(lambda: count(month, "held") == 0, 60, "the begun transfers end")
    assert len(month.received()) <= paid + THREADS < 200

    month.bank.fate = lambda _: "ok"
    month.ctl("resume", month.kind, *WHO).check(YES)
    month.await_counts(sent=200)
    assert list(month.received().values()) == [[70]] * 200
    assert month.place.database.value("SELECT max(attempt) FROM lease.lease WHERE kind = %s", [month.kind]) == 1


def test_rate_that_holds_the_worker_back__leaves_no_transfer_waiting_for_a_thread(month):
    """Each second brings one transfer more than there are threads, so any prefetch would take it at once."""

    def answer(_reference):
        held.append(count(month, "held"))
        return "ok"

    held = []
    month.bank.fate = answer
    month.ctl("kind", "set", month.kind, "--rate", "5").check(YES)
    release(month, 30)
    month.payer.work(month.kind, "direct", False)
    eventually(lambda: count(month, "finished") == 30, 120, "all are sent", every=0.5)
    assert max(held) <= THREADS
