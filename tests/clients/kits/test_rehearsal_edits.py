"""The rehearsal's edits: jobs that pay at two rates after an edit, and correct ones that look alike."""

import datetime
import functools
import sys

import pytest

from frameworks import leasehold, stack_of
from rehearsed_tables import filled_shop
from royalties import execute


@pytest.fixture(scope="module", params=["sqlite", "postgresql", "mysql", "mariadb"])
def shop(request):
    yield from filled_shop(request)


class Books:
    def __init__(self, shop, kit, database):
        self.shop, self.kit, self.database, self.chunk, self.calls = shop, kit, database, None, 0

    def value(self, query):
        return execute(self.chunk, query)[0][0]

    def rate(self, number):
        return self.value(f"SELECT rate FROM contract WHERE id = {number}")

    def reset(self):
        for statement in "DELETE FROM bill", "DELETE FROM line", "DELETE FROM total", "UPDATE sale SET settled = 0":
            self.shop.query(statement)

    def settle(self, amount, period="2026-06", **options):
        def pay(chunk):
            self.chunk, number = chunk, chunk.position + 1
            if number > 4:
                return leasehold.DONE
            execute(chunk, f"INSERT INTO bill VALUES ({number}, '{chunk.period}', {amount(number)}, 0)")
            return number

        options = {"work": pay, "reads": "contract/*", "output": "bill.period"} | options
        return self.kit.client.settle("bills", period, database=self.database, **options)

    def rehearse(self, amount, guarded=None, edits=True, **options):
        inputs = self.inputs()
        try:
            return self.kit.rehearse(self.reset, lambda: self.settle(amount, **options), guarded=guarded, edits=edits)
        finally:
            assert self.inputs() == inputs and sys.getprofile() is None

    def inputs(self):
        return [self.shop.query(f"SELECT {one}") for one in ("* FROM fee", "rate FROM contract", "amount FROM sale")]


@pytest.fixture
def books(request, shop):
    with leasehold.testing.Kit() as kit, stack_of(shop, getattr(request, "param", "django")) as stack:
        yield Books(shop, kit, stack.database)


every_stack = pytest.mark.parametrize("books", ["django", "sqlalchemy", "driver"], indirect=True)


@every_stack
def test_correct_job__follows_its_rates_and_leaves_the_undisturbed_result(books):
    report = books.rehearse(books.rate)
    assert (report.followed, report.doubts) == (["contract.rate"], [])
    assert books.shop.query("SELECT sum(amount) FROM bill") == [(280,)]


@pytest.mark.parametrize("books", ["django", "sqlalchemy"], indirect=True)
def test_table_that_is_only_loaded__gets_the_line_to_add(books):
    def amount(number):
        books.value("SELECT 1 FROM contract c LEFT JOIN sale s ON s.id = c.id")
        return books.rate(number)

    (doubt,) = books.rehearse(amount).doubts
    assert 'exempt=["sale"]' in doubt and 'watch="SELECT * FROM sale"' in doubt and "[unprotected_read]" in doubt
    assert books.rehearse(amount, exempt=["sale"]).doubts == []
    assert books.rehearse(amount, watch="SELECT * FROM sale").doubts == []
    assert books.rehearse(books.rate, check=lambda chunk: bool(execute(chunk, "SELECT 1 FROM sale"))).doubts == []


def test_integer_rate_of_one__is_no_flag(books, request):
    books.shop.query("UPDATE contract SET rate = 1")
    request.addfinalizer(lambda: books.shop.query("UPDATE contract SET rate = 70"))
    assert books.rehearse(books.rate).followed == ["contract.rate"]


@every_stack
def test_functools_cache__is_found(books):
    with pytest.raises(AssertionError, match=r"(?s)an edit \(contract.rate \+ 8\).*amount=.*78.*a cache keeps"):
        books.rehearse(functools.cache(books.rate))


@pytest.mark.parametrize("books", ["django", "sqlalchemy"], indirect=True)
def test_field__is_found_unless_each_call_clears_it(books):
    rates = {}

    def rate(number):
        return rates.get(number) or rates.setdefault(number, books.rate(number))

    with pytest.raises(AssertionError, match="(?s)reads contract.rate only in its first run.*a cache keeps"):
        books.rehearse(rate)
    assert books.kit.rehearse(books.reset, lambda: (rates.clear(), books.settle(rate))).followed == ["contract.rate"]


def test_field__of_a_table_that_may_never_change_is_a_doubt(books):
    kept = []

    def amount(_):
        kept[:] = kept or [books.value("SELECT rate FROM fee")]
        return kept[0]

    assert "reads fee.rate only in its first run" in str(books.rehearse(amount))


@every_stack
def test_table_that_is_read_before_the_loop__must_be_protected(books):
    def rehearse(guarded=None, edits=True, **options):
        def job():
            ((fee,),) = books.shop.query("SELECT rate FROM fee")
            books.settle(lambda _: 100 * fee, **options)

        return books.kit.rehearse(books.reset, job, guarded=guarded, edits=edits)

    with pytest.raises(AssertionError, match="(?s)fee.rate.*fee is neither guarded nor watched"):
        rehearse()
    assert rehearse(watch="SELECT rate FROM fee").followed == rehearse(watch="SELECT * FROM fees").followed != []
    assert rehearse(reads=["contract/*", "fee/*"]).followed == rehearse(guarded=["fee"]).followed == ["fee.rate"]
    assert rehearse(exempt="fee").followed == rehearse(edits=False).followed == []


def test_table_that_a_watch_has_only_as_an_alias__is_unprotected(books):
    def rehearse(watch):
        return books.rehearse(lambda _: books.value("SELECT 100 * rate FROM fee"), watch=watch).doubts

    with pytest.raises(AssertionError, match="fee is neither guarded nor watched"):
        rehearse("SELECT id AS fee FROM sale")
    assert rehearse("SELECT rate AS fee FROM fee") == []


def test_table_that_is_read_and_written__must_be_watched(books):
    def amount(number):
        execute(books.chunk, f"UPDATE sale SET settled = 1 WHERE id = {number}")
        return books.value(f"SELECT amount FROM sale WHERE id = {number}")

    def discard(chunk):
        execute(chunk, "UPDATE sale SET settled = 0")
        execute(chunk, "DELETE FROM bill")

    with pytest.raises(AssertionError, match="sale is neither guarded nor watched"):
        books.rehearse(amount, discard=discard)
    assert books.rehearse(amount, discard=discard, watch="SELECT id, amount FROM sale").followed == ["sale.amount"]


@pytest.mark.parametrize("reads", [[], "deal/*"])
def test_guards_that_cannot_be_known__are_assumed_until_they_are_named(books, reads):
    assert "assumed that contract is guarded" in str(books.rehearse(books.rate, reads=reads))
    with pytest.raises(AssertionError, match="contract is neither guarded"):
        books.rehearse(books.rate, reads=reads, guarded=[])
    with pytest.raises(ValueError, match="names typo"):
        books.rehearse(books.rate, guarded="typo")


def test_guard_in_the_test_database__says_what_is_guarded(request, books, place):
    if books.shop.dialect == "sqlite":
        pytest.skip("SQLite has no guards")
    place.ctl("guard", "add", "sale", "--type", "deal", "--columns", "amount", "--app-database", books.shop.url)
    request.addfinalizer(lambda: place.ctl("guard", "remove", "deal", "--app-database", books.shop.url))
    assert not books.rehearse(lambda _: books.value("SELECT max(amount) FROM sale"), reads="deal/*").doubts
    with pytest.raises(AssertionError, match="contract is neither guarded"):
        books.rehearse(books.rate, reads="deal/*")


def test_check_that_notices_the_edit__is_enough(books):
    def check(chunk):
        return execute(chunk, "SELECT count(DISTINCT amount) FROM bill") == [(1,)]

    assert books.rehearse(lambda _: books.value("SELECT 100 * rate FROM fee"), check=check).followed == ["fee.rate"]


def test_single_transaction__is_accepted_unless_it_is_a_loop(books):
    def pay(chunk, after=0):
        execute(chunk, f"INSERT INTO bill SELECT id, '2026-06', rate, 0 FROM contract WHERE id > {after}")
        return leasehold.DONE

    assert books.rehearse(None, work=pay).followed == ["contract.rate"]
    with pytest.raises(AssertionError, match="too few chunks"):
        books.rehearse(None, work=lambda chunk: pay(chunk, chunk.position))


def test_loop_that_only_adds_up__is_accepted(books):
    def add(chunk):
        books.chunk, (number, total) = chunk, chunk.position
        if number < 4:
            return number + 1, total + books.rate(number + 1)
        execute(chunk, f"INSERT INTO total VALUES ('2026-06', {total})")
        return leasehold.DONE

    assert books.rehearse(None, work=add, start=(0, 0), output="total.period").followed == ["contract.rate"]


def test_soft_deleted_output__is_accepted_but_not_what_the_discard_forgets(books):
    def amount(number):
        execute(books.chunk, f"INSERT INTO line VALUES ({number}, 1)")
        return books.rate(number)

    def discard(chunk):
        execute(chunk, "UPDATE line SET bill_id = -bill_id WHERE bill_id > 0")
        execute(chunk, "UPDATE bill SET deleted = 1, id = -id WHERE deleted = 0")

    output = ["bill.period WHERE deleted = 0", "line.bill_id REFERENCES bill.id"]
    assert books.rehearse(amount, discard=discard, output=output).followed == ["contract.rate"]

    def with_extra(number):
        execute(books.chunk, "INSERT INTO bill VALUES (0, '2026-06', 5, 2)")
        return books.rate(number)

    with pytest.raises(AssertionError, match="starting over"):
        books.rehearse(with_extra, discard=discard, output=output)


def test_longest_delay__is_accepted(books):
    books.kit.set_time(datetime.datetime(2027, 7, 10, tzinfo=datetime.UTC))
    calendar = leasehold.Calendar("month", first="2026-06", zone="UTC", delay=datetime.timedelta(days=366))
    assert books.rehearse(books.rate, period=calendar).failures == 16
