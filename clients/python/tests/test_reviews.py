"""What the approval page shows, apart from Django: every row of pages.txt and approvals.txt."""

import contextlib
import io
from decimal import Decimal

import pytest
from payroll import JUNE, KIND

import leasehold
from leasehold._job.sealing.minor_units import format_amount
from leasehold._money import spreadsheet
from leasehold._money.review import Review
from leasehold._money.sealed_periods import SealedPeriods
from rule_tables import rows

MAY = "2026-05"


class Page:
    """The events of pages.txt. The application's approvals are in a list."""

    def __init__(self, payroll):
        self.payroll, self.approvals, self.sealed = payroll, [], []
        self.needed, self.currency, self.payee, self.names = 1, None, "", lambda _: {}
        payroll.set_day("2026-07-02")

    def live(self, events):
        for event in events.split(", "):
            verb, _, rest = event.partition(" ")
            if verb != "-":
                getattr(self, verb)(*filter(None, [rest]))
        return self

    def periods(self):
        return SealedPeriods(self.payroll.connect, f"{KIND}/pay", self.approvers_of, self.needed)

    def open(self, user="reader", period=JUNE):
        return Review(self.periods(), period, user=user, currency="KRW", find_names=self.names, payee=self.payee)

    def approvers_of(self, seal):
        return sorted(name for its_seal, name in self.approvals if its_seal == seal)

    def may(self, rest):
        if rest.startswith("by "):
            self.by(rest[3:], MAY)
        else:
            self.june(rest, MAY)

    def june(self, earnings, period=JUNE):
        if period in self.sealed:
            self.undo()
        self.sealed.append(period)
        self.payroll.earn(earnings)
        accounts = "SELECT payee, amount AS account FROM advance"
        seal = leasehold.Seal(payee="payee", amount="amount", currency=self.currency, account=accounts)
        assert self.payroll.settle(period=period, seal=seal) == "FINISHED"

    def by(self, name, period=JUNE):
        assert self.approve(name, period, self.open(name, period).describe().accounts)

    def approve(self, name, period, accounts):
        review = self.open(name, period)

        def record(driver, approvers):
            leasehold.Books("pay").record_approval(driver, period, review.seal, approvers)

        return review.approve(accounts, lambda: self.approvals.append((review.seal, name)), record)

    def withdraw(self):
        assert self.open().withdraw(self.approvals.clear)

    def release(self, after_answer=lambda: None):
        def is_approved(result):
            answer = bool(self.approvers_of(result.seal))
            after_answer()
            return answer

        calendar = leasehold.Calendar("month", first=self.sealed[0], zone="UTC")
        return self.payroll.client.release("send", calendar, after="pay", to="transfers", approved=is_approved)

    def race(self):
        steps = [self.withdraw, lambda: None]  # The release asks before it takes its lease, and once more afterwards.
        with pytest.raises(leasehold.NotCommitted, match="has released nothing"):
            self.release(lambda: steps.pop()())

    def late(self, _):
        review = self.open()
        self.release()
        assert not review.withdraw(self.approvals.clear)

    def send(self):
        def pay(transfer):
            if transfer.payee == "refused":
                raise leasehold.TransferRefused("account closed")
            if transfer.payee == "lost":
                raise TimeoutError

        self.payroll.send(pay, hold=lambda _, transfer: "unverified" if transfer.payee == "held" else None)

    def edit(self, month=""):
        self.payroll.query("UPDATE payout SET amount = 60 WHERE payee = 'ann' AND period = %s", MAY if month else JUNE)

    def account(self, unseen=""):
        seen = self.open().describe().accounts
        self.payroll.query("UPDATE advance SET amount = 9 WHERE payee = 'ann'")
        assert not (unseen and self.approve("al", JUNE, seen))

    def correct(self):
        with contextlib.closing(self.payroll.connect()) as connection:
            leasehold.Books("pay").correct(connection, "ann", 5, key="a", reason="late sale", author="al")
            connection.commit()

    def close(self):
        insert = "INSERT INTO leasehold_test_job (run, part, fence, commits, state) VALUES (%s, '', 0, 0, 'closed')"
        self.payroll.query(insert, self.payroll.stored(f"{KIND}/send/{JUNE}"))

    def restore(self):
        self.approvals.clear()
        for table, runs in [("job", "~%"), ("job", "send%"), ("due", "pay%")]:
            delete = f"DELETE FROM leasehold_test_{table} WHERE run LIKE %s"
            self.payroll.query(delete, self.payroll.stored(f"{KIND}/{runs}"))

    def undo(self):
        self.payroll.start_over()

    def find(self, payee):
        self.payee = payee

    def two(self):
        self.needed = 2

    def currencies(self):
        self.currency = "currency"

    def download(self):
        file = io.BytesIO()
        return self.open().write_csv(file) and file.getvalue().decode()


def text_of(table):
    """The reason of a lost answer is the name of an exception, which differs between the clients."""
    lines = (" ".join(cell.text for cell in row if cell.text and "Timeout" not in cell.text) for row in table.rows)
    return f"{table.name}: {', '.join(lines)}".replace(" KRW", "")


@pytest.mark.parametrize(("events", "page", "tables"), rows("pages", 3))
def test_page__follows_the_rules(payroll, events, page, tables):
    view = Page(payroll).live(events).open().describe()
    actions = [f"[{action.name}]" for action in view.actions]
    assert " ".join([view.state.name, *(note.name for note in view.notes), *actions]) == page
    compared = [one for one in view.tables if one.name not in ("totals", "largest") or f"{one.name}:" in tables]
    assert ("; ".join(map(text_of, compared)) or "-") == tables


@pytest.mark.parametrize(("amount", "currency", "text"), rows("approvals", 3))
def test_amount__follows_the_rules(amount, currency, text):
    assert format_amount(Decimal(amount), currency.strip("-")) == text


@pytest.mark.parametrize(("name", "cell"), rows("approvals", 2))
def test_name__follows_the_rules(name, cell):
    assert spreadsheet.as_name(name.replace("¶", "\n")) == cell


def test_page__opens_with_the_oldest_period_to_approve_and_the_release_reports_a_skipped_one(payroll):
    page, reports = Page(payroll).live("may ann 70, june ann 70"), payroll.listen("report")
    page.release()
    assert reports[-1]["reason"].endswith("[awaiting_approval]")
    page.live("by al, release")
    assert page.periods().choose() == MAY and reports[-1]["reason"].endswith("[approval_skipped]")
    assert page.live("may by al").periods().choose() == JUNE


def test_download__has_each_state_and_is_refused_after_an_edit(payroll):
    page = Page(payroll).live("june ann 70; bo -5; refused 9, by al, edit")
    assert page.download() is False
    payroll.query("UPDATE payout SET amount = 70 WHERE payee = 'ann'")
    assert page.live("release, send, edit").download().splitlines() == [
        "\ufeffreference,payee,name,amount,currency,state,paid,reason",
        "settlement/pay/2026-06/ann,ann,,70,KRW,Paid,70,",
        "settlement/pay/2026-06/refused,refused,,9,KRW,Refused,,account closed",
    ]


def test_names__are_read_in_batches_and_only_for_the_rows_shown(payroll):
    def find_names(payees):
        batches.append(len(payees))
        return {int(payee): f"Seller {payee}" for payee in payees}

    def pay(chunk):
        chunk.connection.executemany("INSERT INTO payout (period, payee, amount) VALUES (?, ?, 1.5)", payouts)
        return leasehold.DONE

    page, batches, payouts = Page(payroll), [], [(JUNE, number) for number in range(1001, 2002)]
    payroll.settle(pay, seal=leasehold.Seal(payee="payee", amount="amount"))
    page.names = find_names
    assert page.open().describe().tables[1].title.endswith("smallest unit (10 of 1,001)")
    assert page.download().endswith("/2001,2001,Seller 2001,1.5,KRW,Not released yet,,\r\n")
    assert batches == [10, 10, 500, 500, 1]


def test_names_that_fail__leave_the_amounts_readable(payroll, caplog):
    page = Page(payroll).live("june ann 5")
    page.names = lambda _: 1 / 0
    assert ",ann,Name unavailable: see the application's log,5,KRW," in page.download()
    assert "ZeroDivisionError" in caplog.text


def test_payments__are_shown_after_a_column_was_renamed(payroll):
    page = Page(payroll).live("june ann 70, by al, release, send")
    payroll.query("ALTER TABLE payout RENAME COLUMN amount TO due")
    view = page.open().describe()
    assert (view.state.name, view.notes[-1].name, view.total) == ("paid", "uncompared", "70 KRW")
