"""An operator stops transfers. Here the outbox's remedies send money or drop it, and must say so."""

import json

import pytest

from file_service import lock_waits
from leasectl import NO, USAGE
from payers import KIND
from sealed_months import WHO, sealed
from waiting import eventually


def released_without_a_worker(month, rows):
    sealed(month, rows)
    assert month.release() == "finished"
    period = f"{KIND}/{month.release_job}/{month.period}"
    eventually(lambda: len(month.ctl("transfer", "ls", period, "-o", "json").json) == len(rows))


def cancel(month, *payees):
    for payee in payees:
        month.ctl("cancel", f"{month.kind}/{month.run}/{payee}", *WHO).check(0)
    eventually(lambda: len(month.app.keys(f"kind = '{month.kind}' AND serial IS NULL")) == len(payees), 90)


def test_cancelled_transfer_that_is_paid_by_hand__leaves_no_problem(month):
    released_without_a_worker(month, {"by-hand": 1, "ok": 2})
    cancel(month, "by-hand")
    month.ctl("transfer", "resolve", f"{month.kind}/{month.run}/by-hand", "--paid-elsewhere", *WHO).check(0)
    month.payer.work(month.kind, "no")
    month.await_counts(sent=2)
    assert (month.problems("outbox_withdrawn"), month.received()) == ([], {"ok": [2]})


def test_payment_by_hand__is_recorded_while_the_transfers_are_paused(month):
    released_without_a_worker(month, {"by-hand": 1, "ok": 2})
    by_hand = f"{month.kind}/{month.run}/by-hand"
    month.ctl("pause", month.kind, *WHO).check(0)
    month.payer.work(month.kind, "no")
    month.ctl("cancel", by_hand, *WHO).check(0)
    month.ctl("transfer", "resolve", by_hand, "--paid-elsewhere", *WHO).check(0)
    month.ctl("resume", month.kind, *WHO).check(0)
    month.await_counts(sent=2)
    assert (month.problems("outbox_withdrawn"), month.received()) == ([], {"ok": [2]})


def test_cancel__needs_no_privilege_on_the_guard(month):
    if not month.app.is_mysql:
        pytest.skip("only MySQL refuses the call of a routine that does not exist as a lack of privileges")
    released_without_a_worker(month, {"ann": 1})
    login = f"reader_{month.tag}"
    month.app.query(f"CREATE USER {login} IDENTIFIED BY 'secret'")
    month.app.query(f"GRANT SELECT ON {month.app.database.name}.* TO {login}")
    url = month.app.database.url(login, "secret")
    month.ctl("cancel", f"{month.kind}/{month.run}/ann", "--app-database", url, *WHO).check(0)
    month.await_counts(dropped=1)


@pytest.mark.parametrize("word", ["--requeue", "--discard"])
def test_cancelled_transfers__are_sent_or_dropped_as_their_remedy_says(month, word):
    released_without_a_worker(month, {"stopped": 1, "retried": 2, "ok": 3})
    cancel(month, "stopped", "retried")
    month.ctl("retry", f"{month.kind}/{month.run}/retried", *WHO).check(0)
    month.payer.work(month.kind, "no")
    month.await_counts(sent=2, dropped=1)
    (problem,) = month.problems("outbox_withdrawn")
    assert problem["cause"].startswith("cancelled transfers (1)") and "file" not in problem["detail"]
    withdrawn = f'lease_outbox_transfers_withdrawn{{kind="{month.kind}"}}'
    eventually(lambda: month.app.forwarding.metric(withdrawn) == 1)
    (choice,) = (one for one in problem["choices"] if word in one["command"] and "--dry-run" not in one["command"])
    assert f"{month.run}/stopped" in choice["command"] if word == "--requeue" else "not paid" in choice["destroys"]

    month.follow({"choices": [choice]}, word)
    if word == "--requeue":
        month.await_counts(sent=3)
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60)
    assert month.received() == {"ok": [3], "retried": [2]} | ({"stopped": [1]} if word == "--requeue" else {})
    assert month.problems("outbox_withdrawn") == []
    eventually(lambda: not month.app.forwarding.metric(withdrawn))


@pytest.mark.default_for("postgresql-django")
def test_requeue__sends_only_the_transfer_that_it_names(month):
    def requeue(*names):
        return month.ctl("outbox", "withdraw", month.kind, *(f"{month.run}/{one}" for one in names), "--requeue", *WHO)

    released_without_a_worker(month, {"paid-by-hand": 1, "wanted": 2})
    cancel(month, "paid-by-hand", "wanted")
    month.payer.work(month.kind, "no")
    eventually(lambda: len(month.app.keys(f"kind = '{month.kind}' AND due_at > '5000-01-01'")) == 2, 60)
    assert "name the one to pay" in requeue().check(USAGE).err
    assert "is not withdrawn" in requeue("unknown").check(NO).err
    requeue("wanted").check(0)
    month.await_counts(sent=1, dropped=1)
    assert month.received() == {"wanted": [2]}


def test_withdrawal_of_a_whole_kind__is_refused_for_transfers(month):
    month.ctl("pause", month.kind, *WHO).check(0)
    sealed(month, {"a": 1, "b": 2})
    assert month.release() == "finished"
    for words in ["--dry-run"], WHO:
        refusal = month.ctl("outbox", "withdraw", month.kind, *words)
        assert refusal.code != 0 and f"leasectl pause {month.kind}" in refusal.err
    month.ctl("resume", month.kind, *WHO).check(0)
    month.payer.work(month.kind, "no")
    month.await_counts(sent=2)


def test_paused_transfers__get_the_amounts_of_a_redo(month):
    released_without_a_worker(month, {"a": 100, "b": 200})
    month.ctl("pause", month.kind, *WHO).check(0)
    month.payer.work(month.kind, "no")
    month.redo({"a": 1, "b": 2})
    assert (month.release(), month.received()) == ("finished", {})
    waiting = month.app.query(f"SELECT next_payload FROM {month.app.table} WHERE kind = %s ORDER BY name", month.kind)
    assert [json.loads(payload)["amount"] for (payload,) in waiting] == ["1", "2"]
    month.ctl("resume", month.kind, *WHO).check(0)
    month.await_counts(sent=2)
    assert month.received() == {"a": [1], "b": [2]}


def test_transfer_whose_row_is_refused__is_resent_by_its_remedy(month):
    month.ctl("pause", month.kind, *WHO).check(0)
    sealed(month, {"a": 1})
    assert month.release() == "finished"
    # A serial this old is one of which the coordinator may have purged the record.
    sent = ", is_sent = 1" if month.app.is_mysql else ""
    month.app.query(f"UPDATE {month.app.table} SET serial = 1{sent} WHERE kind = '{month.kind}'")
    month.ctl("resume", month.kind, *WHO).check(0)
    (problem,) = eventually(lambda: month.problems("outbox_refused"), 60, every=0.2)
    assert "file" not in problem["detail"] and "discard" not in problem["detail"]
    month.app.query(problem["choices"][-1]["command"].replace("KEY", f"{month.run}/a"))
    month.payer.work(month.kind, "no")
    month.await_counts(sent=1)
    assert month.received() == {"a": [1]}


@pytest.mark.default_for("postgresql-django")
def test_transfer_that_is_cancelled_in_flight_and_dismissed__takes_a_verdict(month):
    transfer = f"{month.kind}/{month.run}/ann"
    month.bank.fate = lambda _: "unanswered"
    released_without_a_worker(month, {"ann": 1})
    month.payer.work(month.kind, "yes", True)
    eventually(month.received, 60)
    month.payer.stop()
    month.ctl("cancel", transfer, *WHO).check(0)
    month.await_counts(undecided=1)
    month.ctl("dismiss", transfer, *WHO).check(0)
    month.await_counts(dropped=1)
    month.ctl("transfer", "resolve", transfer, "--sent", *WHO).check(0)
    month.payer.work(month.kind, "no")
    month.await_counts(sent=1)
    assert month.received() == {"ann": [1]}


@pytest.mark.default_for("mariadb-driver", "mariadb-java")
@pytest.mark.parametrize("payer", ["driver", "java"], indirect=True)
@pytest.mark.parametrize("app", ["mariadb", "mysql"], indirect=True)
def test_dismissed_transfers_that_are_retried_together__do_not_deadlock(month):
    """Their rows have left the outbox, so each attempt locks the same gap there. Django's isolation level has none."""

    def read_put_off():
        query = "SELECT subject FROM lease.journal WHERE kind = %s AND event = 'released'"
        return month.place.database.query(query, [month.kind])

    month.bank.fate = lambda _: "refused"
    released_without_a_worker(month, {"ann": 1, "bo": 1})
    month.payer.work(month.kind, "no")
    month.await_counts(refused=2)
    month.ctl("dismiss", "--kind", month.kind, *WHO).check(0)
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 90, "the rows have left the outbox")
    month.bank.fate = lambda _: "ok"

    month.app.query(f"ALTER TABLE {month.app.table} FORCE")  # Until InnoDB purges the deleted rows, there is no gap.
    # This lock on the gap keeps the first attempt from inserting its row before the second has begun.
    blocker = month.app.session()
    blocker.query(f"SELECT 1 FROM {month.app.table} WHERE kind = %s FOR UPDATE", month.kind)
    for payee in ("ann", "bo"):
        month.ctl("retry", f"{month.kind}/{month.run}/{payee}", *WHO).check(0)
    eventually(lambda: read_put_off() or len(month.app.query(lock_waits(month.app))) == 2, 60, every=0.2)
    blocker.rollback()
    month.await_counts(sent=2)
    assert read_put_off() == []
