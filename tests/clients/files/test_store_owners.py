"""A copy of the database, with production's store, and the search before a purge, on each server."""

import asyncio
import copy
import secrets

import psycopg2
import pymysql
import pytest

from folders import Folder
from frameworks import asyncpg, client_of, leasehold
from leasectl import Leasectl
from outboxes import SERVERS, app_on
from waiting import eventually

WHO = ("--actor", "ann", "--reason", "a test")


@pytest.fixture(params=SERVERS)
def server(request):
    return request.param


@pytest.fixture
def site(request, server, place, tmp_path):
    with app_on(server, request, Leasectl.of(place)) as app:
        site = Folder(app, tmp_path)
        place.ctl("kind", "add", site.kind, "--mode", "pool", "--backoff", "100ms", "--bundle", "100")
        site.put("used.png", "shared.png")
        site.use("used.png")
        yield site


def errors(place, site):
    return " ".join(
        row[0] for row in place.database.query("SELECT error FROM lease.errors WHERE kind = %s", (site.kind,))
    )


@pytest.mark.parametrize("is_marked", [True, False], ids=["marked", "unmarked"])
def test_dump__changes_nothing_in_the_store_until_it_is_claimed(request, server, place, site, is_marked):
    if is_marked:
        with client_of(place) as client:
            client.worker(site.kind, site.deleter())
    with app_on(server, request) as app, client_of(place) as client:
        staging = Folder(app, site.path)
        app.load(site.app.dump())
        place.ctl("kind", "add", staging.kind, "--mode", "pool", "--backoff", "100ms")
        Leasectl.of(place, app_database=app.url)("outbox", "allow", staging.kind, "--move", *WHO).check(0)
        staging.call("enqueue", "shared.png")
        app.forwarder(place)
        client.worker(staging.kind, deleter := staging.deleter())
        eventually(lambda: "claim_store" in errors(place, staging), 60)
        with pytest.raises(leasehold.LeaseError, match="Give a copy for staging a store of its own"):
            deleter.erase(staging.kind, "used.png", actor="ann", reason="a test")
        assert site.files() == ["shared.png", "used.png"]

        deleter.claim_store()
        staging.wait_for("shared.png")
        assert site.files() == [".quarantine/shared.png", "used.png"]
        with pytest.raises(leasehold.LeaseError, match="belongs to another"):
            site.deleter().restore(site.kind)


def test_same_database__is_refused_with_another_installation(place, site, caplog):
    with client_of(place) as client:
        client.worker(site.kind, site.deleter())
        other = copy.copy(client._kafka)
        del other.installation
        other.prefix += "staging."
        assert "[wrong_store]" not in caplog.text and client._kafka.installation.index("/") > 10
        site.deleter()._start(site.kind, other)
    assert "belongs to another" in caplog.text


def restricted_connect(site):
    """The login has what `leasectl` grants, and may read `document` and `post`, but not `secret`."""
    app, login = site.app, f"app_{secrets.token_hex(3)}"
    if app.is_mysql:
        app.query(f"CREATE USER {login} IDENTIFIED BY 'secret'")
        app.ending.callback(app.query, f"DROP USER {login}")
    else:
        app.query(f"CREATE ROLE {login} LOGIN PASSWORD 'secret'")
        app.ending.callback(app.query, f"DROP OWNED BY {login}; DROP ROLE {login}")
    for table, privilege in ("document", "SELECT"), ("post", "SELECT"), ("secret", "INSERT"):
        app.query(f"GRANT {privilege} ON {table} TO {login}")
    settings = site.shop.login | {"user": login, "password": "secret"}
    driver = pymysql if app.is_mysql else psycopg2
    return login, lambda: driver.connect(**settings)


def test_purge__waits_for_an_undeclared_column_and_stuck_names_it(place, site, tmp_path_factory):
    site.app.query("CREATE TABLE post (body text)")
    site.app.query("CREATE TABLE secret (body text)")
    site.app.query("INSERT INTO post VALUES (%s)", '<img src="/media/shared.png">')
    login, connect = restricted_connect(site)
    setup = tmp_path_factory.mktemp("setup") / "leasehold.ini"
    application = f"[application]\nname = {site.kind}\nlogin = {login}\n"
    setup.write_text(f"{application}[files {site.kind}]\n[silenced]\nno_quarantine = release 0.9.0 had this check\n")
    Leasectl.of(place, app_database=site.app.url)("apply", str(setup)).check(0)
    site.put("unused.png")
    site.call("enqueue_all", ["shared.png", "unused.png"])
    site.app.forwarder(place)

    def listed():
        rows = place.ctl_json("stuck", "--problem", "column_undeclared", app_database=site.app.url)
        return [row for row in rows if row["subject"] == site.kind]

    with client_of(place) as client:
        client.worker(site.kind, leasehold.Deleter(leasehold.Columns("document.file"), site.store, database=connect))
        site.wait_for("shared.png", "unused.png")
        assert listed() == []
        site.app.make_due()
        site.wait_for("shared.png")
    assert site.files() == [".quarantine/shared.png", "used.png"]
    assert "such as shared.png, because" in str(listed()) and ".post.body names it: declare" in str(listed())

    with client_of(place) as client:
        columns = leasehold.Columns("document.file", ignore="*.post.*")
        client.worker(site.kind, leasehold.Deleter(columns, site.store, database=connect))
        site.app.make_due()
        site.wait_for()
    assert site.files() == ["used.png"] and listed() == []


@pytest.mark.parametrize("server", ["postgresql"], indirect=True)
def test_check_for_asyncio__also_marks_the_store_and_searches(place, site):
    async def in_use(_, keys):
        return []

    async def main():
        async with client_of(place) as client:
            deleter = leasehold.Deleter(in_use, site.store, database=lambda: asyncpg.connect(site.app.url))
            client.worker(site.kind, deleter)
            await asyncio.to_thread(site.wait_for, "shared.png", "used.png")
            site.app.make_due()
            await asyncio.to_thread(site.wait_for, "used.png")

    site.call("enqueue_all", ["shared.png", "used.png"])
    site.app.forwarder(place)
    asyncio.run(main())
    assert site.files() == [".quarantine/used.png"] and any(site.path.glob(".quarantine/~/.leasehold-owner/*"))
