"""A release and its transfers after a restore of the application's database, and in a copy of it."""

import shlex
import subprocess
from datetime import UTC, datetime

import pytest

from leasectl import NO, YES
from outboxes import SERVERS, app_on
from payers import application, payer_of
from shops import mysql_shop, postgresql_shop
from waiting import eventually

WHO = ("--actor", "ann", "--reason", "a test")
PAYEES = {"ann": 1, "bo": 2, "cy": 3}
SKIP_SILENCE = "UPDATE lease.outbox_source SET seen_at = seen_at - interval '15 seconds' WHERE kind = %s"


@pytest.fixture(params=SERVERS)
def app(request, place):
    with application(request, place) as app:
        yield app


@pytest.fixture(params=["django", "java"])
def payer(request, app, bank, place, tmp_path):
    with payer_of(request.param, app.shop, bank, place, tmp_path) as payer:
        yield payer


def await_coordinators_hold(month):
    """`stuck` cannot show this, because it also names a restore that no forwarder has reported."""
    held = "SELECT 1 FROM lease.outbox_sources WHERE kind = %s AND problem IN ('copy', 'behind')"
    eventually(lambda: month.place.database.query(held, [month.kind]), 45, "the coordinator holds the outbox")


def follow_restore_advice(month):
    """`stuck` reads both databases in turn, so it lists the outbox twice if a forwarder reports it in between."""
    (problem,) = eventually(lambda: len(found := month.problems("outbox_held")) == 1 and found, 45, every=0.5)
    (command,) = (one["command"] for one in problem["choices"] if "recover" in one["command"])
    assert "enter the lost writes" in month.ctl(*shlex.split(command)[1:]).check(NO).err
    assert f"step: resume {month.kind}" in month.ctl("recover", *WHO).err


@pytest.mark.default_for("postgresql-django-released-no")
@pytest.mark.parametrize(("moment", "lookup"), [("sealed", "no"), ("released", "no"), ("released", "yes")])
def test_restore__pays_nobody_again_although_the_bank_has_forgotten_its_keys(month, moment, lookup):
    month.earn(PAYEES)
    month.bank.forgets = True
    assert month.release() == "not_ready" and month.compute() == "finished"
    assert moment == "sealed" or month.release() == "finished"
    dump = month.app.dump()
    month.release()
    month.payer.work(month.kind, lookup)
    month.await_counts(sent=3)
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60)
    month.payer.stop()

    month.app.forwarding.kill()
    month.app.load(dump)
    month.app.forwarding = month.app.forwarder(month.place)
    month.release()
    if moment == "released":  # An earlier backup has no transfers for the forwarder to report.
        await_coordinators_hold(month)
    follow_restore_advice(month)
    eventually(lambda: month.release() in ("finished", "already_finished"), 60, every=0.5)
    month.payer.work(month.kind, lookup)
    if lookup == "no":
        month.await_counts(undecided=3)
        asked = month.ctl("recover", "-o", "json", *WHO).check(NO)
        assert "3 transfers were sent after the backup" in asked.err
        assert [row["transfer"].rpartition("/")[0] for row in asked.json] == [month.run] * 3
        month.ctl("recover", "--confirm-sent", *WHO).check(NO)
    eventually(lambda: len(month.app.query("SELECT * FROM booked")) == 3, 60, every=0.2)
    month.await_counts(sent=3)
    assert month.received() == {payee: [amount] for payee, amount in PAYEES.items()}
    month.ctl("recover", "--plan").check(YES)


@pytest.mark.parametrize("has_books", [True, False], ids=["books", "no-books"])
def test_forgotten_corrections__are_named_and_paid_once_by_the_advice(month, has_books):
    """If the backup has no books, June is computed again without a statement, and so can still take a correction."""

    def correct(payee, amount, key="bonus"):
        options = ["--payee", payee, "--amount", amount, "--key", key]
        month.ctl("books", "correct", f"settlement/{month.job}", *options, *WHO).check(YES)

    def compute(period):
        month.period = period
        assert month.compute() == "finished"

    def start_over(period):
        month.follow(doubt_of(period), "start-over")
        compute(period)
        for doubt in month.problems("doubted", period):
            assert month.is_blind and doubt["code"] == "blind_start_over"
            month.follow(doubt, "dismiss")

    def pay(period):
        month.period = period
        assert month.release() == "finished", month.ctl("stuck").out
        eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60)

    def doubt_of(period):
        (doubt,) = (one for one in month.problems("doubted", period) if one["code"] == "restore_differs")
        return doubt

    month.earn({"ann": 10, "bo": 20})
    month.payer.work(month.kind, "yes")
    compute("2026-05")
    pay("2026-05")
    if has_books:
        correct("ann", "1", "welcome")
    dump = month.app.dump()
    for period, payee, amount in (("2026-06", "ann", "3"), ("2026-07", "bo", "4")):
        correct(payee, amount)
        compute(period)
        pay(period)
    month.payer.stop()

    month.app.forwarding.kill()
    month.app.load(dump)
    month.ctl("recover", *WHO).check(NO)
    month.app.forwarding = month.app.forwarder(month.place)
    month.ctl("recover", *WHO).check(NO)
    month.payer.work(month.kind, "yes")
    compute("2026-06")
    compute("2026-07")
    june, july = (line for line in month.ctl("recover", *WHO).check(NO).err.splitlines() if "other amounts" in line)
    assert ("dismiss the doubt" in june, "dismiss" in july) == (has_books, False)
    assert "it lacks 3 to 'ann'" in doubt_of("2026-06")["cause"]
    if has_books:
        month.follow(doubt_of("2026-06"), "dismiss")
        pay("2026-06")
        correct("ann", "3")
        month.ctl("books", "differences", month.run, "--book", *WHO).check(YES)
    else:
        correct("ann", "3")
        start_over("2026-06")
        pay("2026-06")
    assert "it lacks 4 to 'bo'" in doubt_of("2026-07")["cause"]
    correct("bo", "4")
    start_over("2026-07")
    pay("2026-07")
    compute("2026-08")
    pay("2026-08")
    month.ctl("recover", *WHO).check(YES)
    received = month.bank.received(f"settlement/{month.job}/")
    totals = {payee: sum(sum(paid) for key, paid in received.items() if key.endswith(payee)) for payee in ("ann", "bo")}
    assert totals == {"ann": 44 if has_books else 43, "bo": 84}


def test_restore__counts_a_return_of_a_payment_that_the_dump_has(month):
    month.earn(PAYEES)
    assert month.compute() == "finished" and month.release() == "finished"
    month.payer.work(month.kind, "yes")
    month.await_counts(sent=3)
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60)
    dump = month.app.dump()
    month.ctl("transfer", "resolve", f"{month.kind}/{month.run}/bo", "--returned", *WHO).check(YES)
    month.await_counts(sent=2, returned=1)
    month.payer.stop()

    month.app.forwarding.kill()
    month.app.load(dump)
    assert "0 sent, 0 perhaps sent, 1 refused or returned" in month.ctl("recover", *WHO).check(NO).err
    month.app.forwarding = month.app.forwarder(month.place)
    month.ctl("recover", *WHO)
    month.payer.work(month.kind, "yes")
    eventually(lambda: month.app.query("SELECT reference FROM unbooked") == [(f"{month.run}/bo",)], 60)


@pytest.mark.default_for("postgresql-django")
def test_restore__lists_a_return_whose_notice_no_worker_had_read(month):
    def name(payee):
        return f"{month.kind}/{month.run}/{payee}"

    def give_back(payee):
        reference = f"{month.run}/{payee}"
        month.payer.notice(month.kind, reference, month.bank.give_back(reference))

    month.earn(PAYEES | {"di": 4})
    assert month.compute() == "finished" and month.release() == "finished"
    month.payer.work(month.kind, "yes")
    month.await_counts(sent=4)
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60)
    month.payer.stop()
    give_back("di")
    dump = month.app.dump()
    give_back("ann")
    month.ctl("transfer", "resolve", name("bo"), "--returned", *WHO).check(YES)
    ready = "SELECT count(*) FROM lease.leases WHERE kind = %s AND state = 'ready'"
    eventually(lambda: month.place.database.value(ready, [month.kind]) == 3, 60)

    month.app.forwarding.kill()
    month.app.load(dump)
    # Otherwise `recover` would wait for 15 s, to see that the former forwarder stays silent.
    month.place.database.query(SKIP_SILENCE, [month.kind])
    month.ctl("recover", *WHO).check(NO)
    month.app.forwarding = month.app.forwarder(month.place)
    month.ctl("recover", *WHO)
    month.payer.work(month.kind, "yes")
    month.await_counts(sent=1, undecided=2, returned=1)
    month.ctl("transfer", "resolve", name("ann"), "--returned", *WHO).check(YES)
    month.ctl("transfer", "resolve", name("bo"), "--sent", *WHO).check(YES)
    month.await_counts(sent=2, returned=2)
    assert month.received() == {"ann": [1], "bo": [2], "cy": [3], "di": [4]}


def test_copy__releases_nothing_and_sends_nothing(month, request, tmp_path):
    month.earn(PAYEES)
    assert month.release() == "not_ready" and month.compute() == "finished"
    original, server = month.payer, request.node.callspec.params["app"]
    with app_on(server, request) as copy:
        copy.load(month.app.dump())
        shop = (mysql_shop if copy.is_mysql else postgresql_shop)(copy.database)
        with payer_of(request.node.callspec.params["payer"], shop, month.bank, month.place, tmp_path) as month.payer:
            assert "this outbox is held" in month.release()
            assert original.release(month.release_job, month.period, month.job, month.kind, "*") == "finished"
            month.payer.work(month.kind, "no")
            errors = "SELECT 1 FROM lease.errors WHERE kind = %s AND error LIKE '%%this outbox is held%%'"
            eventually(lambda: month.place.database.query(errors, [month.kind]), 60)
            month.payer.stop()
        month.payer = original  # on MySQL, dropping the copy also drops the server's gate
        assert month.received() == {}
        original.work(month.kind, "no")
        month.await_counts(sent=3)


def test_database_that_has_moved__releases_once_it_is_allowed(month, request, tmp_path):
    month.earn(PAYEES)
    assert month.compute() == "finished"
    month.app.forwarding.kill()
    with app_on(request.node.callspec.params["app"], request) as moved:
        moved.load(month.app.dump())
        moved.forwarder(month.place)
        shop = (mysql_shop if moved.is_mysql else postgresql_shop)(moved.database)
        with payer_of(request.node.callspec.params["payer"], shop, month.bank, month.place, tmp_path) as month.payer:
            assert f"'leasectl outbox allow {month.kind} --move'" in month.release()
            month.place.ctl("outbox", "allow", month.kind, "--move", *WHO, app_database=moved.url)
            eventually(lambda: month.release() == "finished", 30, every=0.5)
            month.payer.work(month.kind, "no")
            month.await_counts(sent=3)
            month.payer.stop()
        month.payer = request.getfixturevalue("payer")


def test_interrupted_reconciliation__is_completed_by_its_repetition(month):
    def is_paused():
        return month.place.database.query("SELECT is_paused FROM lease.kinds WHERE kind = %s", [month.kind])[0][0]

    month.earn(PAYEES)
    month.bank.forgets = True
    assert (month.compute(), month.release()) == ("finished", "finished")
    dump = month.app.dump()
    month.payer.work(month.kind, "no")
    month.await_counts(sent=3)
    eventually(lambda: not month.app.keys(), 60)
    month.payer.stop()
    month.app.forwarding.kill()
    month.app.load(dump)

    blocker = month.app.session()
    blocker.query(f"SELECT * FROM {month.app.table_of(month.app.is_mysql)} FOR UPDATE")
    words = ["outbox", "restored", month.kind, *WHO]
    with subprocess.Popen(
        [month.place.program("leasectl"), *words], env=month.place.environment(app_database=month.app.url)
    ) as first:
        try:
            eventually(is_paused, 60, "the command has paused the kind")
        finally:
            first.kill()
    blocker.commit()
    (pause,) = month.problems("paused")
    assert "resume" not in str(pause["choices"])
    (choice,) = pause["choices"]
    for expected in (True, False):
        month.ctl(*shlex.split(choice["command"])[1:]).check(NO)
        assert is_paused() == expected
    month.app.forwarder(month.place)
    month.payer.work(month.kind, "yes")
    eventually(lambda: month.app.query("SELECT state FROM leasehold_transfer") == [("sent",)] * 3, 60)
    assert month.received() == {payee: [amount] for payee, amount in PAYEES.items()}


@pytest.mark.default_for("postgresql-django")
def test_repeated_reconciliation__still_leaves_a_refused_transfer_to_an_operator(month):
    """An operator may have paid it by hand since the backup. Its last Sender has not told the coordinator."""
    began = datetime.now(UTC).isoformat()
    month.earn({"ann": 1})
    month.bank.fate = lambda reference: "refused"
    assert (month.compute(), month.release()) == ("finished", "finished")
    month.payer.work(month.kind, "yes")
    month.await_counts(refused=1)
    month.payer.stop()
    forget_report = "UPDATE lease.transfer_payment SET state = 'begun', key_number = NULL WHERE kind = %s"
    month.place.database.query(forget_report, [month.kind])
    for _ in range(2):
        month.place.ctl("outbox", "restored", month.kind, "--since", began, "--app-database", month.app.url, *WHO)
        assert month.app.query("SELECT state, sends FROM leasehold_transfer") == [("begun", 25)]
