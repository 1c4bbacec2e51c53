"""Every row of changes.txt, and what else a sealed job knows about its finished periods."""

import datetime
import itertools
import json

import pytest
from payroll import JUNE, KIND

import leasehold
from leasehold._reason import Reason
from rule_tables import rows

SALES = "SELECT amount FROM statement WHERE period = '{period}'"
QUERIES = {
    "original": [SALES],
    "reworded": [f"{SALES} AND amount <> 0"],
    "widened": [SALES.replace("amount", "amount, period")],
    "doubled": [SALES.replace("amount", "2 * amount")],
    "starred": [SALES.replace("amount", "*")],
    "joined": ["SELECT s.*, a.* FROM statement s, advance a WHERE a.payee = 'ann' AND s.period = '{period}'"],
    "second": [SALES, "SELECT amount FROM advance WHERE payee <> '{period}'"],
    "unstable": [SALES + " AND amount > -{number}"],
}


class MonthlyJob:
    def __init__(self, payroll, holds=False, queries=QUERIES["original"]):
        self.payroll, self.queries, self.version = payroll, queries, 2
        self.seal = leasehold.Seal(payee="payee", amount="amount", **({} if holds else {"hold_on_change": False}))
        self.day, self.numbers = datetime.date(2026, 7, 1), itertools.count()
        self.calendar = leasehold.Calendar("month", first=JUNE, zone="UTC")
        payroll.kit._backend.basis = None  # The watched queries really run.
        self.live("sale call")

    def live(self, events):
        for event in events.split():
            if event in QUERIES:
                self.queries = QUERIES[event]
            elif event.startswith("v"):
                self.version = int(event[1:])
            else:
                getattr(self, event)()

    def call(self):
        self.day += datetime.timedelta(days=1)  # This ends any pause between two comparisons.
        self.payroll.set_day(self.day)
        self.payroll.settle(period=self.calendar, reads=[], watch=self.watch, seal=self.seal, version=self.version)

    def watch(self, period):
        return [query.format(period=period, number=next(self.numbers)) for query in self.queries]

    def month(self):
        self.day += datetime.timedelta(days=31)

    def rezoned(self):
        self.calendar = leasehold.Calendar("month", first="2026-07", zone="Asia/Seoul")

    def unapproved(self):
        assert self.payroll.release(lambda _: False) == "NOT_READY"

    def sale(self):
        self.payroll.query("INSERT INTO statement (period, amount) VALUES (%s, 5)", JUNE)

    def edit(self):
        self.payroll.query("UPDATE statement SET amount = 6")

    def added(self):
        self.payroll.query("ALTER TABLE statement ADD COLUMN channel varchar(9) DEFAULT 'web'")

    def dropped(self):
        self.payroll.query("ALTER TABLE statement DROP COLUMN channel")

    def dismiss(self):
        self.payroll.kit.dismiss_changes(KIND, f"pay/{JUNE}")

    def redo(self):
        self.payroll.start_over()

    def corrected(self):
        self.redo()
        insert = "INSERT INTO leasehold_test_job (run, part, fence, commits, state) VALUES (%s, '', 0, 0, 'finished')"
        self.payroll.query(insert, self.payroll.stored(f"{KIND}/~corrected/pay/{JUNE}"))

    def forget(self, member="late"):
        _, plan = self.payroll.record()
        del plan[member]
        self.payroll.edit_record("last_position = %s", json.dumps(plan))

    def unlisted(self):
        self.forget("columns")


def reported(payroll, run=f"pay/{JUNE}"):
    return Reason.parse(payroll.kit.report(KIND, run) or "").code or "-"


@pytest.mark.parametrize("row", rows("changes", 5), ids=lambda row: " | ".join(row[:2]))
def test_change(payroll, row):
    seal, events, *expected = row
    MonthlyJob(payroll, holds=seal == "holds").live(events)
    sealed = payroll.client.sealed_list("pay", JUNE)
    notes = [note for note in sealed.doubts + sealed.warnings if "uncompared_commits" not in note]
    codes = [Reason.parse(note).code + " answered" * ("test has answered" in note) for note in notes]
    assert [reported(payroll), " ".join(codes) or "-", payroll.release()] == expected


def test_redo_of_an_old_period__is_in_doubt_and_reports_the_period_that_has_read_it(payroll):
    job = MonthlyJob(payroll, queries=["SELECT amount FROM payout WHERE period < '{period}'"])
    job.live("month month month month call")
    payroll.earn("ann 9")
    job.live("redo call")
    (doubt,) = payroll.client.result_of("pay", JUNE).doubts
    assert (Reason.parse(doubt).code, reported(payroll, "pay/2026-07")) == ("redo_pays_carried", "late_rows")


def test_overlap_with_the_period_before__is_shown_to_the_approver(payroll):
    MonthlyJob(payroll).live("rezoned month call")
    assert "it overlaps 9 hours" in payroll.client.sealed_list("pay", "2026-07").warnings[0]


def test_edited_payout__is_reported_while_it_awaits_its_approval(payroll):
    payroll.seal("ann 70")
    for amount, code in ((60, "payouts_edited"), (70, "awaiting_approval")):
        payroll.query("UPDATE payout SET amount = %s", amount)
        assert (payroll.release(lambda _: False), reported(payroll, f"send/{JUNE}")) == ("NOT_READY", code)


def test_release_without_approved__is_refused_with_the_line_to_add(payroll):
    payroll.seal("ann 70")
    with pytest.raises(TypeError, match="add approved=lambda _: True"):
        payroll.client.release("send", JUNE, after="pay", to="transfers")
    assert payroll.send() == ""
