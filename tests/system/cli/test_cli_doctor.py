"""leasectl doctor: a healthy system is all ok, and each thing that is broken is named in a line of its own, with what to do about it."""
import contextlib
import os
import pathlib
import re
import subprocess

import pytest
from confluent_kafka.admin import ConfigResource

import harness
from leasectl import NO, YES, Leasectl
from waiting import eventually

QUERIES = pathlib.Path(__file__).resolve().parents[3] / "coordinator" / "cli" / "doctor" / "queries"
KEY = "6f1d0a7be25c48399f04c2d8e71b5a36"
# Everything that is looked at where nothing is wrong.
CHECKS = ["configuration", "token key", "clock", "version", "connections", "login", "old transactions", "standby", "migrations", "functions", "rights", "read-write",
          "encoding", "release", "fsync", "synchronous_commit", "full_page_writes", "guard", "kafka", "topics", "copies", "leaders", "outputs", "inputs", "group", "witness", "state"]


@pytest.fixture(name="place", scope="module")
def fixture_place(postgres, kafka, build, tmp_path_factory):
    """One for all tests here: each puts right what it breaks."""
    place = harness.Place(postgres, kafka, build, tmp_path_factory.mktemp("doctor"))
    place.prepare()
    yield place
    place.close()


@pytest.fixture(name="login", scope="module")
def fixture_login(place):
    return place.database.login("lease_coordinator")


@pytest.fixture(name="doctor")
def fixture_doctor(place, login):
    """The doctor with a coordinator's settings, on a system whose data may be lost: a server and a broker alone."""
    run = Leasectl.of(place, database=login, token_key=KEY, throwaway="true")
    return lambda **settings: run("doctor", "-o", "json", **{f"LEASE_{name.upper()}": value for name, value in settings.items()})


CONNECTIONS = "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND application_name ~ '^lease-(coordinator|relay)'"


def trouble(done):
    return {(row["check"], row["state"]): row for row in done.json if row["state"] != "ok"}


def test_a_healthy_system_is_all_ok(doctor):
    done = doctor().check(YES)
    assert trouble(done) == {}
    assert [row["check"] for row in done.json] == CHECKS
    assert "could start here" in done.err and "skipped because" not in done.err


def test_one_copy_of_everything_is_a_warning_unless_it_may_be_lost(doctor, postgres):
    found = trouble(doctor(throwaway="false"))
    assert "topics, the first with one replica only" in found[("copies", "warning")]["seen"]
    assert "synchronous_standby_names" in found[("standby", "warning")]["advice"]
    assert set(found) - {("fsync", "problem")} == {("copies", "warning"), ("standby", "warning")}


# What is broken by SQL, and how it is put right; which line tells, and words of it.
BY_SQL = {
    "a function is missing": ("ALTER FUNCTION lease.reap RENAME TO reap_away", "ALTER FUNCTION lease.reap_away RENAME TO reap", "functions", "problem", "missing: reap"),
    "a function was altered": (
        "CREATE TABLE public.kept AS SELECT pg_get_functiondef('lease.assert_server'::regproc) AS text;"
        "CREATE OR REPLACE FUNCTION lease.assert_server() RETURNS void LANGUAGE plpgsql AS 'BEGIN END'",
        "DO $$ BEGIN EXECUTE (SELECT text FROM public.kept); END $$; DROP TABLE public.kept", "functions", "warning", "different from this version: assert_server"),
    "a right was taken away": ("REVOKE EXECUTE ON FUNCTION lease.jump FROM lease_coordinator", "GRANT EXECUTE ON FUNCTION lease.jump TO lease_coordinator", "rights",
                               "problem", "may not use lease.jump"),
    "a kind has no topic": ("INSERT INTO lease.kind (kind, mode, ttl_ms, ttl_max_ms, summary) VALUES ('price-list', 'run', 1000, 1000, 'x')",
                            "DELETE FROM lease.kind WHERE kind = 'price-list'", "inputs", "problem", "price-list.events"),
    "the schema is newer": ("UPDATE lease.setting SET schema_version = schema_version + 1, oldest_program = schema_version + 1",
                            "UPDATE lease.setting SET schema_version = schema_version - 1, oldest_program = schema_version - 1", "witness",
                            "problem", "this program needs"),
    "another server": ("UPDATE lease.identity SET system_identifier = system_identifier - 1", "UPDATE lease.identity SET system_identifier = system_identifier + 1",
                       "witness", "warning", "is not the one that these tables were written on"),
    "a table is not guarded": ("INSERT INTO lease.guard_pattern (pattern, why) VALUES ('doctored', 'a test'); CREATE TABLE public.doctored (id int PRIMARY KEY)",
                               "DROP TABLE public.doctored; DELETE FROM lease.guard_pattern WHERE pattern = 'doctored'", "guard", "warning", "doctored"),
}


@pytest.mark.parametrize("name", BY_SQL)
def test_what_is_broken_in_the_database_has_a_line_of_its_own(place, doctor, name):
    broken, right, check, state, words = BY_SQL[name]
    place.database.query(broken)
    try:
        done = doctor().check(NO if state == "problem" else YES)
    finally:
        place.database.query(right)
    assert list(trouble(done)) == [(check, state)], done
    assert words in trouble(done)[(check, state)]["seen"] and trouble(done)[(check, state)]["advice"]


def test_more_kinds_than_a_coordinator_consumes_are_no_secret(place, doctor):
    place.database.query("INSERT INTO lease.kind (kind, mode, ttl_ms, ttl_max_ms, summary) SELECT 'many-' || n, 'run', 1000, 1000, 'x' FROM generate_series(1, 100) n")
    try:
        found = trouble(doctor().check(NO))
    finally:
        place.database.query("DELETE FROM lease.kind WHERE summary = 'x'")
    assert list(found) == [("inputs", "problem")] and "the limit is 100" in found[("inputs", "problem")]["seen"]


@contextlib.contextmanager
def session_setting(place, setting, value):
    place.database.query(f'ALTER DATABASE "{place.database.name}" SET {setting} = {value}')
    yield
    place.database.query(f'ALTER DATABASE "{place.database.name}" RESET {setting}')


@pytest.mark.parametrize("setting, value, check, words", [
    ("synchronous_commit", "off", "synchronous_commit", "may lose"), ("default_transaction_read_only", "on", "read-write", "read-only")])
def test_what_a_coordinator_refuses_of_a_server_is_a_problem(place, doctor, setting, value, check, words):
    with session_setting(place, setting, value):
        found = trouble(doctor(throwaway="false").check(NO))
    assert words in found[(check, "problem")]["seen"]


def test_files_that_were_not_applied_are_seen_by_who_may_read_the_history(place, doctor):
    place.database.query("UPDATE lease.flyway_schema_history SET checksum = checksum + 1 WHERE script = 'views/R__views.sql'")
    try:
        found = trouble(doctor(database=place.database.conninfo).check(NO))
    finally:
        place.database.query("UPDATE lease.flyway_schema_history SET checksum = checksum - 1 WHERE script = 'views/R__views.sql'")
    assert "1 files are not applied" in found[("migrations", "problem")]["seen"]
    assert "SUPERUSER" in found[("login", "warning")]["seen"]


def test_settings_and_secrets(doctor, folder):
    loose = folder / "token.key"
    loose.write_text(KEY)
    loose.chmod(0o644)
    assert "open to others" in trouble(doctor(token_key=None, token_key_file=str(loose)).check(NO))[("configuration", "problem")]["seen"]
    assert "token_key is not set" in trouble(doctor(token_key=None).check(NO))[("configuration", "problem")]["seen"]
    assert "too few distinct characters" in trouble(doctor(token_key="changeme" * 5).check(YES))[("token key", "warning")]["seen"]
    unknown = doctor(lanes="x").check(NO)
    assert "LEASE_DATABSE" in doctor(databse="x").check(YES).err
    assert "LEASE_LANES" in trouble(unknown)[("configuration", "problem")]["seen"] and "skipped because" in unknown.err


def test_servers_that_are_away_and_topics_that_are_missing(doctor):
    done = doctor(database="host=127.0.0.1 port=1 user=x", brokers="127.0.0.1:1").check(NO)
    assert set(trouble(done)) == {("postgresql", "problem"), ("kafka", "problem")}
    assert "skipped because an earlier check failed: clock; server; migrations;" in done.err
    found = trouble(doctor(topic_prefix="nothing-here.").check(NO))
    assert list(found) == [("topics", "problem")] and "nothing-here.lease.grants" in found[("topics", "problem")]["seen"]


def test_a_database_without_a_schema(doctor, postgres):
    bare = postgres.create_database()
    try:
        found = trouble(doctor(database=bare.conninfo).check(NO))
    finally:
        bare.drop()
    assert "leasectl migrate" in found[("migrations", "problem")]["advice"]


def test_a_clock_that_is_wrong_here(place, login):
    """Kafka is left out: its client does not stand a clock that somebody else tells."""
    environment = Leasectl.of(place, database=login, token_key=KEY, throwaway="true").environment
    environment.pop("LEASE_BROKERS")
    done = subprocess.run(["faketime", "-f", "+1h", place.program("leasectl"), "doctor"], env=dict(environment, DONT_FAKE_MONOTONIC="1"), stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE, text=True, timeout=60, check=False)
    assert [line.split()[:2] for line in done.stdout.splitlines() if "behind this machine" in line] == [["warning", "clock"]]


def test_an_old_transaction_is_named_with_the_way_to_end_it(place):
    """Five minutes are too long for a test: the same query, with less patience."""
    query = (QUERIES / "server.sql").read_text(encoding="utf-8").replace("interval '5 minutes'", "interval '0'")
    query = query.replace("%", "%%").replace("$1", "true").replace("$2", "6")
    open_one = place.database.connect()
    open_one.autocommit = False
    try:
        with open_one.cursor() as cursor:
            cursor.execute("SELECT 1")
            rows = {row[0]: row[1:] for row in place.database.query(query, ())}
    finally:
        open_one.close()
    verdict, _, advice = rows["old transactions"]
    assert verdict == "warning" and re.search(r"pg_terminate_backend\([0-9]+\)$", advice), "of the oldest one, which may be another test's"


def test_coordinators_at_work_are_counted_and_so_are_their_connections(place, doctor):
    coordinator = place.coordinator(session_timeout_ms=60000, lanes=3).start()
    try:
        eventually(lambda: "has 1 active members" in doctor().out, 300, "the group has a member")
        told, = [row["seen"] for row in doctor(lanes="3").json if row["check"] == "connections"]
        eventually(lambda: told.endswith(f"a coordinator needs {place.database.value(CONNECTIONS)}"), 60, told)
    finally:
        coordinator.kill()


def test_a_topic_that_is_set_up_otherwise_is_named(place, doctor):
    name = place.prefix + "lease.state"
    admin = place.kafka.admin()
    resource = ConfigResource("topic", name, set_config={"cleanup.policy": "delete"})
    admin.alter_configs([resource])[resource].result(60)
    eventually(lambda: "cleanup.policy is delete, should be compact" in trouble(doctor().check(YES)).get(("topics", "warning"), {}).get("seen", ""), 120, "it is told")


def test_the_table_for_people_says_the_same(place, login):
    done = Leasectl.of(place, database=login, throwaway="true")("doctor").check(NO)
    assert done.lines[0].split() == ["STATE", "CHECK", "SEEN", "WHAT", "TO", "DO"]
    assert os.linesep.join(done.lines).count("token_key is not set") == 1
