"""A forwarder that has the set-up file: it purges the gate, and tells the coordinator how its outbox stands."""

import uuid

import pytest

from leasectl import NO, YES
from pgbouncer import pgbouncer
from rotations import await_reading
from waiting import eventually


def listed(place, problem):
    return {row["subject"] for row in place.ctl_json("stuck", "--problem", problem, "-n", "1000", ok=(YES, NO))}


def test_forwarder__is_missed_until_it_runs_and_tells_of_refused_rows(place, shop):
    shop.set_up(place)
    eventually(lambda: listed(place, "no_forwarder") >= {shop.files, shop.transfers}, 60)
    shop.user.forwarder(place, app_setup=shop.file)
    eventually(lambda: not listed(place, "no_forwarder") & {shop.files, shop.transfers}, 60, "its idle kinds are heard")
    shop.user.session().enqueue(shop.files, "a.png", delay=3600).commit()
    shop.admin.query(f"UPDATE {shop.admin.table} SET payload = %s", '{"a": 1, "a": 2}')
    shop.admin.make_due()
    eventually(lambda: shop.files in listed(place, "outbox_refused"), 60)


def test_new_queue__is_missed_only_a_minute_after_the_forwarder_could_know_it(place, shop):
    shop.set_up(place)
    eventually(lambda: shop.files in listed(place, "no_forwarder"), 60)
    forwarder = shop.user.forwarder(place, app_setup=shop.file)
    eventually(lambda: shop.files not in listed(place, "no_forwarder"), 60)
    forwarder.kill()
    mail = f"mail-{shop.name}"
    shop.edit("[files ", f"[kind {mail}]\nmode = pool\noutbox = true\n\n[files ")
    shop.apply(place).check(YES)
    assert mail not in listed(place, "no_forwarder")
    place.database.query("UPDATE lease.kind_setup SET added_at = added_at - interval '1 minute'")
    assert mail in listed(place, "no_forwarder")


def test_forwarder__purges_only_effects_below_the_floor_and_past_their_time(place, shop):
    shop.set_up(place)
    table = "leasehold_effect" if shop.is_mysql else "lease_gate.effect"
    call = "CALL lease_gate.`require`" if shop.is_mysql else "SELECT lease_gate.require"
    for key, fence, days in [("old", 5, 401), ("recent", 6, 399), ("above", 2000, 401)]:
        session = shop.user.session()
        session.query("SET @lease_gate_database = DATABASE()" if shop.is_mysql else "SELECT 1")
        session.query(f"{call}(%s, %s, %s, %s)", key, fence, str(uuid.uuid4()), key)
        session.commit()
        shop.admin.query(f"UPDATE {table} SET admitted_at = now() - INTERVAL '{days}' DAY WHERE fence = {fence}")
    place.database.query("SELECT setval('lease.fence', greatest(3000, last_fence)) FROM lease.installation")
    place.database.query("UPDATE lease.retention SET fence_floor = 1000")
    shop.user.forwarder(place, app_setup=shop.file)
    eventually(lambda: sorted(shop.admin.query(f"SELECT fence FROM {table} WHERE fence > 0")) == [(6,), (2000,)], 60)


def await_forwarding(place, shop, key):
    shop.admin.session().enqueue(shop.transfers, key).commit()
    arrived = "SELECT 1 FROM lease.leases WHERE kind = %s AND lease = %s"
    eventually(lambda: place.database.query(arrived, [shop.transfers, key]), 60, f"{key} is forwarded")


def test_running_forwarder__serves_the_first_queue_of_its_file(place, shop):
    whole = shop.file.read_text()
    shop.write("[application]\nname = {name}\n[jobs]\n")
    forwarder = shop.user.forwarder(place, app_setup=shop.file)
    eventually(lambda: forwarder.get("/readyz")[0] == 200, 60)
    shop.write("[applic")
    eventually(lambda: "stays in use" in forwarder.log_tail(100), 60)
    shop.write(whole)
    eventually(lambda: forwarder.get("/readyz")[0] == 503, 60, "it misses the outbox")
    shop.set_up(place)
    await_forwarding(place, shop, "first")


def test_forwarder__works_while_its_file_is_ahead_of_the_password(place, shop):
    def write(password):
        secret.write_text(shop.user.url.replace(shop.password, password))

    def end_sessions():
        if not shop.is_mysql:
            shop.admin.query(
                "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE usename = %s", shop.login
            )
            return
        for (session,) in shop.admin.query("SELECT id FROM information_schema.processlist WHERE user = %s", shop.login):
            shop.admin.query(f"KILL {session}")

    shop.set_up(place)
    (secret := shop.folder / "app_database").touch(0o600)
    write(shop.password)
    shop.user.forwarder(place, app_setup=shop.file, app_database=None, app_database_file=secret)
    await_forwarding(place, shop, "at-first")
    write("second")
    end_sessions()
    await_forwarding(place, shop, "in-the-first-rotation")
    write("third")
    await_reading(secret)
    shop.admin.query(f"ALTER USER {shop.login} {'IDENTIFIED BY' if shop.is_mysql else 'PASSWORD'} 'third'")
    write("fourth")
    end_sessions()
    await_forwarding(place, shop, "with-a-password-that-it-has-never-used")


@pytest.mark.parametrize("shop", ["postgresql"], indirect=True)
def test_forwarder__knows_a_refused_password_also_in_pgbouncers_words(place, shop):
    shop.set_up(place)
    (secret := shop.folder / "app_database").touch(0o600)
    with pgbouncer(shop.user.database, auth_type="scram-sha-256") as pooled:
        secret.write_text(pooled.conninfo)
        shop.user.forwarder(place, app_setup=shop.file, app_database=None, app_database_file=secret)
        await_forwarding(place, shop, "before")
        secret.write_text(pooled.conninfo.replace(shop.password, "next"))
        shop.admin.query("SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE usename = %s", shop.login)
        await_forwarding(place, shop, "during")
