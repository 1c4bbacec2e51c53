"""A release's deployment with stored periods, outbox rows and files, after the documented upgrade.

The tests of one server share it. Each client has a table of contracts to itself.
"""

import contextlib
import datetime
from types import SimpleNamespace

from fixtures import folder_of
from job_programs import CRASHED, Archive, Jobs
from leasectl import YES, all_problems
from outboxes import app_on
from place import Place
from rolling import released_deployment
from waiting import eventually

CLIENTS = ("python", "java", "spring")
CONTRACTS, HALF = range(1, 41), 20
TABLES = [
    "CREATE TABLE payout (job varchar(9), period varchar(9), contract_id int, rate int, fence bigint)",
    "CREATE TABLE transfer (job varchar(9), period varchar(9), contract_id int, rate int, fence bigint)",
    "CREATE TABLE sale (job varchar(9), period varchar(9), amount int)",
    "CREATE TABLE sales AS SELECT 5 AS total",
    *(f"CREATE TABLE {client}_contract (id int PRIMARY KEY, rate int)" for client in CLIENTS),
    *(f"INSERT INTO {client}_contract VALUES " + ",".join(f"({n}, 70)" for n in CONTRACTS) for client in CLIENTS),
]
SERVERS = ("postgresql", "mariadb", "mysql")


def month(ago):
    today = datetime.datetime.now(datetime.UTC)
    year, index = divmod(today.year * 12 + today.month - 1 - ago, 12)
    return f"{year}-{index + 1:02}"


EARLIER, LATER = month(2), month(1)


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


def clients_in_use(request, test):
    """A period takes seconds to store, so only those clients do it for which the test is selected."""
    chosen = [item for item in request.session.items if item.module is request.module and test in item.originalname]
    return sorted({one.callspec.params["client"] for one in chosen if one.callspec.params["site"] == request.param})


def store_periods(request, old):
    """Returns the rows of each table, client and period."""
    stored = {}
    for client in clients_in_use(request, "test_stored_periods"):
        assert (old.call(client, "2025-05"), old.call(client, "2025-06", HALF)) == ("FINISHED", CRASHED)
        stored |= {("payout", client, period): old.payouts(client, period) for period in ("2025-05", "2025-06")}
    for client in clients_in_use(request, "calendar"):
        for crash_in in (f"pay/{LATER}", f"send/{EARLIER}"):
            assert old.catch_up(client, EARLIER, crash_in) == CRASHED
        places = ("payout", EARLIER), ("payout", LATER), ("transfer", EARLIER)
        stored |= {(table, client, period): old.payouts(client, period, table) for table, period in places}
    return stored


def store_files(rolling, app, framework):
    """Three of the five files wait in the outbox."""
    archive = Archive(framework, app, rolling.old)
    rolling.old.ctl("kind", "add", archive.kind, "--mode", "pool", "--bundle", 100)
    if framework == "spring":  # Django's migration does it
        rolling.old.ctl("outbox", "install", "--app-database", app.url)
    names = ["dropped 계약서", "dropped later", "kept", "restored", "used again"]
    for name in names:
        (archive.store / name).touch()
    archive.call(rolling.released, *(f"{number}={name}" for number, name in enumerate(names)), "0=", "3=", "4=")
    assert len(app.keys()) == 3
    return archive


@contextlib.contextmanager
def upgraded_site(commit, request, postgres, kafka, build):
    """The request's parameter is the application's server."""
    server = request.param
    place = Place(postgres, kafka, build, folder_of(request, build))
    with contextlib.ExitStack() as stack:
        app = stack.enter_context(app_on(server, request))
        rolling = stack.enter_context(released_deployment(place, commit))
        for statement in TABLES:
            app.database.query(statement)
        old, new = Jobs(rolling.old, app.database, rolling.released), Jobs(rolling.new, app.database)
        install(old)
        stored = store_periods(request, old)
        fill_outbox(rolling, app)
        archives = {
            framework: store_files(rolling, stack.enter_context(app_on(server, request)), framework)
            for framework in clients_in_use(request, "test_stored_files")
        }
        rolling.upgrade()
        eventually(lambda: not rolling.database.query("SELECT 1 FROM lease.leases WHERE state = 'held'"), 60)
        install(new)
        new.ctl("guard", "check").check(YES)
        yield SimpleNamespace(old=old, new=new, stored=stored, app=app, rolling=rolling, archives=archives)


def problems(site, job):
    found = all_problems(site.new.ctl)
    return [(row["problem"], row["subject"]) for row in found if f"settlement/{job}" in row["subject"]]


def assert_paid_once(site, client, period, rate=70, table="payout"):
    assert [row[:2] for row in site.new.payouts(client, period, table)] == [(number, rate) for number in CONTRACTS]
