"""A Python job asks the server which tables its chunks use, and reports those that nothing protects or discards."""

import contextlib
import functools
import re
import secrets

import pytest

from frameworks import leasehold, stack_of
from job_checks import ALL_AT_60, ALL_AT_70, stuck
from mysql import MARIADB
from mysql_fixtures import running_server
from other_writes import CREDIT, MARIADB_OPTIONS, doing
from planned_jobs import JUNE, MAY, Planned, since
from royalties import CONTRACTS, execute, fill, royalty_shop
from shops import Shop, mysql_shop

Outcome = leasehold.Outcome
TABLES = [
    "CREATE TABLE exchange (factor int)",
    "CREATE VIEW factors AS SELECT factor FROM exchange",
    "CREATE TABLE seller (id int PRIMARY KEY)",
    "CREATE TABLE wallet (seller_id int, balance int, FOREIGN KEY (seller_id) REFERENCES seller (id))",
    "INSERT INTO seller VALUES (1)",
]


@pytest.fixture(
    scope="module",
    params=["postgresql", "coordinator", "mysql", "mariadb"],
)
def shop(request, place):
    with contextlib.ExitStack() as stopping:
        if request.param == "mariadb":
            server = stopping.enter_context(running_server(MARIADB, *MARIADB_OPTIONS))
            shop = fill(mysql_shop(server.create_database()).create(), place, CONTRACTS)
        else:
            shop = stopping.enter_context(royalty_shop(request.param, request, place))
        for statement in TABLES:
            shop.query(statement)
        yield shop


@pytest.fixture
def job(place, client, shop, name):
    for statement in (
        "UPDATE contract SET rate = 70",
        "DELETE FROM settled",
        "DELETE FROM audit",
        "DELETE FROM wallet",
    ):
        shop.query(statement)
    with stack_of(shop, "django") as stack:
        yield Planned(place, client, shop, stack.database, name)
    place.ctl("retire", f"settlement/{name}", "--actor", "ann", "--reason", "stuck shows only five", ok=(0, 1))


def reported(job):
    found = job.place.database.query("SELECT problem, advice FROM lease.run_problems WHERE lease = %s", [job.name])
    return [advice.partition(", which")[0] for problem, advice in found if problem == "unprotected"]


@pytest.mark.parametrize(
    ("read", "options", "table"),
    [
        ("exchange", {}, "exchange"),
        ("factors", {}, "exchange"),
        ("album", {}, "album"),
        ("exchange", {"output": None}, "exchange"),
        ("album", {"reads": ["contract/*", "album/*"]}, None),
        ("share", {}, None),
        ("settled", {}, None),
        ("exchange", {"watch": "SELECT factor FROM exchange"}, None),
        ("factors", {"watch": "SELECT factor FROM factors"}, None),
        ("factors", {"exempt": "Exchange"}, None),
    ],
)
def test_read(job, caplog, read, options, table):
    assert job(doing(job, f"SELECT * FROM {read}"), **options) is Outcome.FINISHED
    assert reported(job) == ([f"its chunks read {table}"] if table else [])
    assert ("neither guarded nor watched" in caplog.text) == bool(table) and "cannot see" not in caplog.text


def test_table_that_a_watch_has_only_as_an_alias__is_a_doubt(job):
    job(doing(job, "SELECT * FROM exchange"), watch="SELECT id AS exchange FROM seller")
    plans = job.shop.query(f"SELECT last_position FROM leasehold_job WHERE run = 'settlement/{job.name}/{JUNE}'")
    assert reported(job) == ["its chunks read exchange"] and "doubts" in str(plans)


def test_read__of_an_earlier_attempt_stays_in_stuck_until_a_period_does_without(job):
    job.fail_at(20, doing(job, "SELECT * FROM exchange"), period=MAY)
    job(doing(job), period=MAY)  # the same code, because other code would start over
    assert f"settlement/{job.name}" in stuck(job.place, job) and reported(job)
    job(period=since(2))
    assert reported(job) == []


def test_written_table__and_the_target_of_its_foreign_key_are_no_reads(job):
    job(doing(job, "SELECT * FROM wallet", "INSERT INTO wallet VALUES (1, 5)"))
    assert reported(job) == []


def test_output_of_the_earlier_job__is_protected(job):
    def send(chunk):
        execute(chunk, "INSERT INTO audit SELECT job FROM settled")
        return leasehold.DONE

    sender = Planned(job.place, job.client, job.shop, job.database, f"send-{job.name}")
    job()
    assert (sender(send, reads=[], after=job.name, output="audit.job"), reported(sender)) == (Outcome.FINISHED, [])


def test_partition__counts_as_its_table(job):
    if job.shop.dialect != "postgresql":
        pytest.skip("MySQL locks only the table")
    job.shop.query(
        "CREATE TABLE fee (month int) PARTITION BY LIST (month); CREATE TABLE fee_6 PARTITION OF fee DEFAULT"
    )
    job(doing(job, "SELECT * FROM fee"))
    assert reported(job) == ["its chunks read fee"]


@pytest.mark.parametrize("remedy", ["discard", "exempt", "operator"])
def test_table_that_the_discard_leaves__keeps_a_job_from_starting_over(job, remedy):
    def discard(chunk):
        for table in ("settled", "wallet"):
            execute(chunk, f"DELETE FROM {table}")

    call = functools.partial(job, work := doing(job, "INSERT INTO wallet VALUES (1, 5)"))
    job.fail_at(20, work)
    job.shop.query("UPDATE contract SET rate = 60")
    with pytest.raises(leasehold.BasisChanged, match="have written wallet, which its discard leaves"):
        call()
    assert job.paid()[0] == 20 and "have written wallet" in job.problems()[JUNE]
    if remedy == "operator":
        job.shop.query("DELETE FROM settled")
        job.operate("start-over", "--output-discarded")
    options = {"discard": {"discard": discard}, "exempt": {"exempt": ["wallet"]}}.get(remedy, {})
    assert (call(**options), job.paid(), job.problems()) == (Outcome.FINISHED, ALL_AT_60, {})


def test_table_that_the_discard_leaves__is_reported_for_a_job_without_declared_output(job):
    work, options = doing(job, "INSERT INTO wallet VALUES (1, 5)"), {"period": JUNE, "output": None}
    job.fail_at(20, work, **options)
    job.shop.query("UPDATE contract SET rate = 60")
    assert job(work, discard=lambda chunk: execute(chunk, "DELETE FROM settled"), **options) is Outcome.FINISHED
    assert reported(job) == ["its chunks have written wallet"]


@pytest.mark.parametrize("framework", ["django", "sqlalchemy"])
@pytest.mark.parametrize(
    ("own", "apart", "options", "is_reported"),
    [
        ("SELECT 1", CREDIT, {}, True),
        ("SELECT 1", "/* a */ " + CREDIT.lower(), {}, True),
        ("SELECT 1", "upsert", {}, True),
        ("SELECT 1", CREDIT, {"exempt": "wallet"}, False),
        ("SELECT 1", "INSERT INTO audit VALUES ('update')", {}, False),
        (CREDIT, "INSERT INTO audit VALUES ('x')", {}, False),
    ],
)
def test_update_in_another_transaction(job, framework, own, apart, options, is_reported):
    def work(chunk):
        with other.transaction():
            other.execute(apart)
        return doing(job, own)(chunk)

    if apart == "upsert":
        conflict = "DUPLICATE KEY UPDATE" if job.shop.dialect == "mysql" else "CONFLICT (id) DO UPDATE SET"
        apart = f"INSERT INTO seller(id) VALUES (1) ON {conflict} id = 1"
    with stack_of(job.shop, framework) as other:
        assert job(work, **options) is Outcome.FINISHED
    table = "seller" if "seller" in apart else "wallet"
    assert [advice.partition(", so")[0] for advice in reported(job)] == [
        f"its chunks update {table} in another transaction"
    ] * is_reported


def test_outbox__is_no_output(job):
    if not job.shop.url:
        pytest.skip("the outbox is in an application's database")
    job.place.ctl("outbox", "install", "--app-database", job.shop.url)
    outbox = leasehold.Outbox("files")

    def work(chunk):
        outbox.enqueue(chunk.connection, f"statement-{chunk.position}", delay=3600)
        return job.pay(chunk)

    job.fail_at(20, work)
    job.shop.query("UPDATE contract SET rate = 60")
    assert (job(work), job.paid(), reported(job), job.problems()) == (Outcome.FINISHED, ALL_AT_60, [], {})


@pytest.mark.parametrize("is_own", [True, False])
def test_watch_that_the_job_changes__is_named_as_the_cause(job, is_own):
    change = "UPDATE sales SET total = total + 1"
    job.hooks[10] = lambda chunk: execute(chunk, change) if is_own else job.shop.query(change)
    with pytest.raises(leasehold.BasisChanged) as refusal:
        job(watch="SELECT total FROM sales", exempt="sales")
    assert ("its own chunks" in str(refusal.value)) == ("its own chunks" in job.problems()[JUNE]) == is_own


def test_questions__stop_when_their_time_is_spent(job, monkeypatch):
    asked, find = [], leasehold._job.output.table_usage.find_usage
    monkeypatch.setattr(leasehold._job.output.table_usage, "find_usage", lambda *more: asked.append(1) or find(*more))
    for name in ("LEAST_S", "SHARE"):
        monkeypatch.setattr(leasehold._job.loop.output_monitor, name, 0)
    job.size = 2
    assert (job(), len(job.positions), len(asked)) == (Outcome.FINISHED, 21, 2)


def test_login_that_may_not_read_the_locks__settles_all_the_same(job):
    if job.shop.dialect != "postgresql" or not job.shop.url:
        pytest.skip("the next test has MySQL's")
    login = f"settler_{secrets.token_hex(4)}"

    def connect():
        connection = job.shop.connect()
        connection.cursor().execute(f"SET ROLE {login}")
        return connection

    job.shop.query(f"CREATE ROLE {login}; GRANT ALL ON contract, settled TO {login}")
    try:
        job.shop.query("REVOKE SELECT ON pg_locks FROM PUBLIC")
        job.place.ctl("guard", "grant", login, "--app-database", job.shop.url)
        assert (job(database=connect), job.paid()) == (Outcome.FINISHED, ALL_AT_70)
    finally:
        job.shop.query(f"GRANT SELECT ON pg_locks TO PUBLIC; DROP OWNED BY {login}; DROP ROLE {login}")


def test_server_that_cannot_tell__is_named_once_with_the_remedy(job, caplog):
    if job.shop.dialect != "mysql":
        pytest.skip("PostgreSQL tells every login")
    shop, login = job.shop, f"settler_{secrets.token_hex(4)}"
    with contextlib.ExitStack() as undoing:
        shop.query(f"CREATE USER {login} IDENTIFIED BY 'secret'")
        undoing.callback(shop.query, f"DROP USER {login}")
        shop.query(f"GRANT SELECT, INSERT, DELETE ON {shop.login['database']}.* TO {login}")
        job.place.ctl("guard", "grant", login, "--app-database", shop.url)
        if "MariaDB" not in shop.query("SELECT VERSION()")[0][0]:  # which fails unless that command has granted it
            shop.query(f"REVOKE SELECT ON performance_schema.metadata_locks FROM {login}")
        own = Shop("mysql", shop.login | {"user": login, "password": "secret"}, None)
        job.database = undoing.enter_context(stack_of(own, "driver")).database
        work = doing(job, "SELECT * FROM exchange")
        assert (job(work, since(2)), job.paid(), reported(job)) == (Outcome.FINISHED, ALL_AT_70, [])
        (remedy,) = [line for line in caplog.messages if "cannot see which tables" in line]
        assert job.problems() == {}
        job.operate("start-over", "--discard")
        job.fail_at(20, work, period=since(2))
        assert job(work, since(2)) is Outcome.FINISHED
        assert list(job.problems()) == [JUNE] and "could not see which tables" in job.problems()[JUNE]
        for table in re.findall(r"performance_schema\.\w+", remedy):
            shop.query(f"GRANT SELECT ON {table} TO {login}")
        job(work, "later")
        assert reported(job) == ["its chunks read exchange"]
