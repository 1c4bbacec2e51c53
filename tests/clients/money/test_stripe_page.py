"""The code of money-stripe.md with Stripe's SDK, against stripe_server.py. The kit stands in for the coordinator."""

import contextlib
import importlib
import socket
import sqlite3
import sys
import urllib.request
from decimal import Decimal
from types import SimpleNamespace

import pytest

from frameworks import leasehold
from java_client import ROOT
from pages import snippets
from stripe_server import SECRET, Stripe

sys.path.append(f"{ROOT}/clients/python/tests")
payroll_on, requests = importlib.import_module("payroll").payroll_on, importlib.import_module("requests")
ANN = "settlement/pay/2026-06/ann/USD"


@pytest.fixture
def closed_port():
    with socket.socket() as unused:
        unused.bind(("127.0.0.1", 0))
        yield f"http://127.0.0.1:{unused.getsockname()[1]}"


@pytest.fixture
def shop(tmp_path, monkeypatch):
    def account_of(payee):
        return payroll.query("SELECT account FROM seller WHERE payee = %s", payee)[0][0]

    def load(url):
        code = "\n".join(snippets("money-stripe.md", "client", "send", "find", "webhook"))
        code = code.replace("max_network_retries=0", f"max_network_retries=0, base_addresses={{'api': {url!r}}}")
        assert url in code
        page = {"account_of": account_of, "connect": payroll.connect}
        exec(code.replace("find=find)", "find=find, database=connect)"), page)
        return page

    for name, value in {"STRIPE_SECRET_KEY": "sk_live_local", "STRIPE_WEBHOOK_SECRET": SECRET, "no_proxy": "*"}.items():
        monkeypatch.setenv(name, value)
    with Stripe() as stripe, payroll_on(lambda: sqlite3.connect(tmp_path / "shop.db"), "") as payroll:
        payroll.query("CREATE TABLE seller (payee text, account text)")
        payroll.query("INSERT INTO seller VALUES ('ann', 'acct_ann'), ('bo', 'acct_bo'), ('cy', 'acct_cy')")
        stripe.balances.update({(None, "usd"): 10**6, (None, "krw"): 10**6})
        yield SimpleNamespace(stripe=stripe, payroll=payroll, load=load, page=load(stripe.url))


def release(shop, rows="ann 12.34 currency=USD"):
    shop.payroll.earn(rows)
    accounts = "SELECT payee, account FROM seller"
    seal = leasehold.Seal(payee="payee", amount="amount", currency="currency", account=accounts)
    assert shop.payroll.settle(seal=seal) == "FINISHED"
    assert shop.payroll.release() == "FINISHED"


def work(shop, times=1, page=None):
    """Returns the states of the records."""
    for _ in range(times):
        shop.payroll.kit.work("transfers", (page or shop.page)["sender"])
    return " ".join(
        state for (state,) in shop.payroll.query("SELECT state FROM leasehold_test_transfer ORDER BY payee")
    )


def retry(shop):
    shop.payroll.kit.retry("transfers", ANN)
    return work(shop)


def test_payment__takes_as_many_requests_as_the_page_says(shop):
    release(shop)
    assert work(shop) == "sent"
    assert len(shop.stripe.requests) == 6, shop.stripe.requests


def test_amounts__leave_in_minor_units(shop):
    release(shop, "ann 12.34 currency=USD; ann 5000; cy 1 currency=CHF")
    assert work(shop) == "sent sent refused"
    assert shop.stripe.holdings() == {"banks usd": 1234, "banks krw": 5000}
    assert shop.payroll.query("SELECT receipt FROM leasehold_test_transfer WHERE payee = 'ann/USD'") == [["pa_1"]]
    with pytest.raises(leasehold.TransferRefused):  # only an older release sealed such a fraction
        shop.page["in_minor_units"](SimpleNamespace(amount=Decimal("0.5"), currency="KRW"))


@pytest.mark.parametrize("endpoint", ["transfers", "payouts"])
@pytest.mark.parametrize(("fault", "state"), [("limited", "unsent"), ("lost", "begun")])
@pytest.mark.parametrize("lags", [False, True])
def test_fault_of_either_call__pays_once(shop, endpoint, fault, state, lags):
    shop.stripe.faults[endpoint], shop.stripe.lags = [fault], lags
    release(shop)
    assert (work(shop), work(shop), shop.stripe.holdings()) == (state, "sent", {"banks usd": 1234})


def test_error_that_is_replayed__ends_with_a_person(shop):
    shop.stripe.faults["payouts"] = ["crashed"]
    release(shop)
    assert (work(shop, 25), work(shop), shop.stripe.holdings()) == ("begun", "undecided", {"acct_ann usd": 1234})


def test_own_balance_that_runs_out__lets_the_transfers_wait(shop):
    shop.stripe.faults["transfers"] = ["drained"]
    release(shop, "ann 12.34 currency=USD; bo 1 currency=USD")
    assert work(shop, 3) == "unsent unsent"
    shop.stripe.balances[None, "usd"] = 10**6
    assert (work(shop), shop.stripe.holdings()) == ("sent sent", {"banks usd": 1334})


def test_closed_account__is_paid_after_a_retry_from_the_money_that_has_moved(shop):
    shop.stripe.closed.add("acct_ann")
    release(shop)
    assert work(shop) == "refused"
    shop.stripe.closed.clear()
    assert (retry(shop), shop.stripe.holdings()) == ("sent", {"banks usd": 1234})


@pytest.mark.parametrize("fault", [None, "lost"])
def test_returned_payout__is_paid_again_once(shop, fault):
    def deliver():
        with contextlib.closing(shop.payroll.connect()) as connection:
            shop.page["on_webhook"](connection, *event)
            connection.commit()
        return work(shop, 2)

    shop.stripe.faults["payouts"] = [fault]
    release(shop)
    work(shop)
    event = shop.stripe.fail(shop.stripe.objects["payouts"][0])
    assert [deliver(), deliver(), retry(shop), deliver()] == ["returned", "returned", "sent", "sent"]
    assert shop.stripe.holdings() == {"banks usd": 1234}


def test_event_of_test_mode__is_no_return(shop):
    release(shop)
    work(shop)
    event = shop.stripe.failure_event(shop.stripe.objects["payouts"][0] | {"id": "po_staging"}, livemode=False)
    with contextlib.closing(shop.payroll.connect()) as connection:
        shop.page["on_webhook"](connection, *event)
        connection.commit()
    assert work(shop, 2) == "sent"


@pytest.mark.parametrize("lags", [False, True])
def test_pending_funds__are_paid_out_once_they_are_available(shop, lags):
    shop.stripe.pending, shop.stripe.lags = {"acct_ann"}, lags
    release(shop)
    assert work(shop, 3) == "unsent"
    shop.stripe.pending.clear()
    assert (work(shop), shop.stripe.holdings()) == ("sent", {"banks usd": 1234})


def test_account_that_changes_during_an_attempt__gets_no_money(shop):
    def find_and_change(transfer):
        receipt = shop.page["find"](transfer)
        shop.payroll.query("UPDATE seller SET account = 'acct_new' WHERE payee = 'ann'")
        return receipt

    sender = leasehold.Sender(shop.page["send"], find=find_and_change, database=shop.payroll.connect)
    release(shop)
    assert work(shop, page={"sender": sender}) == "sent"
    assert [transfer["destination"] for transfer in shop.stripe.objects["transfers"]] == ["acct_ann"]


def test_seal_without_accounts__moves_no_money(shop):
    shop.payroll.seal("ann 12.34 currency=USD", currency="currency")
    assert shop.payroll.release() == "FINISHED"
    assert (work(shop), shop.stripe.holdings()) == ("refused", {})


def test_disconnected_account__is_refused(shop):
    shop.stripe.disconnected.add("acct_ann")
    release(shop)
    assert (work(shop), shop.stripe.holdings()) == ("refused", {})


@pytest.mark.parametrize("present_account", ["acct_ann", "acct_new"])
def test_account_that_is_disconnected_after_a_lost_answer__ends_with_a_person(shop, present_account):
    shop.stripe.faults["payouts"] = ["lost"]
    release(shop)
    work(shop)
    shop.stripe.disconnected.add("acct_ann")
    shop.payroll.query("UPDATE seller SET account = %s WHERE payee = 'ann'", present_account)
    assert (work(shop, 25), shop.stripe.holdings()) == ("undecided", {"banks usd": 1234})


def test_stripe_that_is_down__has_certainly_not_paid(shop, closed_port):
    down = shop.load(closed_port)
    down["sender"] = leasehold.Sender(down["send"], database=shop.payroll.connect)
    release(shop)
    assert (work(shop, 3, down), work(shop)) == ("unsent", "sent")


@pytest.mark.parametrize("call", [requests.get, urllib.request.urlopen], ids=["requests", "urllib"])
def test_never_connected__tells_a_refused_connection_from_a_lost_answer(shop, closed_port, call):
    def is_safe(request):
        with pytest.raises(OSError) as caught:  # noqa: PT011
            request()
        return leasehold.never_connected(caught.value)

    def after_a_refusal():
        try:
            call(closed_port, timeout=5)
        except OSError:
            call(f"http://127.0.0.1:{silent.getsockname()[1]}", timeout=0.05)

    with socket.create_server(("127.0.0.1", 0)) as silent:
        assert (is_safe(lambda: call(closed_port, timeout=5)), is_safe(after_a_refusal)) == (True, False)
