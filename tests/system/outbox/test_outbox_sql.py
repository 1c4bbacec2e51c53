"""The outbox's routines on each server, without a forwarder."""

import contextlib
import json
import subprocess
import unicodedata
from concurrent.futures import ThreadPoolExecutor, wait

import psycopg2
import pymysql
import pytest

from leasectl import CONFIGURATION, DATA, Leasectl
from outboxes import SERVERS, App, app_on
from pages import snippet
from postgres import Postgres
from rules import Meanwhile
from system import temporary_folder
from waiting import eventually

ERRORS = (psycopg2.Error, pymysql.Error)
COMPOSED = "계약서.pdf"
DECOMPOSED = unicodedata.normalize("NFD", COMPOSED)


@pytest.fixture(scope="module")
def leasectl(build):
    return Leasectl(f"{build}/coordinator/cli/leasectl")


@pytest.fixture(scope="module", params=SERVERS)
def installed(request, leasectl):
    with app_on(request.param, request, leasectl) as app:
        yield app


@pytest.fixture
def app(installed):
    app = App(installed.database, installed.is_mysql)
    with app.ending:
        yield app
    app.query(f"DELETE FROM {app.table}")


def take(app, window=100, limit=10):
    rows = app.session().call("take", "files", limit, window)
    return {name: (serial, payload and json.loads(payload)) for name, serial, payload, _ in rows}


def settle(app, name, serial, **answer):
    app.session().call("settle", "files", json.dumps([{"name": name, "serial": serial, "ended": False} | answer]))


def is_blocked(app):
    if app.is_mysql:
        others = "SELECT 1 FROM information_schema.processlist WHERE id <> CONNECTION_ID()"
        return app.query(f"{others} AND info LIKE '%INSERT INTO leasehold_outbox%'")
    return app.query("SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()")


@pytest.mark.default_for("mariadb")
def test_enqueue__replaces_delay_and_payload_and_follows_the_transaction(app):
    one = app.session()
    one.enqueue("files", "rolled back").rollback()
    one.enqueue("files", "kept", {"n": 1}).enqueue("files", "kept", {"n": 2}, delay=400 * 86400).commit()
    one.enqueue("files", "due", {"n": 1}, delay=60).enqueue("files", "due").commit()
    assert [(name, payload) for name, (_, payload) in take(app).items()] == [("due", None)]
    app.make_due("name = 'kept'")
    assert take(app)["kept"][1] == {"n": 2}


def test_keys__differ_by_any_byte(app):
    keys = [COMPOSED, DECOMPOSED, "a", "A", "a ", "😀'\"\\$1", "가" * 400]
    one = app.session()
    for key in keys:
        one.enqueue("files", key, {"key": key})
    one.commit()
    taken = take(app)
    assert {name: payload["key"] for name, (_, payload) in taken.items()} == {key: key for key in keys}
    for key in keys[1:]:
        settle(app, key, taken[key][0], ended=True)
    assert app.keys() == [COMPOSED]


@pytest.mark.default_for("mariadb", "postgresql")
def test_withdraw__answers_for_each_stage(app):
    one = app.session()
    assert one.withdraw("files", "a") == "none"
    assert one.enqueue("files", "a").withdraw("files", "a") == "withdrawn"
    one.enqueue("files", "a").commit()
    assert one.withdraw("files", "a") == "withdrawn"
    assert take(app) == {}, "its withdrawal is open"
    one.rollback()
    serial, _ = take(app)["a"]
    assert one.withdraw("files", "a") == "too_late"
    one.commit()
    settle(app, "a", serial, ended=True)
    assert one.withdraw("files", "a") == "none"
    one.commit()
    assert app.keys() == []


def test_withdraw__waits_for_an_uncommitted_enqueue(app):
    first, second = app.session().enqueue("files", "a"), app.session()
    withdrawing = Meanwhile(second.withdraw, "files", "a")
    eventually(lambda: is_blocked(app))
    first.commit()
    assert withdrawing.end() == "withdrawn"


def test_withdraw__is_not_misled_by_an_old_snapshot(app):
    old = app.session()
    old.query("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
    assert old.query(f"SELECT count(*) FROM {app.table}") == [(0,)]
    app.session().enqueue("files", "a").commit()
    assert take(app)
    if app.is_mysql:
        assert old.withdraw("files", "a") == "too_late"
    else:
        with pytest.raises(psycopg2.errors.SerializationFailure):
            old.withdraw("files", "a")


def test_withdraw__of_missing_keys_blocks_no_neighbor(app):
    first, second = app.session(), app.session()
    assert first.withdraw("files", "a") == second.withdraw("files", "b") == "none"
    first.enqueue("files", "a")
    second.enqueue("files", "b").commit()
    assert list(take(app)) == ["b"]


def hasten_purge(session):
    """Wakes MariaDB's purge of deleted rows, which seldom runs on an idle server. The wait for its end is cut short."""
    try:
        session.query("SET STATEMENT max_statement_time = 0.01 FOR SET GLOBAL innodb_max_purge_lag_wait = 0")
    except pymysql.OperationalError as error:
        assert "max_statement_time" in str(error)


@pytest.mark.parametrize("routines", [["confirm"], ["reference", "withdraw", "enqueue", "enqueue_all"]])
@pytest.mark.parametrize("mysql_level", ["READ COMMITTED", "REPEATABLE READ"])
def test_transactions_that_share_a_key__do_not_deadlock(app, routines, mysql_level):
    is_mariadb = app.is_mysql and app.database.server.is_mariadb

    def repeat(routine):
        arguments = {"confirm": (["a"], 1), "enqueue": ("a", None, None), "enqueue_all": (["a"], None, None)}
        one = app.session()
        if app.is_mysql:
            one.query(f"SET SESSION TRANSACTION ISOLATION LEVEL {mysql_level}")
        if is_mariadb:
            # It is on by default from MariaDB 11.6. At REPEATABLE READ, it refuses any row that another has changed.
            one.query(f"SET innodb_snapshot_isolation = {mysql_level == 'READ COMMITTED'}")
        for _ in range(100):
            if app.is_mysql and mysql_level == "REPEATABLE READ":
                one.ask("queued", "files", ["a"])  # Spring and Django begin with this read, which opens the snapshot.
            one.ask(routine, "files", *arguments.get(routine, ["a"]))
            one.commit()

    with ThreadPoolExecutor(8) as threads:
        callers = [threads.submit(repeat, routine) for routine in (routines * 8)[:8]]
        administrator = app.session()
        while is_mariadb and wait(callers, timeout=0.002).not_done:
            hasten_purge(administrator)
        assert [caller.exception() for caller in callers] == [None] * 8


def test_upgrade_page__replaces_each_procedure_that_could_deadlock(app, leasectl):
    if not app.is_mysql:
        pytest.skip("an upgrade on PostgreSQL replaces the functions itself")
    inserting = """SELECT routine_name FROM information_schema.routines WHERE routine_schema = DATABASE()
                      AND INSTR(routine_definition, "v WHERE v.kind = '") ORDER BY 1"""
    before = app.query(inserting)
    app.session().enqueue("files", "a").commit()
    for statement in snippet("upgrade.md", "procedures").splitlines():
        app.query(statement)
    assert before and app.query(inserting) == []
    leasectl("outbox", "install", "--app-database", app.url).check(0)
    assert app.query(inserting) == before
    assert app.session().withdraw("files", "a") == "withdrawn"


def test_a_key_enqueued_after_it_was_sent__is_new_work_when_the_first_has_ended(app):
    one = app.session()
    one.enqueue("files", "a", {"n": 1}).commit()
    first = take(app)["a"]
    one.enqueue("files", "a", {"n": 2}).enqueue("files", "a", {"n": 3}).commit()
    assert one.withdraw("files", "a") == "too_late"
    settle(app, "a", first[0], ended=True)  # passes over the locked row
    one.commit()
    app.make_due()
    assert take(app) == {"a": first}
    settle(app, "a", first[0], ended=True)
    second = take(app)["a"]
    assert second[0] > first[0] and second[1] == {"n": 3}
    settle(app, "a", first[0], ended=True)  # a forwarder that was paused
    assert app.keys() == ["a"]


def test_enqueue_all__is_enqueue_for_each_key(app):
    keys = [
        COMPOSED,
        DECOMPOSED,
        "a",
        "A",
        "a ",
        "😀'\"\\$1",
        "가" * 400,
        "~BUNDLE/1",
        "x" * 1199 + "a",
        "x" * 1199 + "b",
    ]
    one = app.session()
    one.enqueue("files", "a").commit()
    first = take(app)["a"]
    one.ask("enqueue_all", "files", keys + keys, '{"n": 2}', None)
    one.ask("enqueue_all", "files", [], None, None)
    one.commit()
    assert app.keys() == sorted(keys) and set(take(app)) == set(keys) - {"a"}
    assert sorted(one.ask("lock_sent", "files", [*keys, "missing"])) == sorted(keys)
    one.commit()
    settle(app, "a", first[0], ended=True)
    assert take(app)["a"][1] == {"n": 2}


@pytest.mark.parametrize("key", ["", None, "가" * 401, "x" * 1201, "a\nb", "a\x85", "~bundle/1"], ids=range(7))
def test_enqueue_all__refuses_an_invalid_key(app, key):
    with pytest.raises(ERRORS, match="invalid outbox arguments"):
        app.session().ask("enqueue_all", "files", ["a", key], None, None)


def test_reference__is_in_time_until_the_work_has_begun(app):
    one, answers = app.session(), []

    def refer():
        answers.extend(one.ask("reference", "files", "a"))
        one.commit()

    refer()
    one.enqueue("files", "a").commit()
    assert one.ask("lock_sent", "files", ["a"]) == []
    refer()
    one.enqueue("files", "a").commit()
    serial, _ = take(app)["a"]
    refer()
    one.ask("begin_work", "files", ["a"])
    one.enqueue("files", "a").commit()
    refer()
    settle(app, "a", serial, ended=True)
    assert take(app)
    refer()
    assert answers == ["none", "withdrawn", "sent", "too_late", "sent"]


def test_begin_work__leaves_a_key_with_a_new_delay_to_its_later_work(app):
    keys, one = ["begun", "delayed", "due", "plain"], app.session()
    one.ask("enqueue_all", "files", keys, None, None)
    one.commit()
    assert take(app) and one.ask("begin_work", "files", ["begun"]) == ["begun"]
    one.enqueue("files", "begun", delay=60).enqueue("files", "delayed", delay=60).enqueue("files", "due").commit()
    assert sorted(one.ask("begin_work", "files", [*keys, "missing"])) == ["begun", "due", "plain"]
    assert one.ask("reference", "files", "delayed") == ["sent"]


def test_an_item_cancelled_before_its_first_grant__leaves_a_row_that_can_be_withdrawn(app):
    one = app.session()
    one.ask("enqueue_all", "files", ["a", "begun", "again"], '{"n": 1}', None)
    one.commit()
    sent = take(app)
    one.ask("begin_work", "files", ["begun"])
    one.enqueue("files", "again", {"n": 2}).commit()
    for key, (serial, _) in sent.items():
        settle(app, key, serial, ended=True, not_begun=True)
    assert app.keys() == ["a", "again"] and app.keys("payload LIKE '%1%'") == ["a"]
    assert [(key, payload) for key, (_, payload) in take(app).items()] == [("again", {"n": 2})]
    assert one.withdraw("files", "a") == "withdrawn"


def test_rows_that_the_application_has_locked__hold_up_no_others(app):
    keys, one, holder = [f"locked-{n}" for n in range(50)], app.session(), app.session()
    one.ask("enqueue_all", "files", keys, None, None)
    one.enqueue("files", "free").commit()
    holder.ask("enqueue_all", "files", keys, None, None)
    sent = take(app, limit=5)
    assert list(sent) == ["free"]
    holder.commit()
    sent |= take(app, limit=50)
    app.make_due()
    holder.ask("enqueue_all", "files", keys, None, None)
    assert list(take(app, limit=5)) == ["free"]
    one.call("settle", "files", json.dumps([{"name": key, "serial": sent[key][0], "ended": True} for key in sent]))
    assert app.keys() == sorted(keys)


@pytest.mark.default_for("mariadb")
def test_open_transaction_that_has_enqueued__holds_up_no_heartbeat(app):
    """A heartbeat that waited would stop the forwarder, and the application's next inserts would wait behind it."""
    app.query(f"UPDATE {app.heartbeats} SET seen_at = '2020-01-01'")
    app.session().enqueue("files", "uncommitted")
    forwarder = app.session()
    forwarder.query("SET innodb_lock_wait_timeout = 1" if app.is_mysql else "SET lock_timeout = '1s'")
    forwarder.call("report", "", "")
    ((kind, silent_ms, *_),) = forwarder.call("status")
    assert kind == "" and silent_ms < 3_600_000


def test_take__with_a_full_window_examines_few_rows_and_repeats_seldom(app):
    if not app.is_mysql:
        pytest.skip("PostgreSQL counts in its index, and marks dead entries as it passes them")
    one, keys = app.session(), [f"{number:05}" for number in range(12000)]
    one.ask("enqueue_all", "files", keys, None, None), one.commit()

    def examined():
        return sum(int(count) for _, count in one.query("SHOW SESSION STATUS LIKE 'Handler_read%%'"))

    one.call("take", "files", 8000, 8000)
    costs = []
    for _ in range(5):
        ended = one.query("SELECT CONVERT(name USING utf8mb4), serial FROM leasehold_outbox WHERE is_sent LIMIT 50")
        app.query("UPDATE leasehold_outbox SET due_at = '2999-01-01' WHERE is_sent"), one.commit()
        one.call("settle", "files", json.dumps([{"name": name, "serial": at, "ended": True} for name, at in ended]))
        before, ((began,),) = examined(), app.query("SELECT UTC_TIMESTAMP(6)")
        assert len(one.call("take", "files", 100, 8000)) == 50
        costs.append(examined() - before)
        assert app.keys(f"is_sent AND due_at < '{began}' + INTERVAL 3 SECOND") == []
    assert min(costs) < 2000 and app.query("SELECT count(*) FROM leasehold_outbox WHERE is_sent") == [(8000,)]


@pytest.mark.default_for("postgresql")
def test_take__keeps_to_the_window_and_still_repeats(app):
    one = app.session()
    for key in "abcde":
        one.enqueue("files", key).commit()
    sent = take(app, window=3)
    assert list(sent) == ["a", "b", "c"] and take(app, window=3) == {}
    app.make_due("serial IS NOT NULL")
    assert take(app, window=3) == sent
    assert one.withdraw("files", "d") == "withdrawn"


@pytest.mark.default_for("mariadb", "postgresql")
def test_copy__gives_a_worker_no_row(app):
    """A copy has the origin of the database that it was made from."""
    source = "leasehold_source" if app.is_mysql else "lease_outbox.source"
    app.session().enqueue("files", "a").commit()
    assert list(take(app)) == ["a"]
    app.query(f"INSERT INTO {source} (kind, mark, origin) VALUES ('files', 1, 'elsewhere')")
    with pytest.raises(ERRORS, match="this outbox is held"):
        (one := app.session()).ask("lock_sent", "files", ["a"])
    one.rollback()
    if app.is_mysql:
        with pytest.raises(ERRORS, match="this outbox is held"):
            one.ask("lock_one", "files", "a")
        one.rollback()
    app.query(f"DELETE FROM {source} WHERE kind = 'files'")
    assert one.ask("lock_sent", "files", ["a"]) == ["a"]
    assert not app.is_mysql or [one.ask("lock_one", "files", key) for key in "ab"] == [["a"], []]


@pytest.mark.default_for("mariadb")
def test_resolve__acts_only_on_a_refused_row(app):
    one = app.session()
    one.enqueue("files", "a").enqueue("files", "b").commit()
    sent = take(app)
    assert not one.call("resolve", "files", "a", "discard")[0][0]
    for key in "ab":
        settle(app, key, sent[key][0], refusal="거부")
    assert one.call("status")[1][2:5] == (2, 2, "a: 거부")
    assert one.call("resolve", "files", "a", "discard")[0][0] and one.call("resolve", "files", "b", "resend")[0][0]
    assert one.withdraw("files", "b") == "too_late"
    one.commit()
    assert app.keys() == ["b"] and take(app)["b"][0] > sent["b"][0]


@pytest.mark.parametrize(
    ("arguments", "cause"),
    [
        (("Files", "a"), "the kind must"),
        (("files\n", "a"), "the kind must"),
        ((None, "a"), "the kind must"),
        (("files", ""), "1 to 1200 bytes"),
        (("files", None), "1 to 1200 bytes"),
        (("files", "가" * 401), "1 to 1200 bytes"),
        (("files", "a\nb"), "control characters"),
        (("files", "a\x85"), "control characters"),
        (("files", "~bundle/1"), "reserved"),
        (("files", "a", "[]"), "JSON object"),
        (("files", "a", {"a": "x" * 65536}), "the limit is 65536"),
        (("files", "a", '{"a":' * 17 + "1" + "}" * 17), "16 levels"),
        (("files", "a", None, -1), "the delay must"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_enqueue__refuses_invalid_input(app, arguments, cause):
    with pytest.raises(ERRORS, match=cause):
        app.session().enqueue(*arguments)


def test_install__again_keeps_the_rows_and_waits_for_no_transaction(app, leasectl):
    one = app.session()
    one.enqueue("files", "a").commit()
    one.enqueue("files", "open")
    leasectl("outbox", "install", "--app-database", app.url).check(0)
    assert app.keys() == ["a"]


@pytest.mark.parametrize("server", SERVERS)
def test_printed_sql__installs_outbox_and_gate_in_one_database(request, leasectl, server):
    dialect = "postgresql" if server == "postgresql" else "mysql"
    script = leasectl("outbox", "install", f"--print-sql={dialect}").check(0).out
    with app_on(server, request) as app, app_on(server, request) as neighbor:
        if app.is_mysql:
            host = app.database.server
            host.query("DROP DATABASE IF EXISTS lease_gate")
            host.query(f"ALTER DATABASE {app.database.name} CHARACTER SET latin1")
            client = [host.client_program(), "--no-defaults", "-h127.0.0.1", f"-P{host.port}", f"-u{host.user}"]
            subprocess.run([*client, f"-p{host.password}", app.database.name], input=script.encode(), check=True)
            gate = "CALL lease_gate.admit"
        else:
            app.query(script)
            gate = "SELECT lease_gate.admit"
        assert app.query(f"{gate}('r', 1, '0b7e7a5c-0000-0000-0000-000000000000', NULL)") == [("admit",)]
        app.session().enqueue("files", DECOMPOSED, {"이름": "😀"}).commit()
        assert take(app)[DECOMPOSED][1] == {"이름": "😀"}
        with pytest.raises(ERRORS, match="does not exist"):
            neighbor.session().enqueue("files", "a")


def test_install__does_not_stop_a_subscriber_of_all_tables(leasectl):
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(temporary_folder(in_memory=True))
        server = Postgres(f"{folder}/server", settings={"wal_level": "logical"})
        stack.callback(server.start().stop)
        source, copy = server.create_database("source"), server.create_database("copy")
        for database in (source, copy):
            database.query("CREATE TABLE file (id int PRIMARY KEY)")
        source.query("CREATE PUBLICATION p FOR ALL TABLES")
        source.query("SELECT pg_create_logical_replication_slot('s', 'pgoutput')")
        copy.query("CREATE SUBSCRIPTION s CONNECTION %s PUBLICATION p WITH (create_slot = false)", (source.conninfo,))
        eventually(lambda: copy.value("SELECT bool_and(srsubstate = 'r') FROM pg_subscription_rel"), 120)
        install = ("outbox", "install", "--app-database")
        assert "--replicas-ready" in leasectl(*install, source.uri()).check(DATA).err
        for words in [copy.uri()], [source.uri(), "--replicas-ready"], [source.uri()]:
            leasectl(*install, *words).check(0)
        source.query("SELECT lease_outbox.enqueue('files', 'a'); INSERT INTO file VALUES (1)")
        eventually(lambda: copy.query("SELECT id FROM file"), 60, "the writes arrive")


def test_install__needs_a_database(leasectl):
    assert "LEASE_APP_DATABASE_FILE" in leasectl("outbox", "install").check(CONFIGURATION).err


def test_roles__the_application_enqueues_and_the_keeper_forwards(request, leasectl):
    with app_on("postgresql", request, leasectl) as app:
        user, keeper = (app.database.connect(app.database.login(f"lease_gate_{role}")) for role in ("user", "keeper"))
        enqueue, forward = "SELECT lease_outbox.enqueue('files', 'a')", "SELECT lease_outbox.take('files', 1, 1)"
        for allowed, denied, statement in (user, keeper, enqueue), (keeper, user, forward):
            allowed.cursor().execute(statement)
            with pytest.raises(psycopg2.errors.InsufficientPrivilege):
                denied.cursor().execute(statement)
        assert app.keys("serial IS NOT NULL") == ["a"]
