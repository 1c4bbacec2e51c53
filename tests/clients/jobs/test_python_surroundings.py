"""A Python job beside a replica, and on a server that does not show which tables a transaction has used."""

import contextlib
import secrets

import pytest

from frameworks import leasehold, stack_of
from other_writes import CREDIT, doing
from planned_jobs import Planned, since
from royalties import execute, royalty_shop
from shops import Shop, shop_on

FINISHED = leasehold.Outcome.FINISHED
RATES = "SELECT rate FROM contract"


@pytest.fixture
def new_job(request, place, client, name):
    def create(server, framework, privileges=None):
        shop = own = stopping.enter_context(royalty_shop(server, request, place))
        if privileges:
            login = f"settler_{secrets.token_hex(4)}"
            shop.query(f"CREATE USER {login} IDENTIFIED BY 'secret'")
            shop.query(f"GRANT {privileges} ON {shop.login['database']}.* TO {login}")
            place.ctl("guard", "grant", login, "--app-database", shop.url)
            if server == "mysql":
                shop.query(f"REVOKE SELECT ON performance_schema.metadata_locks FROM {login}")
            own = Shop("mysql", shop.login | {"user": login, "password": "secret"}, None)
        return Planned(place, client, shop, stopping.enter_context(stack_of(own, framework)).database, name)

    with contextlib.ExitStack() as stopping:
        yield create


def advice_of(job):
    return str(job.place.database.query("SELECT advice FROM lease.run_problems WHERE lease = %s", [job.name]))


@pytest.mark.parametrize(("server", "framework"), [("postgresql", "django"), ("mysql", "sqlalchemy")])
def test_replica__is_reported_unless_its_rows_are_watched_there(request, new_job, server, framework):
    job = new_job(server, framework)
    with shop_on(server, request) as lagging, stack_of(lagging, framework) as replica:
        with stack_of(job.shop, framework) as primary:

            def settle(period, stack, query, **options):
                def work(chunk):
                    with stack.transaction():
                        stack.execute(query)
                    return job.pay(chunk)

                assert job(work, period, **options) is FINISHED
                return advice_of(job)

            assert "reads contract in another database" in settle("lagging", replica, RATES)
            assert settle("primary", primary, RATES) == settle("other", replica, "SELECT * FROM album") == "[]"
            assert "reads album" in settle("watched", replica, "SELECT * FROM album", watch="SELECT id FROM album")
            watch = leasehold.Watch("SELECT id FROM album", database=replica.database, primary=job.database)
            assert settle("compared", replica, "SELECT * FROM album", watch=watch) == "[]"


TRIGGER = f"CREATE TRIGGER credit AFTER INSERT ON settled FOR EACH ROW {CREDIT}"
DML = "SELECT, INSERT, UPDATE, DELETE, EXECUTE"


@pytest.mark.parametrize(
    ("server", "privileges", "setup", "statement", "is_undone", "is_reported"),
    [
        ("mariadb", DML, None, "SELECT 1", False, False),
        ("mariadb", DML, None, CREDIT, True, False),
        ("mariadb", DML, None, CREDIT, False, True),
        ("mariadb", DML, f"CREATE PROCEDURE credit() {CREDIT}", "CALL credit()", False, True),
        ("mariadb", DML, TRIGGER, "SELECT 1", False, True),
        ("mysql", DML, TRIGGER, "SELECT 1", False, True),
        ("mysql", f"{DML}, TRIGGER", None, "SELECT 1", False, False),
    ],
)
def test_blind_start_over__is_reported_if_a_write_may_be_left(
    new_job, server, privileges, setup, statement, is_undone, is_reported
):
    def discard(chunk):
        execute(chunk, "DELETE FROM settled")
        if is_undone:
            execute(chunk, "UPDATE wallet SET balance = 0")

    job = new_job(server, "django", privileges)
    for one in filter(None, ["CREATE TABLE wallet (balance int)", setup]):
        job.shop.query(one)
    job.fail_at(20, doing(job, statement), period=since(2), discard=discard)
    job.shop.query("UPDATE contract SET rate = 60")
    assert job(doing(job, statement), since(2), discard=discard) is FINISHED
    assert ("could not see which tables" in str(job.problems())) == is_reported
