"""A period's bounds mean the same hours to a job's code and its watch, whatever the column, the driver and the host."""

import datetime
import zoneinfo

import pytest

from frameworks import leasehold, sqlalchemy, url_of
from planned_jobs import JUNE, month
from royalties import java_sources
from shops import shop_on
from spring_builds import kit, libraries, run_junit, starter

SEOUL = zoneinfo.ZoneInfo("Asia/Seoul")
START, END = (datetime.datetime.fromisoformat(f"{one}-01").replace(tzinfo=SEOUL) for one in (JUNE, month(0)))
HOURS = int((END - START).total_seconds()) // 3600
DRIVERS = {"postgresql": ["postgresql+psycopg", "postgresql+psycopg2"], "mysql": ["mysql+pymysql", "mysql+mysqldb"]}


@pytest.fixture(scope="module", params=["postgresql", "mariadb", "mysql"])
def shop(request):
    with shop_on(request.param, request) as shop:
        shop.query("CREATE TABLE bill (period varchar(9), sale int, amount int)")
        yield shop


class Billing:
    """There is a sale in each hour, and its id counts the hours from the period's start."""

    def __init__(self, place, client, engine, name, written_in):
        self.place, self.client, self.engine, self.name = place, client, engine, name
        time = sqlalchemy.Column("at", sqlalchemy.DateTime(timezone=written_in is None))
        numbers = (sqlalchemy.Column(one, sqlalchemy.Integer) for one in ("id", "amount"))
        self.sale = sqlalchemy.Table("sale", sqlalchemy.MetaData(), time, *numbers)
        times = {hour: START + datetime.timedelta(hours=hour) for hour in range(-24, HOURS + 24)}
        if written_in:
            times = {
                hour: at.astimezone(zoneinfo.ZoneInfo(written_in)).replace(tzinfo=None) for hour, at in times.items()
            }
        self.sale.drop(engine, checkfirst=True)
        self.sale.create(engine)
        self.execute("DELETE FROM bill")
        with engine.begin() as own:
            own.execute(self.sale.insert(), [{"id": hour, "at": at, "amount": 1} for hour, at in times.items()])

    def execute(self, statement):
        with self.engine.begin() as own:
            result = own.exec_driver_sql(statement)
            return result.all() if result.returns_rows else None

    def settle(self, spell=lambda bound: bound, **options):
        def sales(start, end):
            column = self.sale.c
            is_within = (column.at >= spell(start)) & (column.at < spell(end)) & column.amount.not_in([-1, -2])
            return sqlalchemy.select(column.id, column.amount).where(is_within)

        def pay(chunk):
            page = chunk.connection.execute(sales(chunk.period_start, chunk.period_end))
            rows = ", ".join(f"('{chunk.period}', {sale}, {amount})" for sale, amount in page)
            chunk.connection.exec_driver_sql(f"INSERT INTO bill VALUES {rows}")
            return leasehold.DONE

        months = leasehold.Calendar("month", first=JUNE, zone="Asia/Seoul", **options)
        more = {"reads": [], "output": "bill.period", "database": self.engine}
        return self.client.settle(self.name, months, pay, watch=lambda one: sales(one.start, one.end), **more)

    def problems(self):
        query = "SELECT problem, advice FROM lease.run_problems WHERE starts_with(lease, %s)"
        return dict(self.place.database.query(query, [self.name]))

    def assert_watches_what_it_paid(self, **options):
        """Returns the first and the last sale that it has paid."""
        self.settle(**options)
        ((first, last),) = self.execute("SELECT min(sale), max(sale) FROM bill")
        self.execute(f"UPDATE sale SET amount = 2 WHERE id NOT BETWEEN {first} AND {last}")
        self.settle(**options)
        assert "late_change" not in self.problems()
        for sale in (first, last):
            self.execute(f"UPDATE sale SET amount = 2 WHERE id = {sale}")
            self.settle(**options)
            assert "late_change" in self.problems()
            run = f"settlement/{self.name}/{JUNE}"
            self.place.ctl("dismiss", run, *self.place.seen(run), "--actor", "ann", "--reason", "a test")
        return first, last


@pytest.fixture(params=[0, 1], ids=["driver", "other-driver"])
def billing(request, place, client, shop, name, monkeypatch):
    monkeypatch.setattr(leasehold._job.late_change_search, "FREE_S", 3600)
    session = {"options": "-c TimeZone=UTC"} if shop.dialect == "postgresql" else {}
    engine = sqlalchemy.create_engine(url_of(shop, DRIVERS[shop.dialect][request.param]), connect_args=session)
    yield lambda written_in: Billing(place, client, engine, name, written_in)
    engine.dispose()


def test_column_without_a_zone__is_watched_as_it_is_read(billing, shop):
    job = billing("Asia/Seoul")
    is_shifted = job.assert_watches_what_it_paid() != (0, HOURS - 1)
    assert is_shifted == (shop.dialect == "postgresql") and "column_zone" in job.problems()["unprotected"]


@pytest.mark.parametrize("zone", ["Asia/Seoul", "UTC", "America/New_York"])
def test_column_zone__gives_the_periods_hours(billing, zone):
    job = billing(zone)
    paid = job.assert_watches_what_it_paid(column_zone=zone, spell=lambda bound: bound.replace(tzinfo=None))
    assert (paid, job.problems()) == ((0, HOURS - 1), {})


def test_bounds_with_a_zone__need_no_more_where_the_column_or_the_driver_settles_it(billing, shop):
    job, options = (billing(None), {}) if shop.dialect == "postgresql" else (billing("UTC"), {"column_zone": "UTC"})
    assert (job.assert_watches_what_it_paid(**options), job.problems()) == ((0, HOURS - 1), {})


def test_period_that_an_earlier_release_watched__is_compared_as_it_was_then(billing, monkeypatch):
    job = billing("Asia/Seoul")
    with monkeypatch.context() as earlier:
        earlier.setattr(leasehold._basis.watch, "bind_times", lambda *_: None)
        job.settle()
    assert (job.settle(), job.problems().get("late_change")) == (leasehold.Outcome.ALREADY_FINISHED, None)
    job.execute("UPDATE sale SET amount = 2 WHERE id = 100")
    job.settle()
    assert "late_change" in job.problems()


def test_spring(place, shop):
    environment = place.environment() | {"DATABASE": shop.jdbc_url, "LEASECTL": str(place.program("leasectl"))}
    passed = run_junit(java_sources(4), starter() + kit() + libraries(4), ["BoundsTest"], environment)
    assert passed == 6
