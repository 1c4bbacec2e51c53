"""Every row of rules/pages.txt on each server, and a withdrawal whose transaction is open while the release begins."""

import importlib
import sys
from concurrent.futures import ThreadPoolExecutor

import pytest

from frameworks import stack_of
from java_client import ROOT
from own_suites import run_java
from rule_tables import rows
from shops import shop_on
from waiting import eventually

sys.path.append(f"{ROOT}/clients/python/tests")
payroll_on, reviews = importlib.import_module("payroll").payroll_on, importlib.import_module("test_reviews")


@pytest.fixture(scope="module", params=["postgresql", "mariadb", "mysql"])
def shop(request):
    with shop_on(request.param, request) as shop:
        yield shop


def test_python(shop):
    with stack_of(shop, "driver") as stack:
        for row in rows("pages", 3):
            with payroll_on(stack.database, "") as payroll:
                reviews.test_page__follows_the_rules(payroll, *row)
        with payroll_on(stack.database, "") as payroll:
            reviews.test_download__has_each_state_and_is_refused_after_an_edit(payroll)


def test_java(shop):
    environment = {"PAYROLL_DATABASE": shop.jdbc_url, "PAYROLL_PAYEE": "varchar(40)"}
    tests = ("ReviewsTest#pages", "ReviewsTest#downloadHasEachStateAndIsRefusedAfterAnEdit")
    assert run_java(*tests, environment=environment) > len(rows("pages", 3))


def test_withdrawal_that_commits_while_the_release_waits_for_it__releases_nothing(shop):
    def begin_release():
        """The approval stays visible, as an uncommitted deletion leaves it."""
        releases.append(threads.submit(page.release))
        is_at_its_copy = "SELECT 1 FROM leasehold_test_job WHERE run = %s AND part = 'copy'"
        eventually(lambda: payroll.query(is_at_its_copy, payroll.stored("settlement/send/2026-06")), 60)

    with stack_of(shop, "driver") as stack, payroll_on(stack.database, "") as payroll, ThreadPoolExecutor() as threads:
        page, releases = reviews.Page(payroll).live("june ann 70, release, by al"), []
        assert page.open().withdraw(begin_release)
        assert "has released nothing" in str(releases[0].exception())
        assert payroll.send() == ""
