"""The rule tables of seals, redos, changes, books and accounts on each server, in both clients' kits."""

import importlib
import re
import sys

import pytest

from frameworks import stack_of
from java_client import ROOT
from own_suites import run_java
from shops import shop_on

sys.path.append(f"{ROOT}/clients/python/tests")
payroll_on, seals = importlib.import_module("payroll").payroll_on, importlib.import_module("test_seals")
redos, books = importlib.import_module("test_redos"), importlib.import_module("test_books_rules")
changes = importlib.import_module("test_late_changes")
LACKS = {"postgresql": "lenient float", "mariadb": "filter", "mysql": "lenient filter"}
IGNORING_CASE = "CREATE COLLATION loose (provider = icu, locale = 'und-u-ks-level1', deterministic = false)"
# The results of the rows in which MariaDB differs most from the embedded databases of the clients' own suites: floats,
# columns that are not grouped, sums inside another function, and payees that its collation takes for equal.
PARTICULAR = "^float|^lenient|cy=4000|Di=|Ann=|unusable payee"


@pytest.fixture(scope="module", params=["postgresql", "mariadb", "mysql"])
def shop(request):
    with shop_on(request.param, request) as shop:
        if request.param == "postgresql":
            shop.query(IGNORING_CASE)
        shop.collation, shop.lacks = "COLLATE loose" * (request.param == "postgresql"), LACKS[request.param]
        shop.seals = [row for row in seals.SEALS if row[3].split()[0] not in shop.lacks.split()]
        yield shop


@pytest.fixture(params=[PARTICULAR, f"^(?!.*(?:{PARTICULAR}))"], ids=["particular", "others"])
def results(request):
    return request.param


@pytest.fixture
def rows(shop, results):
    selected = [row for row in shop.seals if re.search(results, row[3])]
    assert selected
    return selected


@pytest.mark.default_for("mariadb-particular")
def test_python(shop, rows):
    with stack_of(shop, "driver") as stack:
        for row in rows:
            with payroll_on(stack.database, shop.collation) as payroll:
                seals.check(payroll, *row)


@pytest.mark.default_for("mariadb-particular")
def test_java(shop, results, rows):
    environment = {"PAYROLL_DATABASE": shop.jdbc_url, "PAYROLL_PAYEE": f"varchar(40) {shop.collation}"}
    environment |= {"PAYROLL_LACKS": shop.lacks, "PAYROLL_RESULTS": results}
    assert run_java("SealsTest#seals", environment=environment) == len(rows)


def test_redos_in_python(shop):
    with stack_of(shop, "driver") as stack:
        checks = (redos.test_redo, redos.test_carried_amount, redos.test_paid_marks)
        for check, table in zip(checks, (redos.REDOS, redos.CARRIED, redos.MARKS), strict=True):
            for row in table:
                with payroll_on(stack.database, shop.collation) as payroll:
                    check(payroll, row)


def test_changes_in_python(shop):
    with stack_of(shop, "driver") as stack:
        for row in changes.rows("changes", 5):
            with payroll_on(stack.database, shop.collation) as payroll:
                changes.test_change(payroll, row)


def test_changes_in_java(shop):
    environment = {"PAYROLL_DATABASE": shop.jdbc_url, "PAYROLL_PAYEE": f"varchar(40) {shop.collation}"}
    assert run_java("LateChangesTest#changes", environment=environment) == len(changes.rows("changes", 5))


def test_books_in_python(shop):
    with stack_of(shop, "driver") as stack:
        for check, table in (
            (books.test_books, books.rows("books", 5)),
            (books.test_account, books.rows("accounts", 3)),
        ):
            for row in table:
                with payroll_on(stack.database, shop.collation) as payroll:
                    check(payroll, row)
        with payroll_on(stack.database, shop.collation) as payroll:
            books.test_account_with_two_currencies__covers_both_transfers(payroll)


@pytest.mark.default_for("postgresql")
def test_numeric_payee_in_python(shop):
    with stack_of(shop, "driver") as stack, payroll_on(stack.database, shop.collation) as payroll:
        books.test_payee_that_does_not_fit_a_numeric_id__is_refused_and_the_transaction_goes_on(payroll)


def test_books_in_java(shop):
    environment = {"PAYROLL_DATABASE": shop.jdbc_url, "PAYROLL_PAYEE": f"varchar(40) {shop.collation}"}
    assert run_java("BooksTest", environment=environment) > len(books.rows("books", 5))


def test_redos_in_java(shop):
    environment = {"PAYROLL_DATABASE": shop.jdbc_url, "PAYROLL_PAYEE": f"varchar(40) {shop.collation}"}
    assert run_java("RedosTest", environment=environment) > len(redos.REDOS + redos.CARRIED)
