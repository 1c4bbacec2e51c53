# ctest: LABEL compat TIMEOUT 1800 TAKES 700 BUSY
"""The periods and the outbox that release 0.4.0 stored, and its job programs, through the documented upgrade.

The tests of one server share a deployment. Each job has a table of contracts to itself.
"""

import sys
from types import SimpleNamespace

import pytest

import release
from fixtures import folder_of
from job_programs import CRASHED, Jobs
from leasectl import YES
from outboxes import app_on
from place import Place
from rolling import released_deployment
from waiting import eventually

sys.path.insert(0, f"{release.ROOT}/clients/python/src")
import leasehold

CLIENTS = ("python", "java", "spring")
CONTRACTS, HALF = range(1, 41), 20
TABLES = [
    "CREATE TABLE payout (job varchar(9), period varchar(9), contract_id int, rate int, fence bigint)",
    "CREATE TABLE sales AS SELECT 5 AS total",
    *(f"CREATE TABLE {client}_contract (id int PRIMARY KEY, rate int)" for client in CLIENTS),
    *(f"INSERT INTO {client}_contract VALUES " + ",".join(f"({n}, 70)" for n in CONTRACTS) for client in CLIENTS),
]
each_client = pytest.mark.parametrize("client", CLIENTS)


def install(jobs, *options):
    for client in CLIENTS:
        jobs.ctl("guard", "add", f"{client}_contract", "--type", client, "--columns", "rate", *options).check(YES)
    jobs.ctl("guard", "fence", "payout", *options).check(YES)
    jobs.ctl("outbox", "install").check(YES)


def fill_outbox(rolling, app):
    """No worker runs, so the rows that were sent stay."""
    rolling.old.ctl("kind", "add", "files", "--mode", "pool")
    session, forwarder = app.session(), app.forwarder(rolling.old)
    session.enqueue("files", "sent 계약서", {"size": 1}).commit()
    eventually(lambda: rolling.database.query("SELECT 1 FROM lease.leases WHERE kind = 'files'"), 60, "it is sent")
    assert forwarder.stop()
    session.enqueue("files", "due", {"size": 2})
    session.enqueue("files", "delayed", {"size": 3}, 3600).enqueue("files", "withdrawn", None, 3600).commit()
    assert app.keys("serial IS NOT NULL") == ["sent 계약서"]


def clients_in_use(request, server):
    """A period takes seconds to store, so only those clients do it whose tests are selected."""
    chosen = [item.callspec.params for item in request.session.items if item.module is request.module]
    return [one for one in CLIENTS if any((found["site"], found.get("client")) == (server, one) for found in chosen)]


@pytest.fixture(scope="module", params=["postgresql", "mariadb", "mysql"])
def site(request, postgres, kafka, build):
    place = Place(postgres, kafka, build, folder_of(request, build))
    with app_on(request.param, request) as app, released_deployment(place, release.FOURTH) as rolling:
        for statement in TABLES:
            app.database.query(statement)
        old, new = Jobs(rolling.old, app.database, rolling.released), Jobs(rolling.new, app.database)
        install(old)
        stored = {}
        for client in clients_in_use(request, request.param):
            assert (old.call(client, "2026-05"), old.call(client, "2026-06", HALF)) == ("FINISHED", CRASHED)
            stored |= {(client, period): old.payouts(client, period) for period in ("2026-05", "2026-06")}
        fill_outbox(rolling, app)
        rolling.upgrade()
        eventually(lambda: not rolling.database.query("SELECT 1 FROM lease.leases WHERE state = 'held'"), 60)
        install(new)
        new.ctl("guard", "check").check(YES)
        yield SimpleNamespace(old=old, new=new, stored=stored, app=app, rolling=rolling)


def assert_paid_once(site, client, period, rate=70):
    assert [row[:2] for row in site.new.payouts(client, period)] == [(number, rate) for number in CONTRACTS]


@each_client
def test_stored_periods__are_recognized_and_continued(site, client):
    assert site.new.call(client, "2026-05") == "ALREADY_FINISHED"
    assert site.new.payouts(client, "2026-05") == site.stored[client, "2026-05"]
    assert site.new.call(client, "2026-06") == "FINISHED"
    assert site.new.payouts(client, "2026-06")[:HALF] == site.stored[client, "2026-06"], "it started over"
    for period in ("2026-05", "2026-06"):
        assert_paid_once(site, client, period)
    assert [row for row in site.new.ctl("stuck", "-o", "json").json if f"{client}/" in row["subject"]] == []


@each_client
def test_released_client__shares_periods_with_the_current_one(site, client):
    assert site.new.call(client, "2026-07", HALF) == CRASHED
    half = site.new.payouts(client, "2026-07")
    assert site.old.call(client, "2026-07") == "FINISHED"
    assert site.new.payouts(client, "2026-07")[:HALF] == half, "it started over"
    assert (site.new.call(client, "2026-08"), site.old.call(client, "2026-08")) == ("FINISHED", "ALREADY_FINISHED")
    for period in ("2026-07", "2026-08"):
        assert_paid_once(site, client, period)


@each_client
def test_period_of_the_released_client__starts_over_after_an_edit(site, client):
    assert site.old.call(client, "2026-09", HALF) == CRASHED
    eventually(lambda: site.rolling.lease(f"{client}/2026-09") == ("free",), 60, "the lease has expired")

    def edit():
        try:
            site.app.query(f"UPDATE {client}_contract SET rate = 60")
        except Exception as error:
            raise AssertionError("the pin has not expired") from error
        return True

    eventually(edit, 60, "the rows thaw", every=0.2)
    assert site.new.call(client, "2026-09") == "FINISHED"
    assert_paid_once(site, client, "2026-09", 60)


def test_stored_outbox__runs_each_row_once_with_either_forwarder(site):
    app, place, done = site.app, site.rolling.new, []
    session = app.session()
    assert [session.withdraw("files", key) for key in ("sent 계약서", "withdrawn")] == ["too_late", "withdrawn"]
    session.commit()
    with leasehold.Client(place.kafka.brokers, topic_prefix=place.prefix) as client:
        client.batch_worker("files", lambda batch: done.extend((item.name, item.payload) for item in batch.items))
        forwarder = app.forwarder(place)
        eventually(lambda: app.keys() == ["delayed"], 120, "the rows that were sent or due have finished")
        assert forwarder.stop()
        app.make_due()
        app.forwarder(site.rolling.old)
        eventually(lambda: not app.keys(), 120, "the released forwarder has sent the last row")
    assert sorted(done) == [("delayed", {"size": 3}), ("due", {"size": 2}), ("sent 계약서", {"size": 1})]
