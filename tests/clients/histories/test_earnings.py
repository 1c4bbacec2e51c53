"""Over several months, each seller of the examples gets exactly what they have earned. README.md has more."""

import contextlib
import datetime

import pytest

from books_search import BooksSearch, DistributorSearch
from earnings_search import EarningsSearch, random_steps
from leasectl import YES
from operators import Operator
from outboxes import app_on
from shop_deployment import ShopDeployment

pytestmark = [pytest.mark.early, pytest.mark.timeout(5400)]

STACKS = ["python on postgresql", "java on mysql", "python on mysql", "java on postgresql"]
KNOWN = {
    "changed-before-approval": "month sales:0 pay",
    "corrected-and-redone": "month sales:0 timer correct redo:0 pay",
    "carried-and-redone": "month pay month pay rates redo:1 pay",
    "reworded": "month pay deploy timer sales:0",
    "last-compared-month": "month month month pay sales:2 month",
    "redo-of-an-old-month": "month month month month month pay rates redo:4",
    "stop-restored-and-ended": "month sales:0 backup stop:0 restore clear advice",
    "file-redone-and-restored": "month switch approve timer rates redo:0 backup pay restore",
}
SAMPLES = {
    "sales": "month approve sales:0 timer correct redo:0 pay advice month backup pay restore interrupted rates redo:1",
    "payments": "month stop:0 hand:0 pay advice switch month backup stop:0 hand:0 pay restore clear rates redo:1",
}
SEARCHES = {"distributor": DistributorSearch, "recipe": EarningsSearch}


@pytest.fixture
def shop_on(request, postgres, kafka, build, folder):
    @contextlib.contextmanager
    def shop_on(stack):
        client, _, server = stack.split()
        with app_on(server, request) as app, ShopDeployment((postgres, kafka, build), folder, app, client) as shop:
            yield shop

    return shop_on


@pytest.fixture
def check(shop_on, folder, seeded):
    def check(steps, stack, sellers, search=BooksSearch):
        with shop_on(stack) as shop:
            searched = search(shop, steps, seeded, sellers)
            failures = searched.run()
        (folder / "failures.txt").write_text("\n".join(failures))
        shortest = {line.partition(":")[0]: line for line in sorted(failures, key=len, reverse=True)}
        if failures:
            summary = f"{len(failures)} failures in: {' '.join(steps)}"
            pytest.fail("\n".join([summary, *shortest.values()]), pytrace=False)
        return searched

    return check


@pytest.mark.parametrize("stack", ["python on postgresql", "java on mariadb"], ids=["django-shop", "spring-shop"])
@pytest.mark.parametrize("job", SEARCHES)
@pytest.mark.parametrize("name", SAMPLES)
def test_sample(check, name, job, stack):
    check(SAMPLES[name].split(), stack, sellers=24, search=SEARCHES[job])


@pytest.mark.parametrize("stack", STACKS[:2], ids=["django-shop", "spring-shop"])
@pytest.mark.parametrize("name", KNOWN)
def test_known_order(check, name, stack):
    check(KNOWN[name].split(), stack, sellers=60)


@pytest.mark.parametrize("stack", STACKS[:2], ids=["django-shop", "spring-shop"])
def test_redo_below_the_minimum__carries_no_paid_amount_unasked(check, stack):
    """There are so many sellers that the new rates bring some of the paid ones below the minimum."""
    searched = check("month pay rates redo:0 month pay".split(), stack, sellers=200, search=EarningsSearch)
    assert searched.is_operator_warned


@pytest.mark.parametrize("number", range(len(STACKS)))
@pytest.mark.parametrize("job", SEARCHES)
def test_random_order(check, seeded, job, number):
    check(random_steps(seeded, months=4), STACKS[number], sellers=60, search=SEARCHES[job])


def open_with_one_seller(shop):
    shop.open_shop("2026-06")
    shop.app.query("INSERT INTO seller (id, name, account, rate, picture) VALUES (1, 'Seller', 'one', 1, '')")


def sell(shop, day, amount):
    shop.app.query("INSERT INTO sale (seller_id, amount, booked_at) VALUES (1, %s, %s)", amount, day)


def call_on(shop, day):
    shop.now = datetime.datetime.fromisoformat(f"{day}T00:00Z")
    assert shop.fire_timer() is None


@pytest.mark.parametrize("stack", STACKS[2:], ids=["django-shop", "spring-shop"])
def test_weeks_become_months__and_the_last_weeks_balance_and_late_sale_are_paid(shop_on, stack):
    with shop_on(stack) as shop:
        open_with_one_seller(shop)
        for day, amount in (("2026-05-28", 700), ("2026-06-15", 2000), ("2026-07-15", 2000)):
            sell(shop, day, amount)
        shop.change_calendar("week", "2026-W22")
        call_on(shop, "2026-06-01")
        shop.change_calendar("month", "2026-06")
        sell(shop, "2026-05-29", 50)
        call_on(shop, "2026-07-01")
        (change,) = shop.ctl("stuck", "--problem", "late_change", "-o", "json").json
        shop.book_differences(change["subject"].rpartition("/")[2])
        Operator(shop, {}).follow(change, "dismiss").check(YES)
        call_on(shop, "2026-08-01")
        for period in ("2026-06", "2026-07", "2026-W22"):
            shop.call("approve", period, shop.call("read_list", period)["seal"])
        call_on(shop, "2026-08-02")
        call_on(shop, "2026-08-03")
        assert sorted(float(payment["amount"]) for payment in shop.read_statement()) == [2050, 2700]
        assert shop.ctl("jobs", "settlement/send-royalties/2026-W22", "-o", "json").json[0]["outcome"] == "finished"
        assert shop.app.query("SELECT amount, carried FROM payout ORDER BY id") == [(0, 700), (2700, 0), (2050, 0)]


@pytest.mark.parametrize("stack", STACKS[2:], ids=["django-shop", "spring-shop"])
def test_months_become_weeks__and_the_days_between_are_reported_and_paid(shop_on, stack):
    """June ends on a Tuesday, and the week 28 begins on 6 July."""

    with shop_on(stack) as shop:
        open_with_one_seller(shop)
        for day, amount in (("2026-06-15", 700), ("2026-07-02", 300), ("2026-07-08", 2000)):
            sell(shop, day, amount)
        call_on(shop, "2026-07-01")
        shop.change_calendar("week", "2026-W28")
        correction = ("--payee", "1", "--amount", "300", "--key", "gap", "--actor", "ann", "--reason", "1 to 5 July")
        shop.ctl("books", "correct", "settlement/royalties", *correction).check(YES)
        call_on(shop, "2026-07-14")
        for period in ("2026-06", "2026-W28"):
            shop.call("approve", period, shop.call("read_list", period)["seal"])
        call_on(shop, "2026-07-15")
        assert shop.read_statement() == []

        (gap,) = shop.ctl("stuck", "--problem", "late_change", "-o", "json").json
        Operator(shop, {}).follow(gap, "dismiss").check(YES)
        call_on(shop, "2026-07-16")
        assert [float(payment["amount"]) for payment in shop.read_statement()] == [3000]
