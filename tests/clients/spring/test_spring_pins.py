"""Spring on the application's own PostgreSQL and MariaDB, or on the MySQL that LEASE_TEST_MYSQL names."""

import contextlib
import time

import pytest

from applications import SHORT_S, Application
from java_client import jdbc_url
from services import result_of, state_of
from spring_builds import mysql_jdbc_url
from spring_pins import TABLES, outlasts_renewals
from waiting import eventually

ALBUMS = 25000


class OwnDatabase(Application):
    def __init__(self, place, database):
        self.is_mysql = hasattr(database, "jdbc_url")
        self.database, self.address = database, database.url() if self.is_mysql else database.uri()
        for table in TABLES:
            database.query(table)
        database.query("INSERT INTO album VALUES " + ", ".join(f"({id}, 70)" for id in range(1, ALBUMS + 1)))
        for table in ("contract", "album"):
            place.ctl("guard", "add", table, "--type", table, "--columns", "rate", "--app-database", self.address)
        url = mysql_jdbc_url(database) if self.is_mysql else jdbc_url(database.conninfo)
        properties = {"leasehold.database": "dataSource", "spring.datasource.hikari.maximum-pool-size": 6}
        super().__init__(place, "jdbc", database=(database.query, url), properties=properties)

    def can_edit(self, table, key):
        column = "name" if table == "contract" else "id"
        try:
            self.query(f"UPDATE {table} SET rate = rate + 1 WHERE {column} = %s", [key])
        except Exception as error:
            assert getattr(error, "pgcode", None) == "LE010" or " is in use by " in str(error), error
            return False
        return True


@pytest.fixture(scope="module", params=["postgresql", "mysql"])
def app(request, place):
    server = request.getfixturevalue("postgres" if request.param == "postgresql" else "any_mysql_server")
    database = server.create_database()
    with OwnDatabase(place, database) as app:
        yield app
    database.drop()


def test_pin__refuses_edits_with_their_details_until_the_run_ends(place, app, name):
    with app.waiting(name, "run(edit wait tx(once pay))", require_guarded=True) as answer:
        assert not app.can_edit("contract", name)
    assert (answer["error"], answer["unguarded"], app.rates(name)) == (None, [], [70])
    resource, kind, run, holder, is_live = answer["leased"]
    shown = name.replace("😀", "?") if app.is_mysql else name  # its messages have three bytes for a character
    assert (resource, kind, run, is_live) == (f"contract/{shown}", "settlement", shown, True)
    assert app.process.holder.startswith(holder.removesuffix("..."))
    assert result_of(place, name, "finished")["basis"] == "unchanged" and app.can_edit("contract", name)


def test_pin__covers_several_types_and_a_large_set_in_parts(place, app, name):
    options = {"numbered": {"album": ALBUMS - 1}, "resources": [f"contract/{name}", "other/1"]}
    with app.waiting(name, "run(wait tx(pay))", **options) as answer:
        assert [app.can_edit("album", id) for id in (1, 10001, ALBUMS - 1, ALBUMS)] == [False, False, False, True]
        assert not app.can_edit("contract", name)
    assert (answer["error"], answer["unguarded"]) == (None, ["other"])
    assert result_of(place, name, "finished")["basis"] == "unchanged"


def test_pin__of_a_whole_table(app, name):
    with app.waiting(name, "run(wait tx(pay))", resources=["album/*"]) as answer:
        assert not app.can_edit("album", 7)
    assert answer["error"] is None and app.can_edit("album", 7)


def test_pin__is_extended_while_the_pool_is_exhausted(app, name):
    with app.waiting(name, "run(drain tx(pay))", ttl=SHORT_S) as answer:
        until = time.monotonic() + 2 * SHORT_S
        eventually(lambda: app.can_edit("contract", name) or time.monotonic() > until, 60, every=0.3)
    assert (answer["error"], app.rates(name)) == (None, [70])


def test_pin__survives_the_loss_of_its_connection(app, name):
    with app.waiting(name, "run(wait helper(pay))", ttl=SHORT_S) as answer:
        if app.is_mysql:
            app.database.server.disconnect_all()
        else:
            others = "FROM pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()"
            app.query(f"SELECT pg_terminate_backend(pid) {others}")
        until = time.monotonic() + 2 * SHORT_S
        eventually(lambda: app.can_edit("contract", name) or time.monotonic() > until, 60, every=0.3)
    assert (answer["error"], app.rates(name)) == (None, [70])


def test_refusals__leave_the_lease_free(place, app, name):
    assert "album/0" in app.call(name, "run(pay)", resources=["album/1", "album/0"])["message"]
    assert "not_guarded" in app.call(name, "run(pay)", resources=["other/1"], require_guarded=True)["message"]
    with contextlib.closing(app.database.connect()) as editor, editor.cursor() as cursor:
        cursor.execute("BEGIN")
        cursor.execute("UPDATE album SET rate = rate + 1 WHERE id = 1")
        assert app.call(name, "run(pay)", resources=["album/1"])["error"] == "Held"
    assert (app.rates(name), state_of(place, name), app.can_edit("album", 1)) == ([], "free", True)


@pytest.mark.default_for("postgresql-own(pay wait)")
@pytest.mark.parametrize("script", ["own(pay wait)", "run(helper(pay wait))", "connection(run(wait plain(gate pay)))"])
def test_verify__stops_the_commit_of_a_revoked_run_that_the_coordinator_still_renews(place, app, name, script):
    with app.waiting(name, script) as answer:
        app.query(f"{'CALL' if app.is_mysql else 'SELECT'} lease_guard.revoke_pin(%s)", [f"settlement/{name}"])
        assert app.can_edit("contract", name)
    assert (answer["error"], app.rates(name), state_of(place, name)) == ("LeaseLost", [], "free")


@pytest.mark.parametrize("form", ["repeatable", "serializable"])
def test_verify__lets_a_snapshot_outlast_renewals(place, app, name, form):
    outlasts_renewals(place, app, name, form)


def test_verify__also_guards_results_in_another_database(place, app, name, request, postgres):
    results = postgres.create_database()
    request.addfinalizer(results.drop)
    results.query("; ".join(TABLES))
    with Application(place, "jdbc", database=(results.query, jdbc_url(results.conninfo))) as other:
        options = {"database": app.url, "resources": ["album/2"]}
        assert other.call(name + "a", "run(tx(pay) tx(pay))", **options)["error"] is None
        with other.waiting(name, "run(tx(pay) tx(pay wait))", **options) as answer:
            app.query(f"{'CALL' if app.is_mysql else 'SELECT'} lease_guard.revoke_pin(%s)", [f"settlement/{name}"])
        assert (answer["error"], other.rates(name)) == ("LeaseLost", [70])


def test_verify__sees_a_change_that_fires_no_trigger(app, name):
    if not app.is_mysql:
        pytest.skip("PostgreSQL refuses to truncate a pinned table")
    with app.waiting(name, "run(tx(wait clear))") as answer:
        app.query("TRUNCATE contract")
    assert answer["error"] == "BasisChanged"


def test_cancel__thaws_the_rows_at_the_next_renewal(place, app, name):
    with app.waiting(name, "run(wait tx(pay))") as answer:
        place.ctl("cancel", f"settlement/{name}", "--actor", "test", "--reason", "test")
        eventually(lambda: app.can_edit("contract", name), 20, "the rows thaw before the pin expires", every=0.3)
    assert (answer["error"], app.rates(name)) == ("LeaseLost", [])


def test_expiry__a_late_finish_reports_the_edit(place, app, name):
    assert app.call(name, "start(tx(pay) expire finish)")["error"] == "BasisChanged"
    assert result_of(place, name, "finished")["basis"] == "changed"


def test_later_attempt__continues_only_over_the_same_rows(place, app, name):
    for _ in range(2):
        assert app.call(name, "leased(tx(once:a pay) throw)")["error"] == "IllegalState"
    app.set_rate(name, 10)
    assert "afresh" in app.call(name, "leased(tx(once:a pay) tx(once:b pay))")["message"]
    assert app.rates(name) == [70] and app.can_edit("contract", name)


def test_job__restarts_over_pinned_rows(app, name):
    app.call(name, "job:listener(chunk(pay) chunk(throw))")
    assert app.call(name, "job:listener(chunk(pay) chunk(pay))")["job"] == "COMPLETED"
    assert app.rates(name) == [70, 70]


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        ("own(once pay checked)", ("IO", "free", 0, 0)),
        ("leased(tx(once pay) tx(once pay))", (None, "finished", 1, 1)),
        ("own(savepoint once undo)", ("NotCommitted", "free", 0, 0)),
        ("connection(run(plain(once pay)))", (None, "finished", 1, 1)),
        ("connection(run(once pay rollback))", ("NotCommitted", "free", 0, 0)),
        ("connection(plain(try(run(once pay throw))))", (None, "free", 0, 0)),
    ],
)
def test_gate(app, name, script, expected):
    assert app.outcome(name, script) == expected


def test_gate__refuses_a_stale_fence(place, app, name):
    with app.waiting(name, "run(wait tx(gate pay))", resources=[]) as answer:
        claim = "0198c0de-0000-7000-8000-000000000001"
        call = f"{'CALL' if app.is_mysql else 'SELECT'} lease_gate.admit(%s, %s, %s, NULL)"
        app.query(call, [f"settlement/{name}", 2**52, claim])
    assert (answer["error"], app.rates(name)) == ("LeaseLost", [])


def test_bare_update__does_not_commit_after_a_revocation_and_an_edit(place, app, name):
    with app.waiting(name, "leased(pay wait pay)") as answer:
        place.ctl("cancel", f"settlement/{name}", "--actor", "ann", "--reason", "wrong", "--app-database", app.address)
        assert app.can_edit("contract", name)
    assert answer["error"] in ("LeaseLost", "BasisChanged") and app.rates(name) == [70]
