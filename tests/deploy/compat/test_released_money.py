"""The seals, the transfers and the quarantine that release 0.6.0 stored through the upgrade.

The tests of one server and client share a deployment. Each has periods of its own.
"""

import contextlib
import shlex
from types import SimpleNamespace

import pytest

import release
from bank import Bank
from fixtures import folder_of
from job_programs import money_program
from job_site import SERVERS
from leasectl import YES, Leasectl
from money_site import await_counts, earn, files, received
from outboxes import app_on
from pages import snippet
from place import Place
from rolling import released_deployment
from waiting import eventually

WHO = ("--actor", "ann", "--reason", "a test")
SUM, ROUNDED = "SUM(amount)", "ROUND(SUM(amount))"
COLUMNS = "period varchar(20), contract_id varchar(20), amount decimal(12, 2), currency char(3)"
TABLES = {"earning": f"{COLUMNS}, page int", "payout": COLUMNS, "approval": "seal char(64)", "document": "file text"}
THREE = [("a", 10, "KRW"), ("a", 10, "KRW"), ("b", 300, "KRW"), ("c", 4000, "KRW")]
MIXED = [("a", 130000, "KRW"), ("a", 100, "USD"), ("b", 300, "KRW")]
DUE = {"a": [20], "b": [300], "c": [4000]}
FATES = {"refused": "refused", "undecided": "unanswered", "waiting": "unavailable"}


def store(site, old):
    """The wrong periods are those that the server allows: only MariaDB pays one payee the rounded sum of all."""
    half = [(payee, 70, "KRW") for payee in ("sent", *FATES)]
    periods = {"approved": (THREE, SUM), "half": (half, "amount"), "wrong": site.wrong, "wrong-sent": site.wrong}
    for period, (rows, amount) in periods.items():
        earn(site, period, rows)
        assert old(f"settle {period} {amount}") == "FINISHED"
        site.seals[period] = old(f"approve {period}")
    earn(site, "crashed", THREE)
    assert old(f"settle crashed {SUM} crash").endswith("crashed")
    assert [old("release half"), old("release wrong-sent")] == ["FINISHED"] * 2
    for key in ("unused", "used-again"):
        (site.store / key).write_text(key)
        old(f"delete {key}")
    site.bank.fate = lambda reference: FATES.get(reference.rpartition("/")[2], "ok")
    old("work")
    await_counts(site, "half", sent=1, refused=1, undecided=1, waiting=1)
    await_counts(site, "wrong-sent", sent=1 if site.wrong[1] == ROUNDED else 2)
    eventually(lambda: site.app.keys("due_at > now() + INTERVAL '29' DAY") == ["unused", "used-again"], 60)


@pytest.fixture(scope="module", params=[f"{server}-{client}" for server in SERVERS for client in ("python", "java")])
def site(request, postgres, kafka, build, tmp_path_factory):
    (server, client), folder = request.param.split("-"), folder_of(request, build, variant=request.param)
    with contextlib.ExitStack() as stack:
        app, bank = stack.enter_context(app_on(server, request)), stack.enter_context(Bank())
        place = Place(postgres, kafka, build, folder)
        rolling = stack.enter_context(released_deployment(place, release.V0_6_0))
        site = SimpleNamespace(place=place, app=app, bank=bank, store=tmp_path_factory.mktemp("store"), seals={})
        site.wrong = (THREE, ROUNDED) if server == "mariadb" else (MIXED, SUM)
        site.ctl, bank.forgets = Leasectl.of(rolling.old, app_database=app.url), True
        for table, columns in TABLES.items():
            app.query(f"CREATE TABLE {table} ({columns})")
        for kind in ("transfers", "files"):
            site.ctl("kind", "add", kind, "--mode", "pool").check(YES)
        site.ctl("outbox", "install").check(YES)
        forwarder = app.forwarder(rolling.old)
        with money_program("0.6.0", client, rolling.released, rolling.old, app, bank, site.store) as old:
            store(site, old)
        assert forwarder.stop()

        rolling.upgrade()
        site.ctl, bank.fate = Leasectl.of(rolling.new, app_database=app.url), lambda _: "ok"
        site.new = stack.enter_context(money_program("0.6.0", client, release.ROOT, rolling.new, app, bank, site.store))
        assert "run 'leasectl apply'" in site.new("release approved")
        (folder / "leasehold.ini").write_text("[application]\nname = shop\n[transfers]\n[files]\n")
        site.ctl("apply", folder / "leasehold.ini").check(YES)
        app.forwarder(rolling.new)
        site.new("work")
        yield site


def redo(site, period):
    """As the manual says."""
    command = snippet("CHANGELOG.md", "redo").replace("2026-06", period).replace("URL", site.app.url)
    site.ctl(*shlex.split(command)[1:]).check(YES)
    earn(site, period, THREE)
    assert site.new(f"settle {period} {ROUNDED if period.startswith('wrong') else SUM}") == "FINISHED"
    run = f"settlement/royalties/{period}"
    site.ctl("dismiss", run, "--doubts", *site.place.seen(run, "doubts"), *WHO)  # if the server hides a chunk's tables


def test_approved_seal__is_released_and_keeps_its_digest(site):
    assert site.new("release approved") == "FINISHED"
    await_counts(site, "approved", sent=3)
    redo(site, "approved")
    assert (site.new("approve approved"), received(site, "approved")) == (site.seals["approved"], DUE)


def test_half_settled_period__is_continued(site):
    site.app.query("UPDATE earning SET amount = 0 WHERE period = 'crashed' AND page = 0")
    assert site.new(f"settle crashed {SUM}") == "FINISHED"
    site.new("approve crashed")
    assert site.new("release crashed") == "FINISHED"
    eventually(lambda: received(site, "crashed") == DUE, 60)


def test_half_sent_period__pays_each_payee_once(site):
    assert site.new("release half") == "ALREADY_FINISHED"
    await_counts(site, "half", sent=2, refused=1, undecided=1)
    site.ctl("retry", "transfers/settlement/royalties/half/refused", *WHO).check(YES)
    site.ctl("transfer", "resolve", "transfers/settlement/royalties/half/undecided", "--sent", *WHO).check(YES)
    await_counts(site, "half", sent=4)
    assert received(site, "half") == dict.fromkeys(("sent", *FATES), [70])


def test_wrong_seal__is_not_released_until_it_is_redone(site):
    refusal = site.new("release wrong")
    assert ("has sealed them wrongly" if site.wrong[1] == ROUNDED else "adds up the currencies") in refusal
    assert refusal.startswith("Unsendable") and not site.app.keys("name LIKE '%/wrong/%'")
    redo(site, "wrong")
    assert site.new("release wrong") == "NOT_READY"
    site.new("approve wrong")
    assert site.new("release wrong") == "FINISHED"
    eventually(lambda: received(site, "wrong") == DUE, 60)


def test_wrong_period_that_was_sent__is_found_and_corrected_as_the_manual_says(site):
    def affected():
        return [row[:2] for row in site.app.query(snippet("CHANGELOG.md", "affected"))]

    first = {"a": [4320]} if site.wrong[1] == ROUNDED else {"a": [130100], "b": [300]}
    assert received(site, "wrong-sent") == first
    assert affected() == [("wrong-sent", payee) for payee in ("abc" if site.wrong[1] == ROUNDED else "a")]
    redo(site, "wrong-sent")
    site.new("approve wrong-sent")
    assert site.new("release wrong-sent") == "FINISHED"
    await_counts(site, "wrong-sent", sent=3)
    assert (received(site, "wrong-sent"), affected()) == (DUE | first, [])


def test_quarantined_files__are_purged_or_brought_back(site):
    assert files(site) == [".quarantine/unused", ".quarantine/used-again"]
    site.app.query("INSERT INTO document VALUES ('used-again')")
    site.app.make_due("kind = 'files'")
    eventually(lambda: not site.app.keys("kind = 'files'"), 60, every=0.1)
    assert files(site) == ["used-again"] and (site.store / "used-again").read_text() == "used-again"
