"""Output that has no column with the period's name, and rows that a job must never discard."""

import datetime
import functools
from concurrent.futures import ThreadPoolExecutor

import pytest

from frameworks import django, leasehold, sqlalchemy, stack_of
from job_checks import WAITING
from planned_jobs import JUNE, MAY, WHO, month, since
from royalties import execute, java_sources, royalty_shop
from shops import shop_on
from spring_builds import kit, libraries, run_junit, starter
from waiting import eventually

TABLES = [
    "CREATE TABLE bill (id int PRIMARY KEY, y int, m int, ends date, at {time}, status varchar(9), rate int)",
    "CREATE TABLE line (bill_id int, rate int, FOREIGN KEY (bill_id) REFERENCES bill (id))",
]
LINES = "line.bill_id REFERENCES bill.id"
BILLS = ["bill WHERE y = :year AND m = :month", "bill WHERE ends = :last_day", "bill WHERE at >= :start AND at < :end"]


def create_tables(shop):
    for statement in TABLES:
        shop.query(statement.format(time="timestamp" if shop.dialect == "postgresql" else "datetime"))
    return shop


@pytest.fixture(scope="module", params=["postgresql", "mariadb", "mysql", "sqlite"])
def shop(request):
    with shop_on(request.param, request) as shop:
        yield create_tables(shop)


class Bills:
    """Each period has two bills, at its first and its last second in UTC, with a line each."""

    def __init__(self, client, shop, database, name):
        self.client, self.shop, self.database, self.name, self.rate = client, shop, database, name, 70

    def pay(self, chunk):
        year, number = map(int, chunk.period.split("-"))
        last = chunk.period_end - datetime.timedelta(seconds=1)
        key, at = year * 1000 + number * 10 + chunk.position, last if chunk.position else chunk.period_start
        values = f"{key}, {year}, {number}, '{last:%F}', '{at:%F %T}', 'OPEN', {self.rate}"
        execute(chunk, f"INSERT INTO bill VALUES ({values})")
        execute(chunk, f"INSERT INTO line VALUES ({key}, {self.rate})")
        return leasehold.DONE if chunk.position else 1

    def __call__(self, bills=BILLS[0], **options):
        months = since(2, zone="Asia/Seoul", column_zone="UTC", delay=9 * 3600)
        options = {"reads": [], "output": [bills, LINES], "database": self.database} | options
        return self.client.settle(self.name, months, self.pay, **options)

    def redo(self, place, period):
        run, self.rate = f"settlement/{self.name}/{period}", 60
        where = ["--app-database", self.shop.url, "--discard"] if self.shop.url else ["--output-discarded"]
        if not self.shop.url:  # leasectl cannot open SQLite
            self.shop.query(f"UPDATE leasehold_job SET state = 'mixed' WHERE run = '{run}' AND part = ''")
        place.ctl("start-over", run, *where, *["--record-deleted"] * (not self.shop.url), *WHO)

    def rates(self):
        bills = self.shop.query("SELECT b.rate, l.rate FROM bill b LEFT JOIN line l ON bill_id = id ORDER BY id")
        assert all(own == of_line for own, of_line in bills) and len(self.shop.query("SELECT 1 FROM line")) == len(
            bills
        )
        return [rate for rate, _ in bills]


@pytest.fixture(params=["driver", "django"])
def job(request, client, shop, name):
    shop.query("DELETE FROM line")
    shop.query("DELETE FROM bill")
    with stack_of(shop, request.param) as stack:
        yield Bills(client, shop, stack.database, name)


@pytest.mark.parametrize("bills", BILLS)
def test_condition_and_children__are_redone_without_touching_the_next_period(place, job, bills):
    assert (job(bills), job.rates()) == (leasehold.Outcome.FINISHED, [70] * 4)
    job.redo(place, MAY)
    assert (job(bills), job.rates()) == (leasehold.Outcome.FINISHED, [60, 60, 70, 70])
    job.name += "-renamed"
    with pytest.raises(leasehold.LeaseError, match="has 2 rows of this period, which the job did not write"):
        job(bills)


@pytest.mark.parametrize("has_function", [False, True])
def test_kept_rows__block_a_redo_of_their_period_alone(place, job, has_function):
    def discard(chunk):
        condition = f"m = {chunk.period[5:]}"
        execute(chunk, f"DELETE FROM line WHERE bill_id IN (SELECT id FROM bill WHERE {condition})")
        execute(chunk, f"DELETE FROM bill WHERE {condition}")

    call = functools.partial(job, keep="bill WHERE status LIKE 'PAID%'", discard=discard if has_function else None)
    call()
    job.shop.query(f"UPDATE bill SET status = 'PAID' WHERE m = {MAY[5:]} AND id % 10 = 0")
    job.redo(place, JUNE)
    assert (call(), job.rates()) == (leasehold.Outcome.FINISHED, [70, 70, 60, 60])
    job.redo(place, MAY)
    with pytest.raises(leasehold.BasisChanged, match="1 of its rows must be kept"):
        call()
    place.ctl("close", f"settlement/{job.name}/{MAY}", "--paid-elsewhere", *WHO)
    assert (call(), job.rates()) == (leasehold.Outcome.ALREADY_FINISHED, [70, 70, 60, 60])


def test_row_that_is_being_paid__is_waited_for_and_kept(place, job):
    if job.shop.dialect == "sqlite":
        pytest.skip("SQLite has one writer at a time")
    waiting = {"mysql": "SELECT 1 FROM information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT'"}

    def commit_when_waited_for():
        try:
            eventually(lambda: job.shop.query((WAITING | waiting)[job.shop.dialect]), 60, "it waits", every=0.2)
        finally:
            cursor.execute("COMMIT")
            other.close()

    job()
    job.redo(place, MAY)
    cursor = (other := job.shop.connect()).cursor()
    cursor.execute("BEGIN")
    cursor.execute(f"UPDATE bill SET status = 'PAID' WHERE m = {MAY[5:]}")
    with ThreadPoolExecutor() as threads, pytest.raises(leasehold.BasisChanged, match="2 of its rows must be kept"):
        threads.submit(commit_when_waited_for)
        job(keep="bill WHERE status = 'PAID'")
    assert job.rates() == [70] * 4


def test_keep__must_name_a_table_of_the_output(client, name):
    with pytest.raises(ValueError, match="invalid keep"):
        client.settle(name, month(1), print, reads=[], output="bill.m", keep="line WHERE paid", database=print)


def test_foreign_key_of_a_model__refers_to_its_parent_unless_it_holds_the_period():
    models = django.db.models

    def model(name, **fields):
        return type(name, (models.Model,), fields | {"__module__": "", "Meta": type("Meta", (), {"app_label": "a"})})

    bill = model("Bill", period=models.TextField(unique=True))
    keys = {"bill": {}, "of": {"to_field": "period", "related_name": "+"}}
    line = model("Line", **{key: models.ForeignKey(bill, models.CASCADE, **more) for key, more in keys.items()})
    tables, column = sqlalchemy.MetaData(), sqlalchemy.Column
    parent = sqlalchemy.Table("a_bill", tables, column("id"), column("period")).c
    keys = {"bill_id": "a_bill.id", "of_id": "a_bill.period"}
    child = sqlalchemy.Table("a_line", tables, *(column(key, sqlalchemy.ForeignKey(to)) for key, to in keys.items())).c
    for output in [bill.period, line.bill, line.of], [parent.period, child.bill_id, child.of_id]:
        assert leasehold._job.output.entries.entries_of(output, None)[1:] == (
            '"a_line"."bill_id" REFERENCES "a_bill"."id"',
            '"a_line"."of_id"',
        )


@pytest.mark.parametrize("server", ["postgresql", "mysql"])
def test_spring(place, request, server):
    with royalty_shop(server, request, place) as shop:
        environment = place.environment() | {"DATABASE": create_tables(shop).jdbc_url, "APP_DATABASE": shop.url}
        environment["LEASECTL"] = str(place.program("leasectl"))
        assert run_junit(java_sources(4), starter() + kit() + libraries(4), ["OutputTest"], environment) == 2
