"""Every row of contradictions.txt, and generated years in which a correct job must raise no alarm."""

import contextlib
import datetime
import os
import random

import pytest
from payroll import JUNE, KIND, Crash

import leasehold
from leasehold._job.checks.late_changes import holding_jobs
from leasehold._reason import Reason
from rule_tables import rows

RATES = "SELECT amount FROM advance"


class Shop:
    def __init__(self, payroll):
        self.payroll, self.name, self.version, self.build = payroll, "pay", 2, 0
        self.now, self.first, self.last_call = datetime.datetime(2026, 7, 1, tzinfo=datetime.UTC), None, None
        self.options = set()
        payroll.kit._backend.basis = None  # The watched queries really run.
        self.sale()

    def live(self, events):
        for event in events.split():
            if event in ("keeps", "carries", "short", "widened", "apart"):
                self.options.add(event)
            elif event.startswith("first-"):
                self.first = event.replace("first", "2026")
            elif event in ("v1", "v3"):
                self.version = int(event[1])
            else:
                getattr(self, event)()

    def watch(self, period):
        columns = "amount, period" if "widened" in self.options else "amount"
        queries = [f"SELECT {columns} FROM statement WHERE period = '{period}'", RATES]
        return queries + [f"SELECT amount FROM payout WHERE period < '{period}'"] * ("carries" in self.options)

    def call(self):
        self.now += datetime.timedelta(minutes=30)  # This ends any pause between two comparisons.
        self.payroll.kit.set_time(self.now)
        self.payroll.positions.clear()
        look_back = 4 if "short" in self.options else None
        try:
            self.last_call = self.payroll.settle(
                eval(f"lambda chunk: [{self.build}, pay(chunk)][1]", {"__name__": __name__, "pay": self.payroll.pay}),
                leasehold.Calendar("month", first=self.first or JUNE, zone="UTC", look_back=look_back),
                self.name,
                reads=[],
                watch=self.watch,
                seal=leasehold.Seal(payee="payee", amount="amount"),
                keep="payout" if "keeps" in self.options else (),
                version=self.version,
            )
            self.last_call += " anew" * (0 in self.payroll.positions)
        except leasehold.LeaseError as refusal:
            self.last_call = refusal.finding
        if "apart" in self.options:
            holding_jobs.clear()

    def crash(self, position=2):
        def fail():
            raise Crash

        self.payroll.hooks[position] = fail
        with contextlib.suppress(Crash):
            self.call()
        self.payroll.hooks.clear()

    def pay(self):
        release = self.payroll.client.release
        try:
            return release(f"send-{self.name}", after=self.name, to="transfers", approved=bool, first=self.first).name
        except leasehold.LeaseError as refusal:
            return refusal.finding

    def month(self):
        self.now = (self.now + datetime.timedelta(days=32)).replace(day=1)

    def sale(self):
        self.payroll.query("INSERT INTO statement VALUES (%s, 5)", JUNE)

    def archive(self):
        self.payroll.query("DELETE FROM statement")

    def rate(self):
        self.payroll.query("UPDATE advance SET amount = amount + 1")

    def earn(self):
        self.payroll.query("UPDATE earning SET amount = amount + 10")

    def join(self):
        self.payroll.query("INSERT INTO earning (id, payee, amount) VALUES (4, 'late', 1)")

    def lose(self):
        self.payroll.query("DELETE FROM payout WHERE period = %s", JUNE)

    def deploy(self):
        self.build += 1

    def renamed(self):
        self.name = "payouts"

    def removed(self):
        insert = "INSERT INTO leasehold_test_job (run, part, fence, commits, state) "
        self.payroll.query(
            insert + "SELECT run, 'removed', 0, 0, 'done' FROM leasehold_test_job WHERE state = 'calendar'"
        )

    def redo(self):
        self.payroll.query(
            "INSERT INTO leasehold_test_job (run, part, fence, commits, state, last_position, basis, fences) "
            "SELECT %s, 'former', 0, 0, 'done', last_position, basis, fences FROM leasehold_test_job "
            "WHERE run = %s AND part = ''",
            self.payroll.stored(f"{KIND}/~former/pay/{JUNE}"),
            self.payroll.stored(f"{KIND}/pay/{JUNE}"),
        )
        self.rerate()

    def note(self, name, text):
        insert = "INSERT INTO leasehold_test_job (run, part, fence, commits, state, last_position) "
        self.payroll.query(insert + "VALUES (%s, 'lost', 0, 0, 'done', %s)", self.payroll.stored(name), text)

    def restored(self):
        seal = self.payroll.client.result_of(self.name, JUNE).seal
        self.note(f"{KIND}/~lost/pay/{JUNE}", f'{{"seal": "{seal}", "former": "it had another seal"}}')
        self.rerate()

    def gap(self):
        self.note("~lost", '{"since": 1780000000, "until": "2026-07-15T00:00:00Z"}')

    def rerate(self):
        self.options.discard("keeps")
        self.payroll.start_over()

    def doubts(self):
        ((period,),) = self.payroll.query("SELECT max(period) FROM payout")
        doubts = self.payroll.client.result_of(self.name, period).doubts
        return " ".join(Reason.parse(doubt).code for doubt in doubts) or "-"

    def report(self, period=JUNE):
        return Reason.parse(self.payroll.kit.report(KIND, f"pay/{period}") or "").code or "-"


@pytest.mark.parametrize("row", rows("contradictions", 5), ids=lambda row: row[0])
def test_contradiction(payroll, row):
    shop = Shop(payroll)
    shop.live(row[0])
    assert [shop.last_call, shop.doubts(), shop.report(), shop.pay()] == list(row[1:])


@pytest.mark.parametrize("row", rows("restores", 3), ids=lambda row: " | ".join(row[:2]))
def test_restored_period__names_the_payees_who_differ(payroll, row):
    shop = Shop(payroll)
    payroll.earn(row[0])
    shop.live("call pay")
    payroll.send()
    payroll.earn(row[1])
    shop.live("restored call")
    doubts = map(Reason.parse, payroll.client.result_of("pay", JUNE).doubts)
    (doubt,) = (one for one in doubts if one.code == "restore_differs")
    assert (doubt.text.partition("; ")[2] or "-") == row[2]


def test_ordinary_year__raises_no_alarm(payroll):
    shop, dice = Shop(payroll), random.Random(int(os.environ.get("LEASE_TEST_SEED", "1")))
    shop.options.add("carries")
    for month in range(12):
        for _ in range(dice.randrange(3)):
            shop.crash(dice.randrange(4))
            shop.live(" ".join(dice.sample(["rate", "deploy", "deploy"], dice.randrange(3))))
        shop.call()
        shop.live("rate deploy call")
        assert (shop.doubts(), shop.pay()) == ("-", "FINISHED")
        payroll.query("INSERT INTO earning (id, payee, amount) VALUES (%s, %s, 1)", 4 + month, f"new{month}")
        shop.month()
    assert {shop.report(period) for (period,) in payroll.query("SELECT DISTINCT period FROM payout")} == {"-"}
    assert len(payroll.send().split()) == sum(range(3, 15))
