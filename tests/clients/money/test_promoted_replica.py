"""The application's database fails over to a replica that lacks the records of the last payments."""

import contextlib
import re
import threading
import time

import pytest

from leasectl import NO, YES, Leasectl
from mysql_pair import MysqlPair
from outboxes import App
from payers import install, payer_of
from postgresql_pair import PostgresqlPair
from sealed_months import WHO
from waiting import eventually

PAYEES = {"ann": 1, "bo": 2, "cy": 3}


@pytest.fixture(params=[PostgresqlPair, MysqlPair], ids=["postgresql", "mysql"])
def pair(request):
    with contextlib.ExitStack() as servers:
        yield request.param(servers)


@pytest.fixture
def app(pair, place):
    app = App(pair.databases[0], isinstance(pair, MysqlPair))
    with app.ending:
        install(app, place, *["--replicas-ready"] * app.is_mysql)
        yield app


@pytest.fixture
def replica(pair):
    app = App(pair.databases[1], isinstance(pair, MysqlPair))
    app.shop = pair.new
    with app.ending:
        yield app


@pytest.fixture
def payer(app, bank, place, tmp_path):
    with payer_of("driver", app.shop, bank, place, tmp_path) as payer:
        yield payer


def read_sources(month):
    return month.place.database.query("SELECT problem, mark FROM lease.outbox_sources WHERE kind = %s", [month.kind])


def release(month, period):
    month.period = period
    assert (month.compute(), month.release()) == ("finished", "finished")
    eventually(lambda: len(month.app.keys(f"kind = '{month.kind}' AND serial IS NOT NULL")) == len(PAYEES), 60)


def pay(month):
    month.payer.work(month.kind, "no")
    month.await_counts(sent=len(PAYEES))
    month.payer.stop()
    await_empty_outbox(month)


def await_empty_outbox(month):
    eventually(lambda: not month.app.keys(f"kind = '{month.kind}'"), 90, every=0.2)


def release_june_and_stop_replicating(month, pair):
    month.earn(PAYEES)
    month.bank.forgets = True
    release(month, "2026-05")
    pay(month)
    release(month, "2026-06")
    pair.stop_replicating()


def pay_june_without_the_replica(month, pair):
    release_june_and_stop_replicating(month, pair)
    pay(month)


def fail_over(month, replica):
    month.app.forwarding.kill()
    month.app = replica
    month.ctl = Leasectl.of(month.place, app_database=month.app.url)


def confirm_payments(month, tmp_path):
    assert f"step: resume {month.kind}" in month.ctl("recover", *WHO).err
    with payer_of("driver", month.app.shop, month.bank, month.place, tmp_path) as payer:
        payer.work(month.kind, "no")
        month.await_counts(undecided=len(PAYEES))
        month.ctl("recover", "--confirm-sent", *WHO).check(NO)
        eventually(lambda: len(month.app.query("SELECT * FROM booked")) == 2 * len(PAYEES), 60)
        month.await_counts(sent=len(PAYEES))
        payer.stop()
    month.ctl("recover", "--plan").check(YES)
    for month.period in ("2026-05", "2026-06"):
        assert month.received() == {payee: [amount] for payee, amount in PAYEES.items()}
        assert month.counts() == {"sent": len(PAYEES)}


def test_replica_that_lacks_a_mark__is_suspended_until_recover(month, pair, replica, tmp_path):
    pay_june_without_the_replica(month, pair)
    ((_, mark),) = read_sources(month)
    eventually(lambda: read_sources(month) > [(None, mark)], 30, "the forwarder has raised its mark", every=0.2)

    fail_over(month, replica)
    month.app.forwarder(month.place)
    eventually(lambda: "behind" in dict(read_sources(month)), 20, "the coordinator holds the outbox")
    month.ctl("recover", *WHO).check(NO)
    confirm_payments(month, tmp_path)


def test_export_just_before_a_failover__is_not_repeated(month, pair, replica):
    month.earn(PAYEES)
    release(month, "2026-06")
    month.payer.work(month.kind, "file")
    await_empty_outbox(month)
    month.payer.stop()
    export = ["books", "export", month.run, "-o", "json"]
    pair.stop_replicating()
    month.ctl(*export).check(YES)

    fail_over(month, replica)
    assert "leasectl recover" in month.ctl(*export).check(NO).err
    month.ctl("recover", *WHO).check(NO)
    month.app.forwarder(month.place)
    assert "may have listed 3 transfers" in month.ctl("recover", *WHO).check(NO).err
    assert "may have listed 3 transfers" in month.ctl(*export).check(NO).err


def forward_from_new_address(month):
    """The forwarder is a new one, so the replica may as well be a copy. The operator runs what its log says."""
    forwarder = month.app.forwarder(month.place)
    advice = r"as in a failover, run 'leasectl ([^']+)'"
    command, *_ = eventually(lambda: re.findall(advice, forwarder.log_tail()), 60, "the outbox is held", every=0.2)
    month.ctl(*command.split(), *WHO).check(YES)


def assert_june_is_booked_and_paid_once(month, client, tmp_path):
    """The Sender has no `find`, and the bank forgets its keys. So only a person can tell that the bank has paid."""
    with payer_of(client, month.app.shop, month.bank, month.place, tmp_path) as payer:
        payer.work(month.kind, "no")
        month.await_counts(undecided=len(PAYEES))
        for payee in PAYEES:
            month.ctl("transfer", "resolve", f"{month.kind}/{month.run}/{payee}", "--sent", *WHO).check(YES)
        month.await_counts(sent=len(PAYEES))
        payer.stop()
    assert len(month.app.query("SELECT * FROM booked")) == 2 * len(PAYEES)
    assert month.received() == {payee: [amount] for payee, amount in PAYEES.items()}


@pytest.mark.parametrize("client", ["driver", "java"])
def test_loss_that_no_mark_shows__is_found_by_the_senders(month, pair, replica, client, tmp_path):
    pay_june_without_the_replica(month, pair)

    fail_over(month, replica)
    marks = "leasehold_source" if month.app.is_mysql else "lease_outbox.source"
    month.app.query(f"UPDATE {marks} SET mark = %s", time.time_ns() // 1000)
    forward_from_new_address(month)
    assert_june_is_booked_and_paid_once(month, client, tmp_path)


@pytest.mark.parametrize("client", ["driver", "java"])
def test_transfer_on_its_way_during_a_failover__is_not_sent_again(month, pair, replica, client, tmp_path):
    def lose_primary_while_all_are_at_the_bank(_):
        if at_bank.wait(30) == 0:
            month.app.query("ALTER TABLE leasehold_transfer RENAME TO unreachable")
        at_bank.wait(30)
        return "ok"

    at_bank = threading.Barrier(len(PAYEES))
    release_june_and_stop_replicating(month, pair)
    month.bank.fate = lose_primary_while_all_are_at_the_bank
    with payer_of(client, month.app.shop, month.bank, month.place, tmp_path) as payer:
        payer.work(month.kind, "no")
        eventually(lambda: len(month.received()) == len(PAYEES), 60)
        payer.stop()
    month.bank.fate = lambda _: "ok"

    fail_over(month, replica)
    assert_june_is_booked_and_paid_once(month, client, tmp_path)
