"""A settlement writes its payouts into a fenced table and is cancelled halfway. Nothing more commits."""

import contextlib
import subprocess
import sys

import pytest

from fenced_shops import fenced_shop
from frameworks import client_of, django, leasehold, stack_of
from services import result_of, state_of

INSERT = "INSERT INTO payout VALUES ({}, 70, {})"
SECOND_PROCESS = "import {driver}; c = {driver}.connect(**{login}); c.cursor().execute({insert!r}); c.commit()"


class Payout(django.db.models.Model):
    contract_id, rate = django.db.models.IntegerField(primary_key=True), django.db.models.IntegerField()
    fence = django.db.models.BigIntegerField()

    class Meta:
        app_label, db_table = "fenced", "payout"


@pytest.fixture(scope="module", params=["postgresql", "mariadb", "mysql"])
def shop(request, place):
    yield from fenced_shop(request.param, request, place)


@pytest.fixture(scope="module")
def client(place):
    with client_of(place) as client:
        yield client


@pytest.fixture
def contract(shop):
    return shop.contract()


@pytest.fixture
def stack(shop):
    with stack_of(shop, "django") as stack:
        yield stack


def by_orm(_shop, stack, contract, fence):
    Payout.objects.using(stack.database).create(contract_id=contract, rate=70, fence=fence)


def by_driver(shop, _stack, contract, fence):
    with stack_of(shop, "driver") as bare:
        if shop.dialect == "mysql":
            bare.execute(INSERT.format(contract, fence))
        else:
            with bare.connection.cursor().copy("COPY payout FROM STDIN") as copy:
                copy.write_row((contract, 70, fence))
        bare.connection.commit()


def by_process(shop, _stack, contract, fence):
    driver = "pymysql" if shop.dialect == "mysql" else "psycopg2"
    program = SECOND_PROCESS.format(driver=driver, login=shop.login, insert=INSERT.format(contract, fence))
    if (
        done := subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=False)
    ).returncode:
        raise OSError(done.stderr)


@pytest.mark.parametrize("is_covered", [True, False], ids=["guarded rows", "no resources"])
@pytest.mark.parametrize("write", [by_orm, by_driver, by_process])
def test_fenced__takes_nothing_after_a_cancel(place, client, shop, stack, contract, name, write, is_covered):
    resources = [f"contract/{contract}"] * is_covered
    with pytest.raises(Exception, match="revoked"):
        with client.run("settlement", name, resources, database=stack.database, ttl=600) as run:
            write(shop, stack, contract, run.fence)
            place.ctl("cancel", f"settlement/{name}", "--actor", "ann", "--reason", "test", "--app-database", shop.url)
            write(shop, stack, contract, run.fence)
    assert (shop.paid(contract), state_of(place, name)) == ([70], "cancelled")


def test_fenced__an_empty_pin_is_no_basis(place, client, shop, stack, contract, name):
    with client.run("settlement", name, database=stack.database) as run:
        by_driver(shop, stack, contract, run.fence)
    assert "basis" not in result_of(place, name, "finished") and shop.paid(contract) == [70]
    with pytest.raises(Exception, match="ended"):
        by_driver(shop, stack, contract, run.fence)


def test_fenced__a_run_whose_empty_pin_was_revoked_fails(place, client, shop, stack, name):
    with pytest.raises(leasehold.LeaseLost, match="revoked"):
        with client.run("settlement", name, database=stack.database, ttl=600):
            shop.revoke(f"settlement/{name}")
    assert state_of(place, name) == "free"


def test_fenced__a_refusal_that_is_caught_fails_the_run(place, client, shop, stack, contract, name):
    with pytest.raises(leasehold.NotCommitted, match="refused"):
        with client.run("settlement", name, database=stack.database) as run:
            by_orm(shop, stack, contract, run.fence)
            with contextlib.suppress(django.db.Error):
                by_orm(shop, stack, contract, run.fence + 10**6)
    assert (shop.paid(contract), state_of(place, name)) == ([70], "free")
