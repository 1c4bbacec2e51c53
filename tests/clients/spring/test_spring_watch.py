"""Runs that watch a query: on plain JDBC, under Spring and in Spring Batch, on each driver and with a replica."""

import contextlib
import tempfile
from pathlib import Path

import pytest

from applications import Application
from java_client import ROOT, jdbc_url
from servers import Server
from services import result_of, state_of
from spring_builds import mysql_jdbc_url
from waiting import eventually

ROWS = "INSERT INTO watched VALUES (1, 'ab', 'c', 1.1, NULL), (2, '', NULL, 0, NULL), (2, '', NULL, 0, NULL)"
# An edit, and whether it changes the rows.
EDITS = {
    "UPDATE watched SET a = 'a', b = 'bc' WHERE id = 1": True,
    "UPDATE watched SET a = 'AB' WHERE id = 1": True,
    "UPDATE watched SET b = '' WHERE id = 2": True,
    "UPDATE watched SET raw = 'x' WHERE id = 1": True,
    "DELETE FROM watched WHERE id = 2": True,
    "ALTER TABLE watched DROP COLUMN b": True,
    "DELETE FROM watched; " + ROWS.replace("(1, 'ab', 'c', 1.1, NULL), ", "") + ", (1, 'ab', 'c', 1.1, NULL)": False,
}


@pytest.fixture(scope="module")
def app(place):
    with Application(place, "jdbc", properties={"logging.level.leasehold": "INFO"}) as app:
        yield app


@pytest.fixture
def rate(place, name):
    """Options for a run that covers nothing and watches its rate."""
    watch = [f"SELECT rate FROM contract WHERE name = '{name}'"]
    return {"resources": [], "watch": watch, "database": jdbc_url(place.database.conninfo)}


@pytest.fixture(scope="module", params=["postgresql", "mariadb", "mysql"])
def elsewhere(request, postgres, mariadb_server):
    """Another database than that of the payouts, and its URL for this driver."""
    is_postgresql = request.param == "postgresql"
    database = (postgres if is_postgresql else mariadb_server).create_database()
    yield database, jdbc_url(database.conninfo) if is_postgresql else mysql_jdbc_url(database, request.param)
    database.drop()


@pytest.mark.parametrize("edit", EDITS)
def test_digest__tells_rows_apart_but_not_their_order(app, elsewhere, name, edit):
    database, url = elsewhere
    database.query("DROP TABLE IF EXISTS watched")
    binary = "bytea" if "postgresql" in url else "blob"
    database.query(f"CREATE TABLE watched (id int, a text, b text, f real, raw {binary})")
    database.query(ROWS)
    with app.waiting(name, "run(helper(pay wait))", resources=[], watch=["SELECT * FROM watched"], database=url) as end:
        for statement in edit.split("; "):
            database.query(statement)
    assert (end["error"], app.rates(name)) == (("BasisChanged", []) if EDITS[edit] else (None, [70]))


def test_digest__streams_more_rows_than_the_heap_holds(app, elsewhere, name):
    url = elsewhere[1]
    rows = "generate_series(1, 6000)" if "postgresql" in url else "seq_1_to_6000"
    query = f"SELECT repeat('x', 50000) FROM {rows}"
    assert app.call(name, "run(throw)", resources=[], watch=[query], database=url)["error"] == "IllegalState"


def test_digest__is_the_same_once_the_driver_has_prepared_the_query(place, app, name):
    query = "SELECT 1e20::float8, 0.00000001, '{1}'::int[], 'a'::bytea, timestamptz '2026-01-01', point(1, 2)"
    with Application(place, "jdbc", properties={"leasehold.database": "dataSource"}) as pooled:
        assert pooled.call(name, f"run({'tx(pay) ' * 12})", resources=[], watch=[query])["error"] is None


def test_edit__stops_the_chunks_and_a_later_attempt(place, app, name, rate):
    with app.waiting(name, "run(tx(once:a pay) wait tx(once:b pay))", **rate) as answer:
        app.set_rate(name, 10)
    assert (answer["error"], app.rates(name)) == ("BasisChanged", [70]) and "SELECT rate" in answer["message"]
    assert "afresh" in app.call(name, "run(tx(once:a pay) tx(once:b pay))", **rate)["message"]
    assert app.call(name, "run(tx(clear pay))", afresh=True, **rate)["error"] is None
    assert (app.rates(name), result_of(place, name, "finished")["basis"]) == ([10], "unchanged")


@pytest.mark.parametrize("script", ["run(pay wait)", "run(tx(pay) wait)", "start(pay wait finish)"])
def test_edit__after_the_last_commit_is_in_the_result(place, app, name, rate, script):
    with app.waiting(name, script, **rate) as answer:
        app.set_rate(name, 10)
    assert (answer["error"], result_of(place, name, "finished")["basis"]) == ("BasisChanged", "changed")


def test_edit__that_was_seen_is_not_forgotten_when_it_is_undone(place, app, name, rate):
    number = app.begin(name, "run(wait try(tx(pay)) wait finish)", **rate)
    for count, new in enumerate((10, 70), 1):
        app.process.wait_for("waits", count=count, number=number)
        app.set_rate(name, new)
        app.process.say("go")
    assert (app.answer(number)["error"], app.rates(name), state_of(place, name)) == ("NotCommitted", [], "free")


@pytest.fixture
def slow(rate):
    """After one comparison, a sparing run has spent its share for 35 seconds."""
    return rate | {"watch": [rate["watch"][0].replace("rate", "rate, pg_sleep(3.5)::text", 1)]}


def test_slow_query__reports_progress_and_names_the_remedy_once(app, name, slow):
    assert app.call(name, "run(tx(pay) tx(pay) tx(pay))", **slow)["error"] is None
    said = "".join(line for line in Path(app.process.log).read_text(encoding="utf-8").splitlines() if name in line)
    assert said.count("compareSparingly") == 1
    assert "is reading the watched query" in said and "before the finish, after 3 s" in said


def test_sparingly__change_after_the_first_commit_is_in_the_result(place, app, name, slow):
    with app.waiting(name, "run(tx(pay) wait tx(pay))", sparingly=True, **slow) as answer:
        app.set_rate(name, 10)
    assert (answer["error"], app.rates(name)) == ("BasisChanged", [10, 70])
    assert result_of(place, name, "finished")["basis"] == "changed"


def test_sparingly__change_that_commits_followed_cannot_be_undone(app, name, slow):
    with app.waiting(name, "run(tx(pay) wait tx(pay) tx(pay finish))", sparingly=True, **slow) as answer:
        app.set_rate(name, 10)
    assert (answer["error"], app.rates(name)) == ("BasisChanged", [10, 70])
    app.set_rate(name, 70)
    assert "afresh" in app.call(name, "run(tx(pay))", **slow)["message"]


def test_query__that_fails_at_the_finish_leaves_the_basis_unknown(place, app, name, rate):
    app.query("CREATE TABLE dropped ()")
    with app.waiting(name, "run(wait)", **rate | {"watch": ["SELECT 1 FROM dropped"]}) as answer:
        app.query("DROP TABLE dropped")
    assert (answer["error"], result_of(place, name, "finished")["basis"]) == ("BasisChanged", "unknown")


def test_job__fails_at_the_chunk_and_restarts_only_over_the_same_rows(app, name, rate):
    with app.waiting(name, "job:listener.skip(chunk(pay) chunk(pay wait))", **rate) as answer:
        app.set_rate(name, 10)
    assert answer["job"] != "COMPLETED" and app.rates(name) == [70]
    assert "have changed" in app.call(name, "job:listener(chunk(pay) chunk(pay))", **rate)["failures"]


def test_job__continues_over_the_same_rows(app, name, rate):
    app.call(name, "job:listener(chunk(pay) chunk(throw))", **rate)
    assert app.call(name, "job:listener(chunk(pay) chunk(pay))", **rate)["job"] == "COMPLETED"
    assert app.rates(name) == [70, 70]


def test_mistakes__are_named_and_leave_the_lease_free(place, app, name, rate):
    assert "needs a database" in app.call(name, "run(pay)", watch=["SELECT 1"])["message"]
    assert "before its transaction" in app.call(name, "tx(run(pay))", **rate)["message"]
    assert "has none" in app.call(name, "run(pay)", replica=rate["database"])["message"]
    assert '"SELECT rtae"' in app.call(name, "run(pay)", **rate | {"watch": ["SELECT rtae"]})["message"]
    assert (app.rates(name), state_of(place, name)) == ([], "free")


def test_replica__that_lags_is_waited_for_and_then_refused(app, name):
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        ROOT.joinpath(folder).chmod(0o755)
        primary = Server(f"{folder}/primary").create()
        stack.callback(primary.kill)
        primary.start()
        primary.query("CREATE TABLE fx AS SELECT 70 AS rate")
        replica = primary.follower("replica", f"{folder}/replica")
        stack.callback(replica.kill)
        options = {"resources": [], "watch": ["SELECT rate FROM fx"], "database": jdbc_url(primary.conninfo())}
        options["replica"] = jdbc_url(replica.conninfo())

        replica.query("SELECT pg_wal_replay_pause()")
        eventually(lambda: replica.query("SELECT pg_get_wal_replay_pause_state()") == [("paused",)])
        primary.query("UPDATE fx SET rate = 60")
        answer = app.call(name, "run(tx(pay))", **options)
        assert (answer["error"], app.rates(name)) == ("BasisChanged", []) and "replica lags" in answer["message"]

        number = app.begin(name, "run(tx(pay))", **options)
        eventually(lambda: state_of(app.system, name) == "held")
        replica.query("SELECT pg_wal_replay_resume()")
        assert (app.answer(number)["error"], app.rates(name)) == (None, [70])
