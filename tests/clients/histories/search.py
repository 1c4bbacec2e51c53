"""Lives through one month, in which each payee has another history, and checks the rules of RELIABILITY.md."""

import contextlib
import hashlib
import itertools
import re
import time

from accounts import Account
from history_events import ANSWERS, COMMANDS, COMMIT_FAULTS, EARNINGS, ERRORS, HOLDS
from leasectl import YES
from operators import RELEASE, RUN, Operator, in_parallel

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
        self.is_dump_older_than_installation = False
        self.forgotten_dues = None
        self.is_closed = False
        self.is_released = False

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

    def seal(self):
        self._store_earnings()
        assert self.deployment.call("compute") == "FINISHED"

    def release(self):
        new_payees = [payee for payee in self.payees if self.accounts and not payee.accounts]
        self._store_earnings()
        if self.is_closed:
            self.deployment.call("compute")
            self.deployment.call("release")
            return
        assert self.deployment.call("compute") in ("FINISHED", "ALREADY_FINISHED")
        if not self._answer_doubts():
            self._check_total([payee.accounts["EUR"] for payee in new_payees if "EUR" in payee.accounts])
        if "seal" in self.month.steps and self.deployment.call("release") == "NOT_READY":
            assert self._answer_doubts("blocked")  # The release has found the doubt of a period that was sealed before.
        assert self.deployment.call("release") in ("FINISHED", "ALREADY_FINISHED")
        self.is_released = True
        self._check_marks()

    def _answer_doubts(self, problem="doubted"):
        """Returns whether there were any. If the period may be paid, the operator first reads the statement."""
        doubts = self.deployment.ctl("stuck", "--problem", problem, "-o", "json").json
        if "--paid-elsewhere" in str(doubts):
            added = [one for key, one in self.accounts.items() if not self._has_record(key)]
            in_parallel(self.operator.repeat_from_statement, added)
        for doubt in doubts[:1]:
            self.operator.follow(doubt, "--doubts").check(YES)
        return bool(doubts)

    def _has_record(self, key):
        return bool(self.deployment.app.query("SELECT 1 FROM leasehold_transfer WHERE payee = %s", key))

    def _store_earnings(self):
        self.earnings = []
        for payee in self.payees:
            for currency in payee.earning.keys() - payee.accounts.keys():
                account = Account(payee.name, currency, payee.history.bank)
                payee.accounts[currency] = self.accounts[account.key] = account
            for currency, account in payee.accounts.items():
                account.due = payee.earning.get(currency, 0)
            self.earnings += [(payee.name, *earned) for earned in payee.earning.items()]
        self._write_earnings()

    def _write_earnings(self):
        rows = self.earnings
        self.deployment.app.query("DELETE FROM earning")
        if rows:
            self.deployment.app.query("INSERT INTO earning VALUES " + ", ".join(["%s"] * len(rows)), *rows)

    def close(self):
        """All payees are paid by other means. If the month is sealed, the operator closes its release."""
        run = RELEASE if "seal" in self.month.steps else RUN
        self._store_earnings()
        self.deployment.operate("close", run, "--paid-elsewhere").check(YES)
        self.is_closed = True
        for account in self.accounts.values():
            account.pay_by_hand(account.due)

    def book(self):
        if not self.deployment.is_released:
            self.operator.book_differences()

    def start_over(self):
        self._forget_dismissals()
        rates = [] if self.deployment.is_released else ["--new-rates"]
        self.deployment.operate("start-over", RUN, "--discard", *rates, "--despite", "send").check(YES)

    def redo(self):
        self.start_over()
        self.release()

    def _plan_faults(self):
        return {key: [*one.faults, "held"] if one.is_held else one.faults for key, one in self.accounts.items()}

    def recheck(self):
        self.deployment.recheck(self._plan_faults())

    def work(self):
        self.deployment.work(self._plan_faults())
        self.operator.look()
        for key, account in self.accounts.items():
            account.faults = []
            if account.bank != "keys" and self.operator.listed.get(key, {}).get("problem") == "transfer_refused":
                account.answers.clear()
        if not self.is_closed:
            self._check_books()
            self._check_dismissals()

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

    def pause(self):
        self.deployment.operate("pause", "transfers").check(YES)
        self.deployment.bank.is_paused = True

    def resume(self):
        self.deployment.operate("resume", "transfers").check(YES)
        self.deployment.bank.is_paused = False

    def backup(self):
        self.dump = self.deployment.app.dump()
        self.due_in_dump = {key: account.due for key, account in self.accounts.items()}
        self.held_in_dump = self._read_held_records()
        self.is_dump_older_than_installation = False
        self._back_up_coordinator()

    def _read_held_records(self):
        """After an adoption, the coordinator learns of a hold only when its row is next forwarded."""
        if not self.is_released:
            return set()
        return {
            key for (key,) in self.deployment.app.query("SELECT payee FROM leasehold_transfer WHERE state = 'held'")
        }

    def _read_held(self):
        return {key for key, state in self.operator.read_states().items() if state == "held"}

    def _back_up_coordinator(self):
        if {"jump", "failover", "restore-both"} & set(self.month.steps):
            self.deployment.back_up_coordinator()

    def restore(self):
        self._restore_application()
        self._recover()

    def restore_and_forget(self):
        """The operator enters the lost earnings only once `stuck` has reported that the period differs."""
        self._restore_application()
        self._recover(forgets=True)

    def jump(self):
        self.deployment.restore_coordinator()
        self._recover()

    def failover(self):
        self.deployment.fail_over()

    def restore_both(self):
        self._restore_application()
        self.jump()

    def lose_both(self):
        self._restore_application()
        self._install_anew()
        self._forget_redo()
        for account in self.accounts.values():
            for payment in account.payments:
                payment.is_return_known = False
        self._recover(is_restored=True)
        self._back_up_coordinator()

    def adopt(self):
        self.adopt_without_backup()
        self.backup()

    def adopt_without_backup(self):
        self.deployment.waits.until_copied()
        self._install_anew()
        self._recover()
        self._back_up_coordinator()

    def adopt_without_copy(self):
        """The database is from release 0.9.0, whose forwarder has copied no decisions."""
        self.deployment.waits.skip_delays()
        self.deployment.waits.until_rest()
        self._install_anew()
        self._forget_dismissals()
        self.deployment.app.query(f"DELETE FROM {self.deployment.waits.decisions}")
        self._recover()

    def _install_anew(self):
        self.deployment.install_anew()
        self.is_dump_older_than_installation = True

    def _restore_application(self):
        """A notice that no worker has booked is only in the application's database, so the restore may lose it."""
        books = self._read_books()
        for key in self._read_held() - self.held_in_dump:
            self.accounts[key].stops.add("a hold that the restore has undone")
        self.deployment.restore(self.dump)
        for key, account in self.accounts.items():
            if account.payments and (books.get(key) != account.total or self._is_open(key)):
                account.payments[-1].is_return_known = False
        if self.is_dump_older_than_installation:
            self._forget_redo()

    def _forget_redo(self):
        """After two losses, no copy has a redo that came between them."""
        self.forgotten_dues = self.due_in_dump
        self._forget_dismissals()

    def _forget_dismissals(self):
        """From here on, a dismissed transfer may be listed again."""
        for account in self.accounts.values():
            account.dismissed_problem = None

    def _is_open(self, key):
        return self.states.get(key) in ("waiting", "undecided", "failed", "dropped")

    def _recover(self, is_restored=False, forgets=False):
        """Does what `recover` says, until it is done or waits for the workers."""
        options, said = [], ""
        for _ in range(ADVICE_ROUNDS_MAX):
            said += (answer := self.deployment.recover(*options))
            if "start the coordinators" in answer:
                self.deployment.start_coordinator()
            elif question := re.search(r"add (--backup-from \S+)\. If", answer):
                options = question[1].split() if is_restored else ["--intact"]
            elif "enter the lost writes" in answer:
                self.deployment.start_forwarder()
                if "the backup lacks" in answer and not forgets:
                    self._write_earnings()
                if "repeat each redo" in answer:
                    self._repeat_decisions()
            elif "let the job compute" in answer:
                assert self.deployment.call("compute") == "FINISHED"
            elif "answer its doubt" in answer:
                assert forgets, answer
                self._answer_other_amounts()
            elif "let its release run" in answer:
                self._answer_doubts()
                assert self.deployment.call("release") == "FINISHED"
            else:
                break
        else:
            raise AssertionError(said)
        if not self.deployment.forwarder.is_running():  # The backup has lacked nothing that was forwarded.
            self.deployment.start_forwarder()
        if self.forgotten_dues is not None and "the backup lacks" not in said:
            for key, account in self.accounts.items():
                account.due = self.forgotten_dues.get(key, 0)
        self.forgotten_dues = None

    def _repeat_decisions(self):
        """After two losses, the operator's own notes have the redo and the payments by hand."""
        self.operator.lost_by_hand = {key for key, account in self.accounts.items() if account.by_hand}
        if self.due_in_dump and self.due_in_dump != {key: account.due for key, account in self.accounts.items()}:
            self.forgotten_dues = None
            self.redo()

    def _answer_other_amounts(self):
        assert self.deployment.call("release") == "NOT_READY"
        self.work()
        self._write_earnings()
        doubts = self.deployment.ctl("stuck", "--problem", "doubted", "-o", "json").json
        (doubt,) = [one for one in doubts if one["code"] == "restore_differs"]
        self.operator.follow(doubt, "start-over").check(YES)

    def upgrade(self):
        self.operator.look()
        self._check_books()
        self._forget_dismissals()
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
        if not books or any(step.startswith(("restore", "lose")) for step in self.month.steps):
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

    def _check_dismissals(self):
        for key, problem in self.operator.listed.items():
            account = self.accounts[key]
            is_back = problem["problem"] == account.dismissed_problem and not self.deployment.is_released
            has_other_amount = account.due not in (0, account.dismissed_amount)
            finding = f"the dismissed {problem['problem']} is back"
            account.check(not is_back or has_other_amount, "Stopped stays stopped", finding)

    def end(self):
        """All holds and faults end, and the bank repeats its notices. At last, the operator takes each stop back."""
        if self.is_closed:
            assert "done: " in self.deployment.recover()
            return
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
        said = self.deployment.recover()
        if "--confirm-sent" in said:  # Somebody has dismissed a payment that a restore had left undecided.
            self.deployment.recover("--confirm-sent")
            self.work()
            said = self.deployment.recover()
        assert "done: " in said, said
        if self.operator.decide_dismissed():
            self.work()
            self.work()  # The first attempt only enqueues a transfer that has left the outbox.
        is_reported = self.operator.is_asked_to_book() or "upgrade" in self.month.steps
        booked_before = self.operator.read_entries()
        self.operator.book_differences()
        booked, (paid, uncertain) = self.operator.read_entries(), self.operator.read_payments()
        for key, account in self.accounts.items():
            state, account.correction = self.states.get(key), booked[key]
            is_new = booked[key] != booked_before[key]
            account.check(is_reported or not is_new, "Advice ends", "its difference was not reported")
            finding = f"the books have paid {paid[key]}, and the payee holds {account.total}"
            account.check(paid[key] == max(account.total, 0) or key in uncertain, "The books agree", finding)
            finding = f"{account.due} is due, {account.total} paid, {account.correction} booked, and it is {state}"
            has_ended = account.total + account.correction == account.due and state in ("sent", "dropped", None)
            account.check(has_ended, "Advice ends", finding)
