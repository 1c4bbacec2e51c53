"""A forwarder that has the set-up file: it purges the gate, and tells the coordinator how its outbox stands."""

import uuid

import pytest

from leasectl import NO, YES
from pgbouncer import pgbouncer
from rotations import await_reading
from waiting import eventually


def listed(place, problem):
    return {row["subject"] for row in place.ctl_json("stuck", "--problem", problem, "-n", "1000", ok=(YES, NO))}


def test_forwarder__is_missed_until_it_runs_and_tells_of_refused_rows(place, application):
    application.set_up(place)
    eventually(lambda: listed(place, "no_forwarder") >= {application.files, application.transfers}, 60)
    application.user.forwarder(place, app_setup=application.file)
    eventually(
        lambda: not listed(place, "no_forwarder") & {application.files, application.transfers},
        60,
        "its idle kinds are heard",
    )
    application.user.session().enqueue(application.files, "a.png", delay=3600).commit()
    application.admin.query(f"UPDATE {application.admin.table} SET payload = %s", '{"a": 1, "a": 2}')
    application.admin.make_due()
    eventually(lambda: application.files in listed(place, "outbox_refused"), 60)


def test_new_queue__is_missed_only_a_minute_after_the_forwarder_could_know_it(place, application):
    application.set_up(place)
    eventually(lambda: application.files in listed(place, "no_forwarder"), 60)
    forwarder = application.user.forwarder(place, app_setup=application.file)
    eventually(lambda: application.files not in listed(place, "no_forwarder"), 60)
    forwarder.kill()
    mail = f"mail-{application.name}"
    application.edit("[files ", f"[kind {mail}]\nmode = pool\noutbox = true\n\n[files ")
    application.apply(place).check(YES)
    assert mail not in listed(place, "no_forwarder")
    place.database.query("UPDATE lease.kind_setup SET added_at = added_at - interval '1 minute'")
    assert mail in listed(place, "no_forwarder")


def test_forwarder__purges_only_effects_below_the_floor_and_past_their_time(place, application):
    application.set_up(place)
    table = "leasehold_effect" if application.is_mysql else "lease_gate.effect"
    call = "CALL lease_gate.`require`" if application.is_mysql else "SELECT lease_gate.require"
    for key, fence, days in [("old", 5, 401), ("recent", 6, 399), ("above", 2000, 401)]:
        session = application.user.session()
        session.query("SET @lease_gate_database = DATABASE()" if application.is_mysql else "SELECT 1")
        session.query(f"{call}(%s, %s, %s, %s)", key, fence, str(uuid.uuid4()), key)
        session.commit()
        application.admin.query(f"UPDATE {table} SET admitted_at = now() - INTERVAL '{days}' DAY WHERE fence = {fence}")
    place.database.query("SELECT setval('lease.fence', greatest(3000, last_fence)) FROM lease.installation")
    place.database.query("UPDATE lease.retention SET fence_floor = 1000")
    application.user.forwarder(place, app_setup=application.file)
    eventually(
        lambda: sorted(application.admin.query(f"SELECT fence FROM {table} WHERE fence > 0")) == [(6,), (2000,)], 60
    )


def await_forwarding(place, application, key):
    application.admin.session().enqueue(application.transfers, key).commit()
    arrived = "SELECT 1 FROM lease.leases WHERE kind = %s AND lease = %s"
    eventually(lambda: place.database.query(arrived, [application.transfers, key]), 60, f"{key} is forwarded")


def test_running_forwarder__serves_the_first_queue_of_its_file(place, application):
    whole = application.file.read_text()
    application.write("[application]\nname = {name}\n[jobs]\n")
    forwarder = application.user.forwarder(place, app_setup=application.file)
    eventually(lambda: forwarder.get("/readyz")[0] == 200, 60)
    application.write("[applic")
    eventually(lambda: "stays in use" in forwarder.log_tail(100), 60)
    application.write(whole)
    eventually(lambda: forwarder.get("/readyz")[0] == 503, 60, "it misses the outbox")
    application.set_up(place)
    await_forwarding(place, application, "first")


def test_forwarder__works_while_its_file_is_ahead_of_the_password(place, application):
    def write(password):
        secret.write_text(application.user.url.replace(application.password, password))

    def end_sessions():
        if not application.is_mysql:
            application.admin.query(
                "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE usename = %s", application.login
            )
            return
        for (session,) in application.admin.query(
            "SELECT id FROM information_schema.processlist WHERE user = %s", application.login
        ):
            application.admin.query(f"KILL {session}")

    application.set_up(place)
    (secret := application.folder / "app_database").touch(0o600)
    write(application.password)
    application.user.forwarder(place, app_setup=application.file, app_database=None, app_database_file=secret)
    await_forwarding(place, application, "at-first")
    write("second")
    end_sessions()
    await_forwarding(place, application, "in-the-first-rotation")
    write("third")
    await_reading(secret)
    application.admin.query(
        f"ALTER USER {application.login} {'IDENTIFIED BY' if application.is_mysql else 'PASSWORD'} 'third'"
    )
    write("fourth")
    end_sessions()
    await_forwarding(place, application, "with-a-password-that-it-has-never-used")

    successor = application.add_login(f"next_{application.tag}")
    refusal = "ACCOUNT LOCK" if application.is_mysql else "CONNECTION LIMIT 0"
    application.admin.query(f"ALTER USER next_{application.tag} {refusal}")
    secret.write_text(successor.url)
    end_sessions()
    await_forwarding(place, application, "after-a-refusal-that-is-not-about-the-password")


@pytest.mark.parametrize("application", ["postgresql"], indirect=True)
def test_forwarder__knows_a_refused_password_also_in_pgbouncers_words(place, application):
    application.set_up(place)
    (secret := application.folder / "app_database").touch(0o600)
    with pgbouncer(application.user.database, auth_type="scram-sha-256") as pooled:
        secret.write_text(pooled.conninfo)
        application.user.forwarder(place, app_setup=application.file, app_database=None, app_database_file=secret)
        await_forwarding(place, application, "before")
        secret.write_text(pooled.conninfo.replace(application.password, "next"))
        application.admin.query(
            "SELECT pg_terminate_backend(pid, 5000) FROM pg_stat_activity WHERE usename = %s", application.login
        )
        await_forwarding(place, application, "during")
