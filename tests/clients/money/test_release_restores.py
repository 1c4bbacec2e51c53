# ctest: LABEL clients,slow TIMEOUT 1800 TAKES 300
"""A release and its transfers after a restore of the application's database, and in a copy of it."""

import pytest

from leasectl import YES
from outboxes import SERVERS, app_on
from payers import application, payer_of
from shops import mysql_shop, postgresql_shop
from test_release import sealed
from test_returns_and_holds import dispute, give_back, ledger, pay
from waiting import eventually

WHO = ("--actor", "ann", "--reason", "a test")
PAYEES = {"ann": 1, "bo": 2, "cy": 3}


@pytest.fixture(params=SERVERS)
def app(request, place):
    with application(request, place) as app:
        yield app


@pytest.fixture(params=["django", "java"])
def payer(request, app, bank, place, tmp_path):
    with payer_of(request.param, app.shop, bank, place, tmp_path) as payer:
        yield payer


def follow_restore_advice(month):
    """`stuck` reads both databases in turn, so it lists the outbox twice if a forwarder reports it in between."""
    (problem,) = eventually(lambda: len(found := month.problems("outbox_held")) == 1 and found, 45, every=0.5)
    month.follow(problem, "restored")


def restore(month, dump):
    month.payer.stop()
    month.app.forwarding.kill()
    month.app.load(dump)
    month.app.forwarding = month.app.forwarder(month.place)
    follow_restore_advice(month)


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
    follow_restore_advice(month)
    eventually(lambda: month.release() in ("finished", "already_finished"), 60, every=0.5)
    month.payer.work(month.kind, lookup)
    if lookup == "no":
        month.await_counts(undecided=3)
        for problem in month.problems("transfer_undecided"):
            month.follow(problem, "--sent")
    eventually(lambda: len(month.app.query("SELECT * FROM booked")) == 3, 60, every=0.2)
    month.await_counts(sent=3)
    assert month.received() == {payee: [amount] for payee, amount in PAYEES.items()}


def test_restore__keeps_a_payment_by_hand_that_the_bank_cannot_find(month):
    month.earn(PAYEES)
    assert (month.compute(), month.release()) == ("finished", "finished")
    dump = month.app.dump()
    month.bank.fate = lambda reference: "refused" if reference.endswith("/bo") else "ok"
    month.payer.work(month.kind, "yes")
    month.await_counts(sent=2, refused=1)
    month.follow(*month.problems("transfer_refused"), "--paid-elsewhere")
    month.await_counts(sent=3)
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 60)

    month.bank.fate = lambda _: "ok"
    restore(month, dump)
    month.payer.work(month.kind, "yes")
    eventually(lambda: len(month.app.query("SELECT * FROM booked")) == 3, 60, every=0.2)
    assert month.received() == {"ann": [1], "cy": [3]}


@pytest.mark.parametrize("lookup", ["no", "yes"])
def test_restore_from_before_a_return__does_not_let_its_notice_reopen_the_second_payment(month, lookup):
    month.bank.forgets = True
    pay(month, {"again": 1, "listed": 2, "by-hand": 3}, lookup)
    dump = month.app.dump()
    for payee in ("again", "listed", "by-hand"):
        give_back(month, payee)
    month.await_counts(returned=3)
    month.follow(*month.problems("transfer_returned", "/again"), "retry")
    month.follow(*month.problems("transfer_returned", "/by-hand"), "--paid-elsewhere")
    month.await_counts(sent=2, returned=1)
    eventually(lambda: len(month.app.keys(f"kind = '{month.kind}'")) == 1, 60, every=0.2)

    restore(month, dump)
    give_back(month, "again")
    month.payer.work(month.kind, lookup)
    if lookup == "no":
        month.follow(*eventually(lambda: month.problems("transfer_undecided"), 60, every=0.2), "--sent")
    eventually(lambda: len(ledger(month)[0]) == 5, 60, every=0.2)
    month.await_counts(sent=2, returned=1)
    assert len(ledger(month)[1]) == 3
    month.follow(*month.problems("transfer_returned"), "retry")
    month.await_counts(sent=3)
    assert month.received() == {
        "again": [1],
        "again/payment-2": [1],
        "listed": [2],
        "listed/payment-2": [2],
        "by-hand": [3],
    }
    assert [len(one) for one in ledger(month)] == [6, 3]


def test_restore__leaves_held_payees_held(month):
    month.app.query("INSERT INTO on_hold VALUES ('ann')")
    sealed(month, {"ann": 1})
    month.release()
    dump = month.app.dump()
    month.payer.work(month.kind, "no")
    asked = "SELECT 1 FROM leasehold_transfer WHERE state = 'held' AND failures > 1"
    eventually(lambda: month.app.query(asked), 60, "the forwarder has worked since the dump", every=0.2)
    restore(month, dump)
    month.app.query("DELETE FROM on_hold")
    month.payer.work(month.kind, "no")
    month.await_counts(sent=1)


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


def test_restore_from_before_a_notice_with_another_id__pays_nobody_again(month):
    pay(month, {"open": 1, "kept": 2}, "yes")
    dump = month.app.dump()
    dispute(month, "open", "kept")
    month.follow(*month.problems("transfer_undecided", "/kept"), "--sent")
    month.await_counts(sent=1, undecided=1)
    eventually(lambda: len(month.app.keys(f"kind = '{month.kind}'")) == 1, 60, every=0.2)

    restore(month, dump)
    month.payer.work(month.kind, "yes")
    eventually(lambda: [len(one) for one in ledger(month)] == [3, 2], 60, every=0.2)
    month.await_counts(sent=1, undecided=1)
    month.ctl("retry", f"{month.kind}/{month.run}/open", *WHO).check(YES)
    month.await_counts(sent=1, undecided=1)
    assert month.received() == {"open": [1], "kept": [2]}
    month.follow(*month.problems("transfer_undecided"), "--returned")
    month.await_counts(sent=1, returned=1)
