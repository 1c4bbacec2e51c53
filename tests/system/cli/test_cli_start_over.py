"""leasectl start-over, and what show, who and stuck say about unfinished work, in each kind of database."""

import json
import secrets

import psycopg2
import pymysql
import pytest

import audit
from fixtures import folder_of
from leasectl import CONFIGURATION, NO, PERMISSION, TEMPORARY, USAGE, YES, Leasectl, small_topics
from place import Place
from stage import Stage
from waiting import eventually

WHO = ("--actor", "ann", "--reason", "a test")
JSON = ("-o", "json")
HOUR_MS = 3_600_000
TABLES = [
    "CREATE TABLE contract (id int PRIMARY KEY, rate int)",
    "INSERT INTO contract VALUES (1, 70), (2, 50)",
    "CREATE TABLE payout (amount int, fence bigint NOT NULL)",
    "CREATE TABLE leasehold_job (run varchar(300), part varchar(160), fence bigint NOT NULL, commits bigint NOT NULL,"
    " state varchar(10) NOT NULL, last_position text, basis text, fences text, PRIMARY KEY (run, part))",
]
REFUSED = (psycopg2.Error, pymysql.Error)
one_server = pytest.mark.parametrize("shop", ["postgresql"], indirect=True)


@pytest.fixture(scope="module")
def stage(request, postgres, kafka, build):
    place = Place(postgres, kafka, build, folder_of(request, build))
    try:
        place.copy_schema()
        small_topics(place, 1)
        yield Stage(place, lanes=1, survey_interval_ms=200)
    finally:
        place.close()


class Shop:
    """Guarded contracts and fenced payouts. `ctl` has the application's documented login."""

    def __init__(self, request, stage, database):
        server = request.param
        self.stage, self.database, self.query, self.server = stage, database, database.query, server
        self.type, self.pins = f"contract-{secrets.token_hex(3)}", server != "coordinator"
        owner = Leasectl.of(stage.place, app_database=database.url() if server == "mysql" else database.uri())
        for statement in TABLES:
            self.query(statement)
        owner("guard", "add", "contract", "--type", self.type, "--columns", "rate").check(YES)
        owner("guard", "fence", "payout").check(YES)
        reader = stage.place.database.login("lease_reader")
        self.ctl = Leasectl.of(stage.place, database=reader, app_database=self.add_login(request))

    def add_login(self, request):
        name = f"batch_{secrets.token_hex(4)}"
        if self.server == "mysql":
            self.query(f"CREATE USER {name} IDENTIFIED BY 'secret'")
            self.query(f"GRANT SELECT, EXECUTE ON lease_guard.* TO {name}")
            self.query(f"GRANT SELECT, INSERT, UPDATE, DELETE ON {self.database.name}.* TO {name}")
            return self.database.url(name, "secret")
        self.query(f"CREATE ROLE {name} LOGIN PASSWORD 'secret'; GRANT USAGE ON SCHEMA lease_guard TO {name}")
        self.query(f"GRANT SELECT, INSERT, UPDATE, DELETE ON payout, leasehold_job TO {name}")
        request.addfinalizer(lambda: self.query(f"DROP OWNED BY {name}; DROP ROLE {name}"))
        return self.database.server.conninfo(self.database.name, user=name, password="secret")

    def call(self, routine):
        return f"{'CALL' if self.server == 'mysql' else 'SELECT * FROM'} lease_guard.{routine}"


@pytest.fixture(scope="module", params=["postgresql", "mysql", "coordinator"])
def shop(request, stage, postgres):
    if request.param == "coordinator":
        return Shop(request, stage, stage.place.database)
    server = request.getfixturevalue("any_mysql_server") if request.param == "mysql" else postgres
    database = server.create_database("app")
    request.addfinalizer(database.drop)
    return Shop(request, stage, database)


class Period:
    """Does what a job's client does, a step at a time."""

    def __init__(self, shop):
        self.shop, self.ctl, self.job = shop, shop.ctl, f"ann's pay-{secrets.token_hex(3)}"
        self.name = f"{self.job}/2026-06"
        self.run, self.row = f"settlement/{self.name}", secrets.randbelow(2**30) + 10
        self.resource, self.grant = f"{shop.type}/{self.row}", None
        shop.query("INSERT INTO contract VALUES (%s, 70)", (self.row,))

    def ask_start(self, ttl_ms=HOUR_MS, **more):
        pinned = {"pinned": [self.shop.type]} if self.shop.pins else {}
        start = {"holder": "host-1", "job": self.job, "afresh": True, "resources": [self.resource], "ttl_ms": ttl_ms}
        return self.shop.stage.ask("settlement", "start", self.name, start | pinned | more)

    def begin(self, ttl_ms=HOUR_MS):
        self.grant = self.shop.stage.grant(self.ask_start(ttl_ms)["fence"])
        if self.shop.pins:
            self.pin("open_pin", self.run, "host-1", ttl_ms)
            self.pin("pin_rows", self.shop.type, json.dumps([str(self.row)]))
            self.pin("seal_pin", 1)
        return self

    def pin(self, routine, *more):
        given = (self.grant["fence"], self.grant["claim_id"], *more)
        return self.shop.query(self.shop.call(f"{routine}({', '.join(['%s'] * len(given))})"), given)

    def say(self, command, **data):
        return self.shop.stage.ask("settlement", command, self.name, self.shop.stage.as_holder(self.grant, **data))

    def pay(self):
        fence = self.grant["fence"]
        self.say("renew", committing=True, progress="1 chunk, at 100")
        self.shop.query("INSERT INTO payout VALUES (%s, %s)", (self.row, fence))
        self.shop.query(
            "INSERT INTO leasehold_job VALUES (%s, '', %s, 0, 'working', NULL, 'aa', %s),"
            " (%s, 'main', %s, 1, 'working', '100', NULL, NULL)",
            (self.run, fence, str(fence), self.run, fence),
        )
        return self

    def end(self, command, **data):
        if self.shop.pins:
            self.pin("close_pin")
        self.say(command, **data)
        return self

    def discard(self):
        self.shop.query("DELETE FROM payout WHERE amount = %s", (self.row,))
        return self

    def start_over(self, **settings):
        return self.ctl("start-over", self.run, "--output-discarded", *WHO, **settings)

    def records(self):
        return self.shop.query("SELECT count(*) FROM leasehold_job WHERE run = %s", (self.run,))[0][0]

    def shown(self):
        return self.ctl("show", self.run, *JSON).check(YES).json

    def stuck(self):
        return {row["problem"]: row for row in self.ctl("stuck", *JSON).check(YES).json if row["subject"] == self.run}

    def begins_anew(self):
        answer = self.ask_start()
        assert (self.records(), answer["outcome"], answer["attempt"]) == (0, "granted", 1)
        assert answer["generation"] > self.grant.get("generation", 1) and not self.stuck()
        return True

    def expire_in(self, connection):
        """Leaves a verified transaction open in the connection, past the expiry of lease and pin."""
        self.begin(ttl_ms=2000)
        connection.cursor().execute("BEGIN")
        connection.cursor().execute("INSERT INTO payout VALUES (%s, %s)", (self.row, self.grant["fence"]))
        self.shop.stage.event("lapsed", "settlement", self.name)
        if self.shop.pins:
            eventually(lambda: not self.shop.query("SELECT 1 FROM lease_guard.pinned WHERE run = %s", (self.run,)))


@pytest.fixture
def period(shop):
    made = Period(shop)
    yield made
    shop.stage.ask("settlement", "dismiss", made.name, {})  # stuck lists only five of a problem


def test_start_over__corrects_a_finished_period_once_its_rows_are_gone(period):
    period.begin().pay()
    assert "held by host-1" in period.discard().start_over().check(TEMPORARY).err
    period.shop.query("INSERT INTO payout VALUES (%s, %s)", (period.row, period.grant["fence"]))
    period.end("finish")
    assert "payout" in period.start_over().check(NO).err
    period.discard()
    period.ctl("start-over", period.run, *WHO).check(USAGE)
    period.start_over(LEASE_APP_DATABASE=None).check(CONFIGURATION)
    assert (period.shown()["state"], period.records()) == ("finished", 2)
    period.start_over().check(YES)
    assert period.begins_anew()


@pytest.mark.parametrize("record", ["kept", "lost"])
def test_discard__leaves_the_output_to_the_job(period, record):
    period.begin().pay().end("fail", retry=False, code="record_lost")
    if record == "lost":
        period.shop.query("DELETE FROM leasehold_job WHERE run = %s", (period.run,))
    period.ctl("start-over", period.run, "--discard", "--output-discarded", *WHO).check(USAGE)
    period.ctl("start-over", period.run, "--discard", *WHO).check(YES)
    query = "SELECT state, fence FROM leasehold_job WHERE run = %s AND part = ''"
    ((state, fence),) = period.shop.query(query, (period.run,))
    assert "unfinished" in period.stuck()
    assert state == "mixed" and period.grant["fence"] < fence < period.ask_start()["fence"]


@pytest.mark.parametrize("witness", ["record", "coordinator"])
def test_start_over__needs_the_name_of_a_job_that_has_used_the_output(period, stage, witness):
    period.begin().pay().end("finish").discard()
    sender, plan = f"send_{period.row}", {"after": period.job}
    insert = "INSERT INTO leasehold_job VALUES (%s, '', 1, 1, 'working', %s, NULL, '1')"
    period.shop.query(insert, (f"settlement/{sender}-july/2026-07", json.dumps(plan)))
    period.shop.query(insert, (f"settlement/{sender}-other/2026-06", json.dumps({"after": period.job[:-1]})))
    if witness == "record":
        period.shop.query(insert, (f"settlement/{sender}/2026-06", json.dumps(plan)))
    else:
        calendar = {"every": "month", "first": "2026-06", "next": "2026-06", "zone": "UTC"}
        stage.ask("settlement", "report", f"{sender}/2026-06", {"holder": "a"} | calendar | plan)
        start = {"holder": "a", "job": sender, "ttl_ms": HOUR_MS}
        grant = stage.grant(stage.ask("settlement", "start", f"{sender}/2026-06", start)["fence"])
        stage.ask("settlement", "finish", f"{sender}/2026-06", stage.as_holder(grant))
        stage.ask("settlement", "start", f"{sender}/2026-07", start)
    words = ("start-over", period.run, "--output-discarded", *WHO, "--despite")
    assert f"--despite {sender}, and" in period.ctl(*words, sender[:-1]).check(NO).err
    assert period.shown()["state"] == "finished"
    period.ctl(*words, f"other,{sender}").check(YES)
    stage.ask("settlement", "retire", sender, {})


def test_start_over__lists_the_later_periods_that_may_have_built_on_it(period):
    period.begin().pay().end("finish").discard()
    insert = "INSERT INTO leasehold_job VALUES (%s, %s, 1, 1, %s, NULL, NULL, '1')"
    states = {"05": "finished", "07": "finished", "08": "closed", "09": "working", "10": "working"}
    for month, state in states.items():
        period.shop.query(insert, (f"settlement/{period.job}/2026-{month}", "", state))
    period.shop.query(insert, (f"settlement/{period.job}/2026-09", "main", "working"))
    period.shop.query(insert, (f"settlement/{period.job}x/2026-11", "", "finished"))
    assert "may have built on its old output: 2026-07, 2026-09. " in period.start_over().check(YES).err


@one_server
def test_start_over__finds_the_record_in_another_database(period, postgres, request):
    output = postgres.create_database("output")
    request.addfinalizer(output.drop)
    period.begin().pay().end("finish").discard()
    output.query(TABLES[-1])
    output.query("INSERT INTO leasehold_job VALUES (%s, '', 1, 1, 'finished', NULL, NULL, '1')", (period.run,))
    period.shop.query("DELETE FROM leasehold_job WHERE run = %s", (period.run,))
    assert "--output-database" in period.start_over().check(YES).err
    period.start_over(LEASE_OUTPUT_DATABASE=output.uri()).check(YES)
    assert not output.query("SELECT 1 FROM leasehold_job") and period.begins_anew()


def test_start_over__takes_the_operators_word_for_a_database_that_it_cannot_open(stage):
    ctl, start = Leasectl.of(stage.place), {"holder": "a", "job": "local", "ttl_ms": HOUR_MS}
    grant = stage.grant(stage.ask("settlement", "start", "local/06", start)["fence"])
    stage.ask("settlement", "finish", "local/06", stage.as_holder(grant))
    words = ("start-over", "settlement/local/06", "--output-discarded", *WHO)
    assert "--record-deleted" in ctl(*words, "--app-database", "sqlite:///shop.db").check(CONFIGURATION).err
    ctl(*words, "--record-deleted").check(YES)
    assert stage.ask("settlement", "start", "local/06", start)["outcome"] == "granted"


@pytest.mark.parametrize("shop", ["postgresql", "mysql"], indirect=True)
@pytest.mark.parametrize("is_reached", [False, True])
def test_cancel__says_if_commits_may_follow(period, is_reached):
    settings = {} if is_reached else {"LEASE_APP_DATABASE": None}
    said = period.begin().ctl("cancel", period.run, *WHO, **settings).check(YES).err
    assert ("commits may follow" in said, "revoked the pin" in said) == (not is_reached, is_reached)


@one_server
def test_close__needs_a_confirmation_and_lasts_until_a_start_over(period):
    period.ctl("close", period.run, *WHO).check(USAGE)
    period.ctl("close", period.run, "--abandoned", "--paid-elsewhere", *WHO).check(USAGE)
    assert "commits may follow" not in period.ctl("close", period.run, "--abandoned", *WHO).check(YES).err
    assert (period.ask_start()["outcome"], period.shown()["code"], period.stuck()) == ("final", "abandoned", {})
    period.start_over().check(YES)
    assert period.ask_start()["outcome"] == "granted"


@one_server
def test_start_over__tells_a_login_without_the_job_table_what_it_needs(period, request):
    url = period.shop.add_login(request)
    period.shop.query(f"REVOKE ALL ON leasehold_job FROM {psycopg2.extensions.parse_dsn(url)['user']}")
    period.begin().end("fail", retry=False)
    assert "guard grant" in period.start_over(LEASE_APP_DATABASE=url).check(PERMISSION).err


@one_server
@pytest.mark.parametrize("ending", ["basis_changed", "outside_chunks", "cancel"])
def test_start_over__follows_a_failure_or_a_cancel(period, ending):
    period.begin().pay()
    if ending == "cancel":
        period.ctl("cancel", period.run, *WHO).check(YES)
    else:
        period.end("fail", code=ending, retry=ending == "basis_changed")
    elsewhere = period.shop.database.server.conninfo("postgres")
    assert (
        "no table leasehold_job" in period.discard().start_over(LEASE_APP_DATABASE=elsewhere).check(CONFIGURATION).err
    )
    period.start_over().check(YES)
    assert period.begins_anew()


@one_server
def test_start_over__finds_a_purged_period_by_its_record(period, stage):
    period.begin().pay().end("finish")
    stage.place.database.query("UPDATE lease.lease SET ended_at = '2000-01-01' WHERE lease = %s", (period.name,))
    eventually(
        lambda: stage.place.database.query("SELECT lease.housekeep()") and period.ctl("show", period.run).code == NO
    )
    assert "main: working, 1 chunk, at 100" in period.ctl("show", period.run).err
    assert "no run" in period.ctl("start-over", f"{period.run}x", "--output-discarded", *WHO).check(NO).err
    assert "payout" in period.start_over().check(NO).err
    period.discard().start_over().check(YES)
    assert period.begins_anew()


def test_start_over__that_is_killed_halfway_keeps_the_timer_out(period):
    period.begin().pay().end("fail").discard()
    other = period.shop.database.connect()
    other.cursor().execute("BEGIN")
    other.cursor().execute("SELECT * FROM leasehold_job WHERE run = %s FOR UPDATE", (period.run,))
    process = period.ctl.start("start-over", period.run, "--output-discarded", *WHO)
    period.shop.stage.event("cancelled", "settlement", period.name)
    process.kill()
    process.communicate(timeout=30)
    assert period.start_over().check(TEMPORARY) and period.records() == 2
    other.close()
    assert (period.ask_start()["outcome"], period.ask_start(again=True)["outcome"]) == ("final", "final")
    assert "needs_start_over" in period.ctl("retry", period.run, *WHO).check(NO).out
    assert period.stuck()["unfinished"]["command"].startswith("leasectl start-over ")
    period.start_over().check(YES)
    assert period.begins_anew()


def test_paused_holder__is_named_while_its_transaction_blocks_edits(period):
    paused, shop = period.shop.database.connect(), period.shop
    session = f"connection {paused.thread_id()}" if shop.server == "mysql" else f"pid {paused.get_backend_pid()} "
    editor, edit = shop.database.connect(), f"UPDATE contract SET rate = 10 WHERE id = {period.row}"
    if shop.server == "mysql":
        editor.cursor().execute("SET innodb_lock_wait_timeout = 1")
    period.expire_in(paused)
    with pytest.raises(REFUSED):
        editor.cursor().execute(edit)
    editor.close()
    answer = period.ctl("can-edit", period.resource, *JSON).check(NO).json
    assert session in answer["because"] and answer["lease"] == period.name
    assert period.ctl("who", period.resource, *JSON).json["state"] == "taken"
    assert period.ctl("can-edit", f"{shop.type}/1").check(YES)
    assert session in period.stuck()["open_result"]["detail"]
    paused.close()
    eventually(lambda: period.ctl("can-edit", period.resource).code == YES)
    assert "open_result" not in period.stuck()
    shop.query(edit)
    (late,) = period.shown()["late_edits"]
    assert late.startswith(f"{period.resource} was edited by ")


def test_start_over__is_refused_while_a_paused_holder_may_commit(period):
    paused = period.shop.database.connect()
    period.expire_in(paused)
    assert "transaction of its last holder is open" in period.start_over().check(TEMPORARY).err
    paused.close()
    eventually(lambda: period.start_over().code == YES)
    assert period.begins_anew()


def test_start_over__checks_a_plain_runs_fenced_table_without_being_told_where(stage, request):
    ctl, query = Leasectl.of(stage.place), stage.place.database.query
    words = ("start-over", "settlement/plain", "--output-discarded", *WHO)
    query("CREATE TABLE invoice (fence bigint); SELECT lease.fence_table('invoice')")
    request.addfinalizer(lambda: query("SELECT lease.unfence_table('invoice')"))
    grant = stage.grant(stage.ask("settlement", "start", "plain", {"holder": "a", "ttl_ms": HOUR_MS})["fence"])
    query("INSERT INTO invoice VALUES (%s)", (grant["fence"],))
    stage.ask("settlement", "finish", "plain", stage.as_holder(grant))
    assert "invoice" in ctl(*words).check(NO).err
    query("DELETE FROM invoice")
    ctl(*words).check(YES)


def test_show_and_jobs__say_how_far_the_work_came(period):
    period.begin().pay().end("fail", code="basis_changed", reason="contract 7 changed")
    shown = period.shown()
    assert shown["record"][1] == {"part": "main", "state": "working", "chunks": 1, "position": "100"}
    assert shown["code"] == "basis_changed" and "contract 7 changed" in shown["advice"]
    (listed,) = [row for row in period.ctl("jobs", *JSON).json if row["lease"] == period.name]
    assert (listed["job"], listed["progress"], listed["health"]) == (period.job, "1 chunk, at 100", "failed")


@one_server
def test_stuck__asks_for_a_call_after_a_failure_and_a_crash(period, stage):
    period.begin().pay().end("fail", retry=True).begin(ttl_ms=2000)
    stage.event("lapsed", "settlement", period.name)
    stage.place.database.query("UPDATE lease.lease SET since = since - interval '1 h' WHERE lease = %s", (period.name,))
    for advice in (period.stuck()["case"]["detail"], period.shown()["advice"]):
        assert "only when the job is called for this period" in advice


@one_server
def test_metrics__name_the_period_and_its_progress(period, stage):
    period.begin().pay().end("release")
    series = [
        f'lease_run_problem{{run="{period.run}",problem="unfinished"}} 1',
        f'lease_run_progress_info{{run="{period.run}",progress="1 chunk"}} 1',
    ]
    eventually(lambda: set(series) <= set(stage.coordinator.get("/metrics")[1].splitlines()))


def test_audit__accepts_a_run_that_was_started_over(small_place):
    Stage(small_place, lanes=1)
    ctl = Leasectl.of(small_place)
    for command in ("false", "true", "true"):
        ctl("run", "settlement/june", "--once", "--", command).check(int(command == "false"))
        ctl("start-over", "settlement/june", "--output-discarded", *WHO).check(YES)
    small_place.wait_idle()
    found = audit.Books(small_place).audit()
    assert found.code == 0, found
