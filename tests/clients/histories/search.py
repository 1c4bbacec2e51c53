"""Lives through one month, in which each payee has another history, and checks the rules of RELIABILITY.md."""

import contextlib
import hashlib
import itertools
import time

from accounts import Account
from history_events import ANSWERS, COMMANDS, COMMIT_FAULTS, EARNINGS, ERRORS, HOLDS
from leasectl import YES
from operators import ADOPTED_STOP, COMMAND_STOPS, RUN, Operator, in_parallel

ADVICE_ROUNDS_MAX = 12
BANK_CALLS_BEFORE_A_KILL = 5


class Payee:
    def __init__(self, number, history):
        self.name, self.history = f"{history.bank}-{number}", history
        self.earning = EARNINGS["as-first"]
        self.accounts = {}


class Search:
    def __init__(self, deployment, month):
        self.deployment, self.month, self.accounts = deployment, month, deployment.bank.accounts
        self.operator = Operator(deployment, self.accounts)
        self.payees = [Payee(*numbered) for numbered in enumerate(month.histories)]
        self.round_numbers = itertools.count()
        self.left_dropped = set()
        """A new installation has no item for a transfer that was dropped before, until a redo lists it."""

    def run(self):
        """Returns each history that breaks a rule, with the first rule that it breaks. The shortest comes first."""
        for previous, step in itertools.pairwise(["work", *self.month.steps, "end"]):
            began = time.monotonic()
            if step == "events" and previous not in ("work", "kill"):
                self.operator.look()
            getattr(self, step.replace("-", "_"))()
            self.deployment.waits.until_rest()
            print(f"{step} {time.monotonic() - began:.1f} s", end=", ", flush=True)
        failures = [
            (payee.history, account.broken_rules[0], account.key)
            for payee in self.payees
            for account in payee.accounts.values()
            if account.broken_rules
        ]
        return sorted(failures, key=lambda failure: len(failure[0]))

    # ---- a payee's events ----

    def events(self):
        number = next(self.round_numbers)
        for events in itertools.zip_longest(*(payee.history.rounds[number] for payee in self.payees)):
            commands = []
            for payee, event in zip(self.payees, events, strict=True):
                if event in EARNINGS:
                    payee.earning = EARNINGS[event]
                elif event in COMMANDS:
                    commands += [(account, event) for account in payee.accounts.values()]
                elif event:
                    for account in payee.accounts.values():
                        self._happen(account, event)
            in_parallel(lambda command: self._command(*command), commands)
            self.deployment.waits.until_rest()

    def _command(self, account, event):
        if event != "record-return":
            getattr(self.operator, event.replace("-", "_"))(account)
        elif account.payments:
            self.operator.record_return(account, self._take_back(account))

    def _happen(self, account, event):
        if event in ANSWERS + ERRORS + COMMIT_FAULTS:
            account.faults.append(event)
        elif event in HOLDS:
            account.is_held = event == "held"
        elif event == "notice":
            self._repeat_notices(account)
        elif event == "false-notice":
            self._give_false_notice(account)
        elif account.standing:
            self._give_notice(self._take_back(account), event)

    def _take_back(self, account):
        if payment := account.standing:
            payment.is_returned = True
            account.stops.add("a return")
        return account.payments[-1]

    def _give_notice(self, payment, event="returns"):
        if event == "returns-unnoticed":
            return
        hashed = hashlib.sha256(payment.reference.encode()).hexdigest()[:20]
        reference = hashed if event == "returns-by-id" else payment.reference
        receipt = f"item-of-{payment.receipt}" if event == "returns-other-id" else payment.receipt
        payment.is_return_known |= self.deployment.call("notice", reference, receipt)

    def _repeat_notices(self, account):
        for payment in account.payments:
            if payment.is_returned:
                self._give_notice(payment)

    def _give_false_notice(self, account):
        """Only the payment's id can expose a false notice, so there is none until the application has booked the id."""
        payment = account.standing
        if payment and self.deployment.app.query("SELECT 1 FROM ledger WHERE receipt = %s", payment.receipt):
            self.deployment.call("notice", payment.reference, f"not-{payment.receipt}")

    # ---- the month's events ----

    def release(self):
        new_payees = [payee for payee in self.payees if self.accounts and not payee.accounts]
        self._store_earnings()
        assert self.deployment.call("compute") == "FINISHED"
        doubts = self.deployment.ctl("stuck", "--problem", "doubted", "-o", "json").json
        if not doubts:
            self._check_total([payee.accounts["EUR"] for payee in new_payees if "EUR" in payee.accounts])
        for doubt in doubts[:1]:
            self.operator.follow(doubt, "--doubts").check(YES)
        assert self.deployment.call("release") == "FINISHED"
        self._check_marks()

    def _store_earnings(self):
        rows = []
        for payee in self.payees:
            for currency in payee.earning.keys() - payee.accounts.keys():
                account = Account(payee.name, currency, payee.history.bank)
                payee.accounts[currency] = self.accounts[account.key] = account
            for currency, account in payee.accounts.items():
                account.due = payee.earning.get(currency, 0)
                account.approved.add(account.due)
            rows += [(payee.name, *earned) for earned in payee.earning.items()]
        self.deployment.app.query("DELETE FROM earning")
        if rows:
            self.deployment.app.query("INSERT INTO earning VALUES " + ", ".join(["%s"] * len(rows)), *rows)

    def start_over(self):
        rates = [] if self.deployment.is_released else ["--new-rates"]
        self.deployment.operate("start-over", RUN, "--discard", *rates, "--despite", "send").check(YES)

    def redo(self):
        self.start_over()
        self.release()

    def work(self):
        faults = {key: [*one.faults, "held"] if one.is_held else one.faults for key, one in self.accounts.items()}
        self.deployment.work(faults)
        self.operator.look()
        for key, account in self.accounts.items():
            account.faults = []
            if account.bank != "keys" and self.operator.listed.get(key, {}).get("problem") == "transfer_refused":
                account.answers.clear()
        self._check_books()

    def outage(self):
        """No commit reaches the application's database, and then the coordinator is killed."""
        self.deployment.work({key: ["outage"] for key in self.accounts})
        self.deployment.restart_coordinator()

    def kill(self):
        """The application is killed while it waits for the bank."""

        def count_call():
            if next(calls) == min(BANK_CALLS_BEFORE_A_KILL, len(self.payees)):
                self.deployment.host.kill()

        calls = itertools.count(1)
        with contextlib.ExitStack() as ending:
            ending.callback(setattr, self.deployment.bank, "before_answer", self.deployment.bank.before_answer)
            self.deployment.bank.before_answer = count_call
            self.work()

    def purge(self):
        """The kind's `keep` has passed for every transfer that has ended."""
        before = self.operator.list_transfers()
        self.deployment.waits.skip_keep()
        after = self.operator.list_transfers()
        for key, state in before.items():
            self.accounts[key].check(after.get(key) == state, "A purge changes nothing", f"{state} is {after.get(key)}")

    def backup(self):
        self.dump = self.deployment.app.dump()
        self.due_in_dump = {key: account.due for key, account in self.accounts.items()}

    def restore(self):
        """A notice that no worker has booked is only in the application's database, so the restore may lose it."""
        books = self._read_books()
        self.deployment.restore(self.dump)
        for key, account in self.accounts.items():
            account.due = self.due_in_dump.get(key, 0)
            if account.payments and (books.get(key) != account.total or self._is_open(key)):
                account.payments[-1].is_return_known = False

    def _is_open(self, key):
        return self.states.get(key) in ("waiting", "undecided", "failed", "dropped")

    def adopt(self):
        """As the command advises, a backup follows."""
        self.adopt_without_backup()
        self.backup()

    def adopt_without_backup(self):
        """The stop of a held transfer reaches the application's database only when its hold would be asked again."""
        self.deployment.waits.skip_delays()
        self.deployment.waits.until_rest()
        states = self.operator.read_states()
        self.left_dropped |= {key for key, state in states.items() if state == "dropped"}
        # As the manual warns, the retry of a dropped transfer is lost until a worker has enqueued the transfer again.
        retried = {key for key, state in states.items() if state == "waiting"}
        self.left_dropped |= retried - {name.removeprefix(f"{RUN}/") for name in self.deployment.app.keys()}
        released = {key for (key,) in self.deployment.app.query("SELECT payee FROM leasehold_due")}
        self.deployment.install_anew()
        for account in self.accounts.values():
            account.stops = {ADOPTED_STOP if stop in COMMAND_STOPS else stop for stop in account.stops}
            if states.get(account.key) == "undecided" and not account.was_requested:
                account.stops.discard(ADOPTED_STOP)  # Its attempt may have left no trace, as the manual warns.
            if account.key not in released:
                account.stops.discard(ADOPTED_STOP)  # A restore has undone its release, of which the manual warns too.

    def upgrade(self):
        self.operator.look()
        self._check_books()
        self.deployment.upgrade()

    # ---- the rules that the bank cannot check by itself ----

    def _read_books(self):
        return dict(self.deployment.app.query("SELECT account, SUM(amount) FROM ledger GROUP BY account"))

    def _check_total(self, new_accounts):
        """Without a doubt, what is booked and what new payees get must not exceed the approved total."""
        books, in_euros = self._read_books(), [one for one in self.accounts.values() if one.key.endswith("EUR")]
        leaving = sum(books.get(one.key, 0) for one in in_euros) + sum(one.due for one in new_accounts)
        approved = sum(max(one.due, 0) for one in in_euros)
        for account in new_accounts:
            account.check(leaving <= approved, "Approved", f"{leaving} leaves for an approved {approved}")

    def _check_marks(self):
        """`record` marks the payout too. A redo discards the marks, and `stuck` must say so."""
        books = self._read_books()
        if not books or "restore" in self.month.steps:
            return  # A restore can lose the note of the marks.
        is_listed = "paid_marks_lost" in self.deployment.ctl("stuck", "-o", "json").out
        for key in books:
            self.accounts[key].check(is_listed, "The books agree", "its paid mark is gone, and nothing says so")

    def _check_books(self):
        books, self.states = self._read_books(), self.operator.read_states()
        listed = self.operator.listed.keys() | self.operator.withdrawn
        for key, account in self.accounts.items():
            is_listed = key in listed or self.states.get(key) in ("waiting", "failed") or account.is_dismissed
            lacks_notice = any(one.is_returned and not one.is_return_known for one in account.payments[-1:])
            booked = books.get(key, 0)
            finding = f"{booked} is booked, the payee holds {account.total}, and it is {self.states.get(key)}"
            account.check(booked == account.total or is_listed or lacks_notice, "The books agree", finding)

    def end(self):
        """All holds and faults end, and the bank repeats its notices. At last, the operator takes each stop back."""
        for account in self.accounts.values():
            account.is_held, account.faults = False, []
            self._repeat_notices(account)
        for _ in range(ADVICE_ROUNDS_MAX):
            self.work()
            dropped = {key for key, state in self.states.items() if state == "dropped"} - self.operator.withdrawn
            unpaid = [one for one in map(self.accounts.get, dropped) if one.due and not one.total]
            in_parallel(self.operator.retry, unpaid)
            if not (self.operator.follow_advice() or unpaid or "waiting" in self.states.values()):
                break
        is_reported = self.operator.is_asked_to_book() or "upgrade" in self.month.steps
        booked, (paid, uncertain) = self.operator.book_differences(), self.operator.read_payments()
        for key, account in self.accounts.items():
            state, account.correction = self.states.get(key), booked[key]
            account.check(is_reported or not booked[key], "Advice ends", "its difference was not reported")
            finding = f"the books have paid {paid[key]}, and the payee holds {account.total}"
            account.check(paid[key] == max(account.total, 0) or key in uncertain, "The books agree", finding)
            is_left_stopped = state is None and key in self.left_dropped
            finding = f"{account.due} is due, {account.total} paid, {account.correction} booked, and it is {state}"
            has_ended = account.total + account.correction == account.due and state in ("sent", "dropped", None)
            account.check(has_ended or is_left_stopped, "Advice ends", finding)
