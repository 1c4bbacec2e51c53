"""How often a job reads its watched query, and in which form it stores the digest. The server counts the readings."""

import contextlib
import json
import secrets

import pytest

from callers import KIND, caller_of
from fixtures import folder_of
from frameworks import leasehold
from planned_jobs import JUNE
from postgres import Database
from shops import postgresql_shop, shop_on

fast_digest = leasehold._basis.fast_digest
CALENDAR = f"month {JUNE}"
TABLES = ["CREATE TABLE paid (period varchar(9), tag varchar(9))", "CREATE TABLE sales AS SELECT 5 AS total"]
# Three readings of 0.5 s exceed the second that a job may always spend on comparing.
SLOW_READING = {
    "postgresql": [
        "CREATE SEQUENCE readings",
        "CREATE FUNCTION read_slowly() RETURNS int LANGUAGE sql AS $$ SELECT nextval('readings'), pg_sleep(0.5);"
        " SELECT 0 $$",
    ],
    "mysql": [
        "CREATE TABLE readings (one int) ENGINE = MEMORY",
        "CREATE FUNCTION read_slowly() RETURNS int READS SQL DATA BEGIN INSERT INTO readings VALUES (1);"
        " RETURN SLEEP(0.5); END",
    ],
}
READINGS = {
    "postgresql": "SELECT CASE WHEN is_called THEN last_value ELSE 0 END FROM readings",
    "mysql": "SELECT count(*) FROM readings",
}


class Job:
    def __init__(self, caller, name=None):
        self.caller, self.shop = caller, caller.shop
        self.name = name or f"job-{secrets.token_hex(4)}"
        self.run = f"{KIND}/{self.name}/{JUNE}"
        self.readings = 0
        """Those of the last call."""

    def call(self, options, event="-", tag="first"):
        ((before,),) = self.shop.query(READINGS[self.shop.dialect])
        outcome = self.caller.call(self.name, CALENDAR, options.split(), event, tag)
        self.readings = self.shop.query(READINGS[self.shop.dialect])[0][0] - before
        return outcome

    def stored(self, column):
        return self.shop.query(f"SELECT {column} FROM leasehold_job WHERE run = '{self.run}' AND part = ''")[0][0]

    def lacks(self):
        return json.loads(self.stored("last_position")).get("lacks", [])

    def tags(self):
        return sorted(tag for (tag,) in self.shop.query("SELECT tag FROM paid"))

    def late_changes(self):
        """Calls the job as if its pause between two searches had ended."""
        unpause = "last_position = replace(last_position, 'compare_at', 'compared_at')"
        self.shop.query(f"UPDATE leasehold_job SET {unpause} WHERE state = 'calendar'")
        assert self.call("output dated") == "already-finished"
        found = self.caller.place.ctl_json("stuck", "--problem", "late_change", "-n", "1000")
        return [row["detail"] for row in found if row["subject"] == self.run]


def prepare(shop):
    for statement in TABLES + SLOW_READING[shop.dialect]:
        shop.query(statement)
    return shop


@pytest.fixture(scope="module", params=["postgresql", "mariadb"])
def shop(request):
    with shop_on(request.param, request) as shop:
        yield prepare(shop)


@pytest.fixture(scope="module", params=["python", "java"])
def language(request):
    return request.param


@pytest.fixture(scope="module")
def caller(request, shop, language, place, build):
    with caller_of(language, shop, place, folder_of(request, build) / f"{language}.log") as caller:
        yield caller


@pytest.fixture
def job(caller):
    caller.shop.query("DELETE FROM paid")
    return Job(caller)


@pytest.fixture
def on_postgresql(shop):
    if shop.dialect != "postgresql":
        pytest.skip("only PostgreSQL has two forms")


@pytest.mark.default_for("mariadb-python", "postgresql-java")
def test_slow_watch__finds_a_change_that_lasts(job):
    assert (job.call("output slow", "edit"), job.readings) == ("basis-changed", 2)
    assert (job.call("output slow", tag="second"), job.tags()) == ("finished", ["second"] * 3)
    assert "uncompared_commits" in job.lacks()


@pytest.mark.parametrize("option", ["output", "discard"])
def test_undisturbed_call__takes_two_digests(job, option):
    assert (job.call(f"{option} slow"), job.readings) == ("finished", 2)
    assert (job.call(f"{option} slow"), job.readings) == ("already-finished", 1)


@pytest.mark.parametrize("options", ["", "output keep"])
def test_job_that_cannot_discard__compares_its_last_chunk(job, options):
    assert job.call(f"{options} slow", "edit") == "basis-changed"
    assert job.shop.query(f"SELECT state FROM leasehold_job WHERE run = '{job.run}' AND part <> ''") == [("working",)]
    assert job.readings >= 4 and fast_digest.PREFIX not in job.stored("basis")


def test_doctor__tells_of_uncompared_commits_even_of_an_earlier_attempt(job, tmp_path):
    def warned_of():
        (file := tmp_path / "leasehold.ini").write_text("[application]\nname = shop\n")
        found = job.caller.place.ctl_json("doctor", file, ok=(0, 1), app_database=job.shop.url)
        return str([row for row in found if row["check"] == "uncompared_commits"])

    assert (job.call("output slow", "throw"), job.call("output dated", tag="second")) == ("own", "finished")
    assert job.tags() == ["first", "second", "second"]
    job.shop.query("DELETE FROM paid")
    compared = Job(job.caller)
    assert compared.call("output dated") == "finished"
    assert job.name in warned_of() and compared.name not in warned_of()


@pytest.mark.parametrize(("options", "is_warned"), [("slow", False), ("slow rates", True)], ids=["sales", "rates"])
def test_watch_beside_a_guard__is_warned_of_only_if_it_reads_current_rows(job, options, is_warned):
    job.shop.guard(job.caller.place)
    assert job.call(f"output guarded {options}") == "finished"
    assert ("uncompared_commits" in job.lacks()) == is_warned


def test_late_change__names_the_table(job):
    assert (job.call("output dated"), job.late_changes()) == ("finished", [])
    assert (fast_digest.PREFIX in job.stored("basis")) == (job.shop.dialect == "postgresql")
    job.shop.query("UPDATE sales SET total = -total")
    (detail,) = job.late_changes()
    assert "the rows that it read from sales have changed since" in detail


@pytest.mark.parametrize(("first", "second"), [("output keep", "output"), ("output", "output keep")])
def test_period__keeps_its_form(job, on_postgresql, first, second):
    assert job.call(f"{first} dated", "throw") == "own"
    assert (job.call(f"{second} dated", tag="second"), job.tags()) == ("finished", ["first", "second", "second"])
    assert (fast_digest.PREFIX in job.stored("basis")) == (first == "output")
    assert job.late_changes() == []
    job.shop.query("UPDATE sales SET total = total + 1")
    assert len(job.late_changes()) == 1


@pytest.mark.parametrize("event", ["-", "throw"], ids=["finished", "interrupted"])
def test_move_to_a_server_with_other_hashes__is_no_late_change(job, on_postgresql, language, postgres, tmp_path, event):
    job.call("output dated", event)
    database = Database(postgres, f"moved_{secrets.token_hex(4)}")
    postgres.query(f"CREATE DATABASE {database.name} TEMPLATE template0 ENCODING 'EUC_KR' LOCALE 'C'")
    with contextlib.ExitStack() as ending:
        ending.callback(database.drop)
        shop = prepare(postgresql_shop(database))
        caller = ending.enter_context(caller_of(language, shop, job.caller.place, tmp_path / "moved.log"))
        Job(caller).call("unready")  # which creates leasehold_job
        for table in ("leasehold_job", "paid", "sales"):
            database.query(f"DELETE FROM {table}")
            for row in job.shop.query(f"TABLE {table}"):
                database.query(f"INSERT INTO {table} VALUES %s", [row])
        moved = Job(caller, job.name)
        moved.call("output dated", tag="second")
        assert (moved.tags(), moved.late_changes()) == (["first" if event == "-" else "second"] * 3, [])
        shop.query("UPDATE sales SET total = total + 1")
        assert len(moved.late_changes()) == 1


def test_fast_form__tells_similar_rows_apart_in_any_time_zone(place):
    results = ["(5.0)", "(-5.0)", "(1::bigint)", "(4294967296)", "(1), (1)", "(1), (1), (1)", "(NULL)", "('')"]
    results += ["(1, 70), (2, 60)", "(1, 60), (2, 70)", "(17, 0)", "(1, 70)", "(timestamptz '2026-06-01 00:00+09')"]
    digests = {}
    with contextlib.closing(place.database.connect()) as connection:
        for zone in ("UTC", "Asia/Seoul"):
            connection.cursor().execute(f"BEGIN; SET TIME ZONE '{zone}'")
            digests[zone] = [fast_digest.of_query(connection, f"VALUES {rows}", None) for rows in results]
            assert leasehold._db.sql.select(connection, "SHOW TimeZone") == (zone,)
            hour = fast_digest.of_query(connection, "SELECT extract(hour FROM to_timestamp(0))::int", None)
            assert hour == fast_digest.of_query(connection, f"SELECT {0 if zone == 'UTC' else 9}", None)
    assert digests["UTC"] == digests["Asia/Seoul"] and len(set(digests["UTC"])) == len(results)
