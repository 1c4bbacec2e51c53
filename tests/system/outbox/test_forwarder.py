"""leasectl outbox forward between each server and a coordinator."""

import signal
import unicodedata

import pytest

from forwarding import WHO, record, stuck
from leasectl import CONFIGURATION, Leasectl
from outboxes import SERVERS, app_on
from processes import free_port
from waiting import eventually


def test_rows__run_once_each_through_kills_of_two_forwarders(place, app, kind, client):
    keys = [unicodedata.normalize("NFD", f"계약서 '\"\\ {number}") for number in range(2500)]
    payloads = {key: {"n": number, "pad": "가" * (9000 if number < 20 else 0)} for number, key in enumerate(keys)}
    session, done = app.session(), record(client, kind)
    forwarders = [app.forwarder(place), app.forwarder(place)]
    for number, key in enumerate(keys, 1):
        session.enqueue(kind, key, payloads[key])
        if number % 500 == 0:
            session.commit()
            eventually(lambda key=key: key not in app.keys("serial IS NULL"), 60)
            forwarders.pop(0).kill()
            forwarders.append(app.forwarder(place))
    eventually(lambda: not app.keys(), 120)
    assert dict(done) == payloads and len(done) == len(keys)
    assert place.database.value("SELECT count(*) FROM lease.leases WHERE kind = %s", (kind,)) < 50, "in bundles"
    session.enqueue(kind, keys[0], {"again": True}).commit()
    eventually(lambda: done[-1] == (keys[0], {"again": True}) and not app.keys(), 60)
    assert all(forwarder.stop() and forwarder.returncode() == 0 for forwarder in forwarders)


def test_twenty_kinds__are_all_forwarded(request, place, kind):
    kinds = [f"{kind}-{number}" for number in range(20)]
    with app_on("postgresql", request, Leasectl.of(place)) as app:
        for name in kinds:
            place.ctl("kind", "add", name, "--mode", "pool")
            app.session().enqueue(name, "a").commit()
        app.forwarder(place)
        arrived = "SELECT count(*) FROM lease.leases WHERE kind = ANY (%s)"
        eventually(lambda: place.database.value(arrived, (kinds,)) == len(kinds), 60)


def test_a_finished_bundle__ends_its_rows_without_a_repeat(place, app, kind, client):
    def delete(batch):
        for item in batch.items:
            if item.name == "dead":
                item.fail("denied", retry=False)

    session, forwarder = app.session(), app.forwarder(place)
    session.ask("enqueue_all", kind, ["a", "b", "dead"], None, None)
    session.commit()
    eventually(lambda: place.database.query("SELECT 1 FROM lease.outbox_items WHERE kind = %s", (kind,)), 60)
    app.query(f"UPDATE {app.table} SET due_at = '2999-01-01'")
    client.batch_worker(kind, delete)
    eventually(lambda: app.keys() == ["dead"], 60)
    eventually(lambda: forwarder.metric(f'lease_outbox_ended_total{{kind="{kind}"}}') == 2)


def test_the_bundle_of_another_request__does_not_end_a_row(place, app, kind, client):
    Leasectl.of(place)("request", kind, "-", given=b"a\n").check(0)
    app.session().enqueue(kind, "a", {"own": True}).enqueue(kind, "b").commit()
    app.forwarder(place)
    eventually(lambda: place.database.query("SELECT 1 FROM lease.outbox_items WHERE kind = %s", (kind,)), 60)
    done = record(client, kind)
    eventually(lambda: not app.keys(), 60)
    assert [payload for name, payload in done if name == "a"] == [{}, {"own": True}]


def test_a_dead_items_row__stays_until_an_operator_acts(place, app, kind, client):
    session, forwarder = app.session(), app.forwarder(place)
    session.enqueue(kind, "retried").enqueue(kind, "dismissed").commit()
    with client.batch_worker(kind, lambda batch: [item.fail("denied", retry=False) for item in batch.items] and None):
        eventually(lambda: len(place.ctl_json("ls", "--kind", kind, "--state", "dead", ok=(0, 1))) == 2, 60)
    sent = f'lease_outbox_sent_total{{kind="{kind}"}}'
    before = forwarder.metric(sent)
    eventually(lambda: forwarder.metric(sent) >= before + 4, 60)
    assert session.withdraw(kind, "retried") == "too_late"
    session.commit()
    done = record(client, kind)
    place.ctl("dismiss", f"{kind}/dismissed", *WHO)
    place.ctl("retry", f"{kind}/retried", *WHO)
    eventually(lambda: not app.keys(), 60)
    assert done == [("retried", {})]


def test_a_window_of_dead_items__holds_up_no_other_row(request, place, kind, client):
    def delete(batch):
        for item in batch.items:
            done.append(item.name) if item.name == "good" else item.fail("denied", retry=False)

    with app_on("postgresql", request, Leasectl.of(place)) as app:
        session, done = app.session(), []
        session.ask("enqueue_all", kind, [f"bad-{n}" for n in range(20000)], None, None)
        session.enqueue(kind, "good").commit()
        app.forwarder(place), client.batch_worker(kind, delete)
        eventually(lambda: done, 120)


def test_refusals__are_listed_and_hold_up_no_other_row(place, app, kind, client):
    session, done, missing = app.session(), record(client, kind), f"{kind}-x"
    session.enqueue(missing, "a").enqueue(missing, "b").enqueue(kind, "good").enqueue(kind, "bad").commit()
    app.query(f"UPDATE {app.table} SET payload = %s WHERE name = 'bad'", '{"a": 1, "a": 2}')
    forwarder = app.forwarder(place)
    eventually(lambda: app.keys() == ["a", "b", "bad"], 60)
    eventually(lambda: all(forwarder.metric(f'lease_outbox_rows_refused{{kind="{one}"}}') for one in (kind, missing)))
    assert forwarder.get("/readyz")[0] == 200
    rows = [row for row in place.ctl_json("stuck", app_database=app.url) if row["problem"] == "outbox_refused"]
    # The coordinator also lists, for a minute, what the forwarder of an earlier test has reported.
    rows = [row for row in rows if row["subject"].startswith(kind)]
    assert [row["subject"] for row in rows] == [kind, missing] and "duplicate_member" in rows[0]["detail"]
    assert session.withdraw(missing, "b") == "withdrawn"
    session.commit()
    place.ctl("kind", "add", missing, "--mode", "pool")
    others = record(client, missing)
    eventually(lambda: app.keys() == ["bad"], 90)
    assert [row[1] for row in stuck(place, app)["outbox_refused"]["listed"]] == ["bad"]
    session.call("resolve", kind, "bad", "discard")
    session.enqueue("settlement", "run").commit()
    eventually(lambda: "only pool kinds" in stuck(place, app)["outbox_refused"]["detail"] if stuck(place, app) else 0)
    assert (done, others) == ([("good", {})], [("a", {})])


def test_a_stopped_forwarder_and_its_backlog__are_listed_until_one_runs(place, app, kind):
    assert stuck(place, app) == {}
    app.session().enqueue(kind, "a").commit()
    app.make_due()
    app.query(f"UPDATE {app.heartbeats} SET seen_at = '2020-01-01'")
    assert set(stuck(place, app)) == {"no_forwarder", "outbox_backlog"}
    only = place.ctl_json("stuck", "--problem", "no_forwarder", app_database=app.url)
    assert [row["problem"] for row in only if "count" not in row] == ["no_forwarder"]
    forwarder = app.forwarder(place)
    eventually(lambda: forwarder.metric(f'lease_outbox_rows_in_progress{{kind="{kind}"}}') == 1)
    assert stuck(place, app) == {}
    assert (forwarder.get("/livez")[0], forwarder.metric("lease_outbox_up")) == (200, 1)


def test_stuck__needs_no_more_privileges_than_the_installation(place, request):
    with app_on("any_mysql", request, Leasectl.of(place)) as app:
        app.database.script(f"""DROP USER IF EXISTS shop; CREATE USER shop IDENTIFIED BY 'secret';
            GRANT ALL ON {app.database.name}.* TO shop; GRANT ALL ON lease_gate.* TO shop""")
        listed = Leasectl.of(place, app_database=app.database.url("shop", "secret"))("stuck", "-o", "json").json
        assert [one for one in listed if one["subject"] == "app_database"] == []
        shown = Leasectl.of(place, app_database=app.database.url("shop", "secret"))("show", "cleanup/a")
        assert "not shown" not in shown.err


def test_a_lost_connection__is_replaced(place, app, kind, client):
    forwarder, done = app.forwarder(place), record(client, kind)
    eventually(lambda: forwarder.get("/readyz")[0] == 200)
    if app.is_mysql:
        app.database.server.disconnect_all()
    else:
        others = "pg_stat_activity WHERE datname = current_database() AND pid <> pg_backend_pid()"
        app.query(f"SELECT pg_terminate_backend(pid) FROM {others}")
    app.session().enqueue(kind, "a").commit()
    eventually(lambda: done, 60)
    assert "forwarding failed" in forwarder.log_tail()


def test_outages__fail_the_health_check_and_lose_nothing(request, place, kind, client):
    with app_on("postgresql", request, Leasectl.of(place)) as app:
        session, done = app.session(), record(client, kind)
        session.enqueue(kind, "a").enqueue(kind, "b").commit()
        cut_off = app.forwarder(place, brokers=f"127.0.0.1:{free_port()}")
        eventually(lambda: "forwarding failed" in cut_off.log_tail(), 60)
        assert (cut_off.get("/readyz")[0], cut_off.get("/livez")[0]) == (503, 200)
        assert session.withdraw(kind, "b") == "withdrawn"
        session.commit()
        place.coordinators[0].child.signal(signal.SIGSTOP)
        try:
            forwarder = app.forwarder(place)
            eventually(lambda: "no result" in forwarder.log_tail(), 60)
            assert forwarder.metric("lease_outbox_up") == 0
        finally:
            place.coordinators[0].child.signal(signal.SIGCONT)
        eventually(lambda: not app.keys() and forwarder.get("/readyz")[0] == 200, 120)
        assert done == [("a", {})]


@pytest.mark.parametrize("server", SERVERS)
def test_a_database_without_an_outbox__ends_the_start(request, place, server):
    with app_on(server, request) as app:
        done = Leasectl.of(place, app_database=app.url)("outbox", "forward").check(CONFIGURATION)
        assert "leasectl outbox install" in done.err
        assert not [row for row in place.ctl_json("stuck", app_database=app.url) if row["subject"] == "outbox"]
