"""Shapes of Django settlements, each in a faulty and a corrected form, under the kit's rehearsal."""

import contextlib
import datetime
import itertools
import uuid

import pytest

from frameworks import django, leasehold, stack_of
from rehearsed_models import MODELS, Log, Payout, Receipt, Sale, Summary, Wallet, models, shop_with_models
from royalties import execute

SALES, PAGE = 14, 4
JUNE = leasehold.Calendar("month", first="2026-06", zone="Asia/Seoul")


class Shape:
    """A correct job, which the others spoil unless they are corrected. An object lives as long as one call."""

    output = (Payout.period, Receipt.period, Summary.period)
    ignore, discard, needs_server = (), None, False

    def __init__(self, market, is_corrected):
        self.market, self.rows, self.is_corrected = market, market.rows, is_corrected

    def page(self, chunk):
        return list(self.rows(Sale).filter(id__gt=chunk.position).order_by("id")[:PAGE])

    def pay(self, chunk):
        for sale in (page := self.page(chunk)):
            payout = self.rows(Payout).create(period=chunk.period, sale=sale, amount=sale.amount)
            self.rows(Receipt).create(period=chunk.period, payout=payout)
            self.paid(chunk, sale)
        return page[-1].id if page else leasehold.DONE

    def paid(self, chunk, sale):
        pass

    def total(self, chunk):
        return sum(self.rows(Payout).filter(period=chunk.period).values_list("amount", flat=True))

    def summarize(self, chunk):
        self.rows(Summary).create(period=chunk.period, total=self.total(chunk))
        return leasehold.DONE

    def clear(self, period):
        for table in (Summary, Receipt, Payout):
            self.rows(table).filter(period=period).delete()

    def settle(self, client):
        steps, database = {"pay": self.pay, "summary": self.summarize}, self.market.alias
        return client.settle(
            "payouts", JUNE, steps, reads=[], output=self.output, discard=self.discard, database=database
        )


class TotalInAVariable(Shape):
    error, running = "(?s)continuing.*market_summary.*kept in a variable", 0

    def paid(self, chunk, sale):
        self.running += sale.amount

    def total(self, chunk):
        return super().total(chunk) if self.is_corrected else self.running


class DeleteBeforeTheLoop(Shape):
    """It declares no output, or the job would notice and start over."""

    error, output = "(?s)continuing.*market_payout.*outside the chunks clears it", None

    def settle(self, client):
        if not self.is_corrected:
            self.clear("2026-06")
        return super().settle(client)


class ReaderOfItsOwn(Shape):
    error = "(?s)continuing.*market_payout: 10 rows; 14 without"

    def page(self, chunk):
        return super().page(chunk) if self.is_corrected else list(itertools.islice(self.market.reader, PAGE))


class ForgottenFlag(Shape):
    error = "(?s)starting over.*market_payout.*discard does not undo"

    def page(self, chunk):
        return list(self.rows(Sale).filter(id__gt=chunk.position, settled_in=None).order_by("id")[:PAGE])

    def paid(self, chunk, sale):
        self.rows(Sale).filter(id=sale.id).update(settled_in=chunk.period)

    def discard(self, chunk):
        self.clear(chunk.period)
        if self.is_corrected:
            self.rows(Sale).filter(settled_in=chunk.period).update(settled_in=None)


class ForgottenBalance(Shape):
    error = "(?s)starting over.*market_wallet.*extra: .*balance.*discard does not undo"

    def credit(self, wallets, wallet_id, amount):
        wallets.filter(id=wallet_id).update(balance=models.F("balance") + amount, version=models.F("version") + 1)

    def paid(self, chunk, sale):
        self.credit(self.rows(Wallet), sale.wallet_id, sale.amount)

    def undo(self, chunk):
        for payout in self.rows(Payout).filter(period=chunk.period).select_related("sale"):
            self.credit(self.rows(Wallet), payout.sale.wallet_id, -payout.amount)
        self.clear(chunk.period)

    @property
    def discard(self):
        return self.undo if self.is_corrected else None


class CreditInAnotherTransaction(ForgottenBalance):
    error, needs_server, discard = "(?s)failure inside.*market_wallet.*outside the chunk's", True, ForgottenBalance.undo

    def paid(self, chunk, sale):
        wallets = self.rows(Wallet) if self.is_corrected else Wallet.objects.using(self.market.other)
        self.credit(wallets, sale.wallet_id, sale.amount)


class CreditAfterTheCommit(ForgottenBalance):
    error, discard = "(?s)crash after.*market_wallet.*hook writes it after the commit", ForgottenBalance.undo

    def paid(self, chunk, sale):
        def credit():
            self.credit(self.rows(Wallet), sale.wallet_id, sale.amount)

        credit() if self.is_corrected else django.db.transaction.on_commit(credit, using=self.market.alias)


class TransferWithARandomKey(Shape):
    error = "the compared value differs in two runs without a failure"

    def paid(self, chunk, sale):
        self.market.bank[f"{chunk.period}/{sale.amount}" if self.is_corrected else uuid.uuid4()] = sale.amount


class LogOfEachAttempt(Shape):
    error = "(?s)market_log: 2 rows; 1 without.*add it to ignore"

    @property
    def ignore(self):
        return ["market_log"] if self.is_corrected else []

    def settle(self, client):
        self.rows(Log).create(text="begun")
        return super().settle(client)


SHAPES = [TotalInAVariable, DeleteBeforeTheLoop, ReaderOfItsOwn, ForgottenFlag, ForgottenBalance]
SHAPES += [CreditInAnotherTransaction, CreditAfterTheCommit, TransferWithARandomKey, LogOfEachAttempt]


class Market:
    def __init__(self, shop, alias, other):
        self.shop, self.alias, self.other, self.sales, self.bank = shop, alias, other, SALES, {}

    def rows(self, model):
        return model.objects.using(self.alias)

    def reset(self):
        for model in reversed(MODELS):
            self.rows(model).all().delete()
        wallets = [self.rows(Wallet).create(id=number + 1) for number in range(3)]
        sales = (Sale(wallet=wallets[number % 3], amount=100 + number) for number in range(self.sales))
        self.rows(Sale).bulk_create(sales)
        self.reader = iter(list(self.rows(Sale).order_by("id")))
        self.bank.clear()


@pytest.fixture(scope="module", params=["sqlite", "postgresql", "mysql", "mariadb"])
def shop(request):
    yield from shop_with_models(request)


@pytest.fixture
def market(shop):
    with stack_of(shop, "django") as stack, stack_of(shop, "django") as other:
        yield Market(shop, stack.database, other.database)


@pytest.fixture
def kit():
    with leasehold.testing.Kit() as kit:
        kit.set_time(datetime.datetime(2026, 7, 2, tzinfo=datetime.UTC))
        yield kit


def rehearse(kit, market, shape=Shape, is_corrected=True, reset=None):
    return kit.rehearse(
        reset or market.reset,
        lambda: shape(market, is_corrected).settle(kit.client),
        ignore=shape(market, is_corrected).ignore,
        compare=lambda: market.bank,
    )


@pytest.mark.parametrize("is_corrected", [False, True])
@pytest.mark.parametrize("shape", SHAPES)
def test_shape(kit, market, shape, is_corrected):
    if shape.needs_server and market.shop.dialect == "sqlite":
        pytest.skip("SQLite has one writer")
    with contextlib.nullcontext() if is_corrected else pytest.raises(AssertionError, match=shape.error):
        assert rehearse(kit, market, shape, is_corrected).failures == (10 if shape.output is None else 20)


def test_report__names_the_columns_that_were_not_compared(kit, market):
    report = rehearse(kit, market)
    assert {"market_payout.created_at", "market_payout.reference", "market_receipt.id"} <= set(report.ignored)
    assert not [one for one in report.ignored if one.endswith(("amount", "balance", "total", "period"))]
    assert "market_wallet" in report.tables and "survived 20 failures" in str(report)


def test_delete_before_the_loop__is_harmless_with_declared_output(kit, market):
    shape = type("Declared", (DeleteBeforeTheLoop,), {"output": Shape.output})
    assert rehearse(kit, market, shape, is_corrected=False).failures == 20


def test_ids__that_the_reset_restarts_are_no_alarm(kit, market):
    def reset():
        connection = django.db.connections[market.alias]
        tables = [model._meta.db_table for model in MODELS]
        style = django.core.management.color.no_style()
        connection.ops.execute_sql_flush(connection.ops.sql_flush(style, tables, reset_sequences=True))
        market.reset()

    assert "market_receipt.payout_id" in rehearse(kit, market, reset=reset).ignored


def test_test_case__inside_one_transaction_can_rehearse(kit, market):
    case = type("Case", (django.test.TestCase,), {"databases": {market.alias}})
    with contextlib.ExitStack() as undoing:
        undoing.callback(case._rollback_atomics, case._enter_atomics())
        assert rehearse(kit, market, ForgottenBalance).failures == 20
        with pytest.raises(AssertionError, match=ForgottenBalance.error):
            rehearse(kit, market, ForgottenBalance, is_corrected=False)


def test_rehearsal_that_would_prove_nothing__is_refused(kit, market):
    market.sales = PAGE
    with pytest.raises(AssertionError, match="too few chunks"):
        rehearse(kit, market)
    kit.set_time(datetime.datetime(2026, 6, 2, tzinfo=datetime.UTC))
    with pytest.raises(AssertionError, match="finished no period"):
        rehearse(kit, market)


def test_reset_that_forgets_a_balance__is_refused(kit, market):
    def reset():
        balances = dict(market.rows(Wallet).values_list("id", "balance"))
        market.reset()
        for wallet, balance in balances.items():
            market.rows(Wallet).filter(id=wallet).update(balance=balance)

    with pytest.raises(AssertionError, match="market_wallet.balance differs in two runs"):
        rehearse(kit, market, ForgottenBalance, is_corrected=False, reset=reset)


@pytest.mark.parametrize("framework", ["sqlalchemy", "driver"])
def test_parts_and_a_second_job__are_rehearsed_in_any_stack(kit, shop, framework):
    def reset():
        shop.query("DELETE FROM payout")
        shop.query("DELETE FROM album")

    def pay(chunk):
        execute(chunk, f"INSERT INTO payout VALUES ({chunk.position * 2 + chunk.part}, {chunk.period}, {chunk.fence})")
        return chunk.position + 1 if chunk.position < 2 else leasehold.DONE

    def send(chunk):
        sent.append(execute(chunk, "SELECT count(*) FROM payout")[0][0])
        execute(chunk, f"INSERT INTO album VALUES (1, {chunk.period})")
        return leasehold.DONE

    def job():
        kit.client.settle("pay", "6", pay, parts=2, reads=[], output="payout.rate", database=stack.database)
        kit.client.settle("send", "6", send, after="pay", reads=[], output="album.price", database=stack.database)

    sent = []
    with stack_of(shop, framework) as stack:
        assert kit.rehearse(reset, job).failures == 18 and set(sent) == {6}
        with pytest.raises(AssertionError, match="(?s)step main of send/6.*an effect outside the database"):
            kit.rehearse(lambda: (reset(), sent.clear()), job, compare=lambda: sent)
