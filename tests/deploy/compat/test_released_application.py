# ctest: LABEL compat TIMEOUT 1800 TAKES 150
"""An application through the upgrade from 0.7.0 or later: its set-up file, periods, transfers and files.

The tests of one release, server and client share a deployment. Each has periods of its own.
"""

import contextlib
import secrets
from types import SimpleNamespace

import pytest

import release
from bank import Bank
from fixtures import folder_of
from job_programs import PROGRAMS, money_program
from job_site import SERVERS
from leasectl import NO, YES, Leasectl
from money_site import await_counts, earn, files, received
from outboxes import app_on
from place import Place
from rolling import released_deployment
from waiting import eventually

VERSION = "0.7.0"
VERSIONS = ("0.7.0", "0.8.0")
SITES = [f"{version}-{server}-{client}" for version in VERSIONS for server in SERVERS for client in ("python", "java")]
WHO = ("--actor", "ann", "--reason", "a test")
COLUMNS = "period varchar(20), contract_id varchar(20), amount decimal(12, 2), currency char(3)"
TABLES = {
    "contract": "id int PRIMARY KEY, rate int",
    "earning": f"{COLUMNS}, page int",
    "payout": f"{COLUMNS}, label char(3)",
    "approval": "seal char(64)",
    "on_hold": "payee varchar(20)",
    "ledger": "payee varchar(20), amount decimal(12, 2)",
    "document": "file text",
}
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


def reference(period, payee):
    return f"settlement/royalties/{period}/{payee}/KRW"


def notify(site, program, period, payee, bank_id=None):
    program(f"notice {reference(period, payee)} {bank_id or site.bank.receipts[reference(period, payee)]}")


def operate(site, command, period, payee, *options):
    return site.ctl(*command.split(), f"transfers/{reference(period, payee)}", *options, *WHO)


def booked(site, payee):
    return sorted(amount for (amount,) in site.app.query("SELECT amount FROM ledger WHERE payee = %s", payee))


def labels(site, period):
    return sorted(label for (label,) in site.app.query("SELECT label FROM payout WHERE period = %s", period))


def write_setup_file(app, folder):
    """Logins belong to the whole server, so each site has its own."""
    login = f"shop_{secrets.token_hex(4)}"
    app.query(f"CREATE USER {login}")
    path = folder / "leasehold.ini"
    path.write_text((PROGRAMS / VERSION / "leasehold.ini").read_text().replace("shop_app", login))
    return str(path)


def store_periods(site, old):
    for period in ("approved", "crashed", "edited"):
        earn(site, period, EARNINGS)
    assert old("settle approved old") == "FINISHED"
    site.seal = old("approve approved")
    for period in ("crashed", "edited"):
        assert old(f"settle {period} old crash").endswith("crashed")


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


@pytest.fixture(scope="module", params=SITES)
def site(request, postgres, kafka, build, tmp_path_factory):
    (version, server, client), folder = request.param.split("-"), folder_of(request, build) / request.param
    folder.mkdir()
    with contextlib.ExitStack() as stack:
        app, bank = stack.enter_context(app_on(server, request)), stack.enter_context(Bank())
        place = Place(postgres, kafka, build, folder)
        rolling = stack.enter_context(released_deployment(place, release.VERSIONS[version]))
        site = SimpleNamespace(app=app, bank=bank, store=tmp_path_factory.mktemp("store"))
        site.ctl, bank.forgets = Leasectl.of(rolling.old, app_database=app.url), True
        for table, columns in TABLES.items():
            app.query(f"CREATE TABLE {table} ({columns})")
        site.file = write_setup_file(app, folder)
        site.ctl("apply", site.file, "--scripts", str(folder)).check(YES)
        forwarder = app.forwarder(rolling.old)
        with money_program(VERSION, client, rolling.released, rolling.old, app, bank, site.store) as old:
            old("work")
            for store in (store_periods, store_files, store_transfers):
                store(site, old)
        assert forwarder.stop()

        rolling.upgrade()
        site.ctl, bank.fate = Leasectl.of(rolling.new, app_database=app.url), lambda _: "ok"
        site.ctl("apply", site.file, "--scripts", str(folder)).check(YES)
        app.forwarder(rolling.new)
        site.new = stack.enter_context(money_program(VERSION, client, release.ROOT, rolling.new, app, bank, site.store))
        site.new("work")
        yield site


def test_setup_file__is_in_place_after_one_apply(site):
    steps = site.ctl("apply", site.file, "--check", "-o", "json").check(YES).json
    assert {step["state"] for step in steps} == {"in_place"}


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
