"""Copies, restores and mistaken deletions, with a worker that checks nothing."""

import contextlib
import secrets
from concurrent.futures import ThreadPoolExecutor

import psycopg2
import pymysql
import pytest

from forwarding import WHO, record, stuck
from leasectl import DATA, USAGE, Leasectl
from mysql import MARIADB, MysqlServer
from outboxes import App, app_on
from postgres import Postgres
from servers import Server, Servers
from system import temporary_folder
from waiting import eventually
from withdrawals import check_withdrawal, names, outbox


def held(place, kind):
    rows = place.ctl_json("stuck", ok=(0, 1))
    return [row["detail"] for row in rows if (row["problem"], row["subject"]) == ("outbox_held", kind)]


def enqueue(app, kind, keys, delay=None):
    session = app.session()
    for key in keys:
        session.enqueue(kind, key, delay=delay)
    session.commit()


def verdicts(app, kind, keys):
    session = app.session()
    found = [session.withdraw(kind, key) for key in keys]
    session.rollback()
    return found


def is_refused_to_workers(app, kind):
    session = app.session()
    try:
        return bool(session.ask("lock_sent", kind, ["live"]))
    except (psycopg2.Error, pymysql.Error) as error:
        assert "held as a copy" in str(error)
        return True
    finally:
        session.rollback()


@pytest.fixture
def other(request, app):
    """An empty database on the same server."""
    with app_on(request.node.callspec.params["app"], request) as other:
        yield other


@pytest.mark.parametrize("is_copy", [True, False], ids=["copy", "stranger"])
def test_another_outbox__is_held_until_it_is_allowed(place, app, other, kind, client, is_copy):
    done, _ = record(client, kind), app.forwarder(place)
    enqueue(app, kind, ["first"])
    eventually(lambda: done and not app.keys(), 60)
    other.load(app.dump()) if is_copy else Leasectl.of(place, app_database=other.url)("outbox", "install").check(0)
    enqueue(other, kind, ["live"])
    assert is_refused_to_workers(other, kind) == is_copy and not is_refused_to_workers(app, kind)
    forwarder = other.forwarder(place)
    assert ("is a copy" if is_copy else "another outbox") in eventually(lambda: held(place, kind), 60)[0]
    eventually(lambda: forwarder.metric(f'lease_outbox_rows_refused{{kind="{kind}"}}'), 60)
    assert "is held" in stuck(place, other)["outbox_refused"]["detail"] and is_refused_to_workers(other, kind)
    assert ("still forwarded" if is_copy else "--since") in outbox(place, other, "restored", kind, *WHO).check(DATA).err
    assert "is held" in outbox(place, other, "withdraw", kind, *WHO).check(DATA).err
    enqueue(app, kind, ["second"])
    eventually(lambda: not app.keys(), 60)
    assert names(done) == ["first", "second"] and verdicts(other, kind, ["live"]) == ["withdrawn"]

    outbox(place, other, "allow", kind).check(USAGE)
    outbox(place, other, "allow", kind, *["--move"] * is_copy, *WHO).check(0)
    eventually(lambda: not other.keys() and not is_refused_to_workers(other, kind), 60)
    assert stuck(place, other) == {} and place.ctl_json("timeline", f"{kind}/~outbox")
    if is_copy:
        eventually(lambda: held(place, kind), 60)
        return
    enqueue(app, kind, ["third"])
    eventually(lambda: names(done) == ["first", "live", "second", "third"], 60)
    assert held(place, kind) == []


@pytest.mark.default_for("postgresql")
def test_a_copy__is_held_even_if_it_comes_first(place, app, other, kind):
    other.load(app.dump())
    enqueue(other, kind, ["live"])
    other.forwarder(place)
    eventually(lambda: held(place, kind), 60)
    assert other.keys("serial IS NULL") == ["live"]


def test_a_restore__is_held_until_it_is_settled(place, app, kind, client):
    def work():
        return client.batch_worker(kind, lambda batch: done.extend(item.name for item in batch.items))

    done, forwarder = [], app.forwarder(place)
    with work():
        enqueue(app, kind, ["before"])
        eventually(lambda: not app.keys(), 60)
    enqueue(app, kind, ["sent 계약서"])
    enqueue(app, kind, ["trash", "pending", "untouched"], delay=3600)
    eventually(lambda: app.keys("serial IS NOT NULL"), 60)
    dump = app.dump()
    with work():
        enqueue(app, kind, ["trash", "later"])
        eventually(lambda: app.keys() == ["pending", "untouched"], 60)
    enqueue(app, kind, ["pending", "live again"])
    eventually(lambda: len(place.database.query("SELECT 1 FROM lease.outbox_items WHERE kind = %s", (kind,))) == 6, 60)
    assert forwarder.stop()
    app.load(dump)
    app.forwarder(place)
    assert "leasectl recover" in eventually(lambda: held(place, kind), 60)[0]

    fates = {
        "sent 계약서": "again",
        "trash": "again",
        "later": "no_row",
        "pending": "cancelled",
        "live again": "cancelled",
    }
    for words in ["--dry-run"], WHO:
        assert verdicts(app, kind, ["trash"]) == ["withdrawn"]
        result = outbox(place, app, "restored", kind, *words).check(0)
        assert {row["key"]: row["fate"] for row in result.json} == fates and "may be gone" in result.err
    session = app.session()
    assert session.ask("reference", kind, "trash") == ["too_late"]
    session.commit()
    done.clear()
    with work():
        eventually(lambda: app.keys() == ["pending", "untouched"], 60)
    assert sorted(done) == ["sent 계약서", "trash"] and held(place, kind) == [] and stuck(place, app) == {}


@pytest.mark.parametrize("bundle", [[], ["--bundle", 100]], ids=["single", "bundled"])
def test_a_restore__lists_what_ran_before_its_key_was_sent_again(place, app, client, bundle):
    """As a quarantined file's key is for its purge. That request has not begun, but the file is gone."""

    def run(keys):
        with client.batch_worker(kind, lambda _: None):
            enqueue(app, kind, keys)
            eventually(lambda: not set(keys) & set(app.keys()), 60)

    kind, keys = f"files-{secrets.token_hex(3)}", ["before", "trash", "later"]
    place.ctl("kind", "add", kind, "--mode", "pool", *bundle)
    forwarder = app.forwarder(place)
    run(["before", "first"])
    enqueue(app, kind, ["trash"], delay=3600)
    table = "leasehold_source" if app.is_mysql else "lease_outbox.source"
    ((serial,),) = place.database.query("SELECT max(serial) FROM lease.outbox_items WHERE kind = %s", (kind,))
    eventually(lambda: app.query(f"SELECT 1 FROM {table} WHERE kind = %s AND mark > %s", kind, serial), 60)
    dump = app.dump()
    run(["trash", "later"])
    enqueue(app, kind, keys)
    waiting = "SELECT lease FROM lease.outbox_items WHERE kind = %s AND state = 'ready'"
    eventually(lambda: len(place.database.query(waiting, (kind,))) == len(keys), 60)
    assert forwarder.stop()
    app.load(dump)

    rows = outbox(place, app, "restored", kind, *WHO).check(0).json
    fates = {row["key"]: (row["fate"], bool(row.get("granted_at"))) for row in rows}
    assert fates == {"before": ("cancelled", False), "trash": ("again", True), "later": ("no_row", True)}
    assert place.database.query(waiting, (kind,)) == []


@pytest.mark.parametrize("has_bundles", [False, True], ids=["single", "bundled"])
def test_withdraw__saves_all_that_has_not_begun(place, app, client, has_bundles):
    check_withdrawal(place, app, client, 2200 if has_bundles else 300, has_bundles)


def test_withdraw__leaves_work_that_a_worker_has_had(place, app, kind, client):
    enqueue(app, kind, ["failing"])
    app.forwarder(place)
    with client.batch_worker(kind, lambda batch: [item.fail("denied") for item in batch.items] and None):
        eventually(lambda: place.database.query("SELECT 1 FROM lease.errors WHERE kind = %s", (kind,)), 60)
    enqueue(app, kind, ["waiting"], delay=60)
    result = outbox(place, app, "withdraw", kind, *WHO).check(0)
    assert result.json == [{"key": "waiting"}] and "1 more may have begun" in result.err
    assert verdicts(app, kind, ["failing", "waiting"]) == ["too_late", "withdrawn"]


@pytest.mark.parametrize("word", ["--requeue", "--discard"])
def test_withdrawn_row_that_is_locked_for_a_moment__is_waited_for(place, app, kind, word):
    aside = f"kind = '{kind}' AND due_at > '5000-01-01'"
    enqueue(app, kind, ["free", "locked"], delay=60)
    outbox(place, app, "withdraw", kind, *WHO).check(0)
    session = app.session()
    session.query(f"SELECT 1 FROM {app.table} WHERE kind = %s AND name = 'locked' FOR UPDATE", kind)
    with ThreadPoolExecutor() as threads:
        command = threads.submit(outbox, place, app, "withdraw", kind, word, *WHO)
        eventually(lambda: app.keys(aside) == ["locked"], 60, every=0.2)
        session.rollback()
    assert "2 rows were" in command.result().check(0).err and app.keys(aside) == []


def test_rows_of_a_paused_kind__stay_withdrawable(place, app, kind, client):
    done, _ = record(client, kind), app.forwarder(place)
    place.ctl("pause", kind, *WHO)
    enqueue(app, kind, ["a"])
    asked = "SELECT count(*) FROM lease.timeline WHERE kind = %s AND command = 'announce'"
    eventually(lambda: place.database.value(asked, (kind,)) > 2, 60)
    assert verdicts(app, kind, ["a"]) == ["withdrawn"]
    place.ctl("resume", kind, *WHO)
    eventually(lambda: done, 60)


def test_a_failover__needs_no_operator(place, kind, client):
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(temporary_folder(in_memory=True))
        primary = Server(f"{folder}/primary").start()
        stack.callback(primary.stop)
        database = primary.create_database("app")
        app, done = App(database, False), record(client, kind)
        stack.enter_context(app.ending)
        Leasectl.of(place, app_database=app.url)("outbox", "install").check(0)
        standby = primary.follower("standby", f"{folder}/standby")
        stack.callback(standby.stop)
        forwarder = app.forwarder(place, app_database=Servers(primary, standby).conninfo(database.name))
        enqueue(app, kind, ["a"])
        enqueue(app, kind, ["b"], delay=3600)
        eventually(lambda: app.keys() == ["b"], 60)
        standby.has_followed(primary)
        primary.kill()
        standby.promote()
        with contextlib.closing(database.connect(standby.conninfo(database.name))) as connection:
            connection.cursor().execute("SELECT lease_outbox.enqueue(%s, 'b')", (kind,))
        eventually(lambda: names(done) == ["a", "b"], 90)
        assert held(place, kind) == [] and "is held" not in forwarder.log_tail()


def test_server_settings__are_named(place):
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(temporary_folder(in_memory=True))
        options = [
            "--log-bin=binlog",
            "--binlog-format=STATEMENT",
            "--sync-binlog=0",
            "--innodb-flush-log-at-trx-commit=2",
        ]
        mariadb, postgres = MysqlServer(f"{folder}/m", MARIADB, options), Postgres(f"{folder}/p", fsync=False)
        stack.callback(mariadb.start().kill), stack.callback(postgres.start().stop)
        lazy, unsynced = App(mariadb.create_database(), True), App(postgres.create_database(), False)
        assert "binlog_format is STATEMENT" in outbox(place, lazy, "install").check(DATA).err
        mariadb.query("SET GLOBAL binlog_format = MIXED")
        for app, settings in (lazy, {"innodb_flush_log_at_trx_commit", "sync_binlog"}), (unsynced, {"fsync"}):
            warnings = outbox(place, app, "install").check(0).err
            rows = [row for row in place.ctl_json("stuck", app_database=app.url) if row["problem"] == "outbox_setting"]
            assert {row["subject"] for row in rows} == settings and all(row["detail"] in warnings for row in rows)
            assert all(app.query(row["command"]) for row in rows)
        postgres.query("CREATE DATABASE korean TEMPLATE template0 ENCODING 'EUC_KR' LOCALE 'C'")
        refused = Leasectl.of(place, app_database=postgres.conninfo("korean"))("outbox", "install")
        assert refused.code != 0 and "needs UTF8" in refused.err
