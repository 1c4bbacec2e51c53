"""An application through the upgrade from 0.7.0 or later: its set-up file, periods, transfers and files.

The tests of one release, server and client share a deployment. Each has periods of its own.
"""

import pytest

from application_site import WHO, operate, reference, sites_of, upgraded_application
from leasectl import NO, YES
from money_site import await_counts, earn, files, received
from waiting import eventually

pytestmark = [pytest.mark.default_for("0.9.0-mariadb-python"), pytest.mark.early]

EARNINGS = [("a", 10, "KRW"), ("a", 10, "KRW"), ("a", 3, "USD"), ("b", 4000, "KRW")]
DUE = {"a/KRW": [20], "a/USD": [3], "b/KRW": [4000]}
FATES = {"refused": "refused", "undecided": "unanswered", "waiting": "unavailable"}
# The periods that the old version releases, and their payees. Each is due 70.
RELEASED = {
    "half": ["sent", *FATES],
    "held": ["unverified"],
    "returned": ["early", "late"],
    "disputed": ["kept", "back"],
    "merged": ["old-id"],
}


def notify(site, program, period, payee, bank_id=None):
    program(f"notice {reference(period, payee)} {bank_id or site.bank.receipts[reference(period, payee)]}")


def booked(site, payee):
    return sorted(amount for (amount,) in site.app.query("SELECT amount FROM ledger WHERE payee = %s", payee))


def labels(site, period):
    return sorted(label for (label,) in site.app.query("SELECT label FROM payout WHERE period = %s", period))


def store_periods(site, old):
    for period in ("approved", "crashed", "edited"):
        earn(site, period, EARNINGS)
    assert old("settle approved old") == "FINISHED"
    site.seal = old("approve approved")
    for period in ("crashed", "edited"):
        assert old(f"settle {period} old crash").endswith("crashed")
    ((basis,),) = site.app.query("SELECT basis FROM leasehold_job WHERE run LIKE %s AND part = ''", "%/crashed")
    assert ("h64:" in basis) == site.has_fast_digests


def store_transfers(site, old):
    site.app.query("INSERT INTO on_hold VALUES ('unverified')")
    site.bank.fate = lambda name: FATES.get(name.split("/")[3], "ok")
    for period, payees in RELEASED.items():
        earn(site, period, [(payee, 70, "KRW") for payee in payees])
        assert old(f"settle {period} old") == "FINISHED"
        old(f"approve {period}")
        assert old(f"release {period}") == "FINISHED"
    for period in ("returned", "disputed", "merged"):
        await_counts(site, period, sent=len(RELEASED[period]))
    notify(site, old, "returned", "early")
    for payee in RELEASED["disputed"]:
        notify(site, old, "disputed", payee, f"another-id-{payee}")
    await_counts(site, "half", sent=1, refused=1, undecided=1, waiting=1)
    await_counts(site, "held", held=1)
    await_counts(site, "returned", sent=1, returned=1)
    await_counts(site, "disputed", undecided=2)


def store_files(site, old):
    for key in ("unused", "used-again"):
        (site.store / key).write_text(key)
        old(f"delete {key}")
    eventually(lambda: site.app.keys("due_at > now() + INTERVAL '29' DAY") == ["unused", "used-again"], 60)


@pytest.fixture(scope="module", params=sites_of("0.7.0", "0.8.0", "0.9.0"))
def site(request):
    with upgraded_application(request, store_periods, store_files, store_transfers) as site:
        yield site


def test_setup_file__is_in_place_after_one_apply(site):
    steps = site.ctl("apply", site.file, "--check", "-o", "json").check(YES).json
    assert {step["state"] for step in steps} == {"in_place"}


def test_open_transaction_that_has_enqueued__holds_up_no_heartbeat(site):
    """On MariaDB, the old version's procedure waited for it."""
    application, forwarder = site.app.session(), site.app.session()
    application.enqueue("files", "uncommitted")
    forwarder.query("SET innodb_lock_wait_timeout = 5" if site.app.is_mysql else "SET lock_timeout = '5s'")
    latest = f"SELECT max(seen_at) FROM {site.app.heartbeats}"
    before = site.app.query(latest)
    try:
        forwarder.call("report", "", "")
    finally:
        application.rollback()
    assert site.app.query(latest) > before


def test_approved_seal__is_released(site):
    assert site.new("release approved") == "FINISHED"
    await_counts(site, "approved", sent=3)
    assert (site.new("approve approved"), received(site, "approved")) == (site.seal, DUE)


def test_half_computed_period__is_continued_under_its_watch(site):
    assert (site.new("settle crashed new"), labels(site, "crashed")) == ("FINISHED", ["new", "new", "old", "old"])
    site.new("approve crashed")
    assert site.new("release crashed") == "FINISHED"
    eventually(lambda: received(site, "crashed") == DUE, 60)


def test_half_computed_period__starts_over_if_its_watched_rows_have_changed(site):
    site.app.query("UPDATE earning SET amount = 11 WHERE period = 'edited' AND page = 0")
    assert (site.new("settle edited new"), labels(site, "edited")) == ("FINISHED", ["new"] * 4)


def test_returned_transfers__are_paid_again_only_after_a_retry(site):
    for payee in ("early", "late"):
        notify(site, site.new, "returned", payee)
    await_counts(site, "returned", returned=2)
    operate(site, "retry", "returned", "early").check(YES)
    await_counts(site, "returned", sent=1, returned=1)
    assert received(site, "returned") == {"early/KRW": [70], "early/KRW/payment-2": [70], "late/KRW": [70]}
    assert (booked(site, "early"), booked(site, "late")) == ([-70, 70, 70], [-70, 70])


def test_disputed_transfers__wait_for_a_verdict(site):
    await_counts(site, "disputed", undecided=2)
    operate(site, "transfer resolve", "disputed", "kept", "--not-sent").check(NO)
    operate(site, "transfer resolve", "disputed", "kept", "--sent").check(YES)
    operate(site, "transfer resolve", "disputed", "back", "--returned").check(YES)
    await_counts(site, "disputed", sent=1, returned=1)
    operate(site, "retry", "disputed", "back").check(YES)
    await_counts(site, "disputed", sent=2)
    assert received(site, "disputed") == {"kept/KRW": [70], "back/KRW": [70], "back/KRW/payment-2": [70]}
    assert (sum(booked(site, "kept")), sum(booked(site, "back"))) == (70, 70)


def test_held_transfer__is_paid_once_its_hold_is_cleared(site):
    await_counts(site, "held", held=1)
    assert received(site, "held") == {}
    site.app.query("DELETE FROM on_hold")
    site.app.make_due(f"name = '{reference('held', 'unverified')}'")
    await_counts(site, "held", sent=1)
    assert (received(site, "held"), booked(site, "unverified")) == ({"unverified/KRW": [70]}, [70])


def test_redo__knows_what_the_old_version_has_paid(site):
    site.ctl("start-over", "settlement/royalties/merged", "--discard", "--despite", "send-royalties", *WHO).check(YES)
    earn(site, "merged", [("new-id", 70, "KRW")])
    assert site.new("settle merged new") == "FINISHED"
    site.new("approve merged")
    assert site.new("release merged") == "NOT_READY"
    assert "redo_overpays" in [entry["code"] for entry in site.ctl("stuck", "--problem", "doubted", "-o", "json").json]


def test_half_sent_period__pays_each_payee_once(site):
    assert site.new("release half") == "ALREADY_FINISHED"
    await_counts(site, "half", sent=2, refused=1, undecided=1)
    operate(site, "retry", "half", "refused").check(YES)
    operate(site, "transfer resolve", "half", "undecided", "--sent").check(YES)
    await_counts(site, "half", sent=4)
    assert received(site, "half") == {f"{payee}/KRW": [70] for payee in RELEASED["half"]}


def test_quarantined_files__are_purged_or_brought_back(site):
    assert [name.split("/")[0] for name in files(site)] == [".quarantine"] * 2
    site.app.query("INSERT INTO document VALUES ('used-again')")
    site.app.make_due("kind = 'files'")
    eventually(lambda: not site.app.keys("kind = 'files'"), 60, every=0.1)
    assert files(site) == ["used-again"] and (site.store / "used-again").read_text() == "used-again"
