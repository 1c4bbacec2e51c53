"""A worker asks about a hold again without an attempt, for as long as nothing has changed."""

from leasectl import YES
from sealed_months import WHO, sealed
from waiting import eventually


def hold(month, payees):
    for payee in payees:
        month.app.query("INSERT INTO on_hold VALUES (%s)", payee)
    sealed(month, dict.fromkeys(payees, 5))
    month.release()
    month.payer.work(month.kind, "direct")
    month.await_counts(held=len(payees))


def test_hold__rests_until_it_is_cleared_or_stopped(month):
    hold(month, ["김", "stopped"])
    month.ctl("cancel", f"{month.kind}/{month.run}/stopped", *WHO).check(YES)
    asked = "SELECT failures FROM leasehold_transfer WHERE run = %s AND payee = '김'"
    eventually(lambda: month.app.query(asked, month.run)[0][0] > 1, 60, every=0.2)
    events = "SELECT event FROM lease.timeline WHERE subject = %s AND changes_lease ORDER BY number"
    assert month.place.database.query(events, [f"{month.run}/김"]) == [("requested",), ("granted",), ("failed",)]

    month.app.query("DELETE FROM on_hold WHERE payee = '김'")
    month.await_counts(sent=1, dropped=1)
    set_aside = f"kind = '{month.kind}' AND due_at > '5000-01-01'"
    eventually(lambda: month.app.keys(set_aside) == [f"{month.run}/stopped"], 60, "the stop is in the outbox", 0.2)
    assert month.received() == {"김": [5]}


def test_redo__reaches_a_resting_transfer(month):
    hold(month, ["ann"])
    month.ctl("start-over", month.run, "--discard", "--new-rates", "--despite", month.release_job, *WHO).check(YES)
    month.await_counts(withheld=1)
    month.earn({"ann": 6})
    month.compute_again()
    month.app.query("DELETE FROM on_hold")
    month.release()
    month.await_counts(sent=1)
    assert month.received() == {"ann": [6]}


def test_resting_transfer__is_paid_by_a_worker_that_makes_no_rechecks(month):
    hold(month, ["ann"])
    month.payer.stop()
    month.app.query("DELETE FROM on_hold")
    month.payer.work(month.kind, "no")
    eventually(lambda: month.received() == {"ann": [5]}, 150, "the row is forwarded at its time", every=0.5)
