"""An operator who knows the bank's statement and what leasectl prints, and who believes each exit status."""

import collections
import re
import shlex
from concurrent.futures import ThreadPoolExecutor

from leasectl import NO, YES, all_problems

RUN, RELEASE = "settlement/pay/2026-06", "settlement/send/2026-06"
PREFIX = f"transfers/{RUN}/"
COMMAND_STOPS = {"a cancel", "a dismissal"}
NOT_SENT = "the verdict that it was not sent"


def in_parallel(act, things):
    with ThreadPoolExecutor(8) as threads:
        list(threads.map(act, things))


class Operator:
    def __init__(self, deployment, accounts):
        self.deployment, self.accounts = deployment, accounts
        self.listed, self.other_problems, self.withdrawn = {}, {}, set()
        self.lost_by_hand = set()
        """The accounts whose payment by hand no copy may have. They get no retry, and no second payment."""

    def look(self):
        """Reads `stuck`. The problems of single transfers go into `listed`, by account."""
        self.listed, self.other_problems = {}, {}
        for problem in all_problems(self.deployment.ctl):
            if problem["subject"].startswith(PREFIX):
                self.listed[problem["subject"].removeprefix(PREFIX)] = problem
            else:
                self.other_problems[problem["problem"]] = problem
        self.withdrawn = self._read_withdrawn()

    def read_states(self):
        """From the view behind `transfer ls`, which also has the transfers that an adoption has brought."""
        rows = self.deployment.place.database.query("SELECT kind || '/' || lease, state FROM lease.transfers")
        return {name.removeprefix(PREFIX): state for name, state in rows}

    def list_transfers(self):
        rows = self.deployment.ctl("transfer", "ls", RELEASE, "--limit", "10000", "-o", "json").check(YES).json
        return {row["payee"]: row["state"] for row in rows}

    def _read_withdrawn(self):
        if "outbox_withdrawn" not in self.other_problems:
            return set()
        rows = self.follow(self.other_problems["outbox_withdrawn"], "--dry-run", "-o", "json").check(YES).json
        return {row["key"].removeprefix(f"{RUN}/") for row in rows}

    def follow(self, problem, word, *more):
        """Types the last choice that has the word."""
        commands = [shlex.split(choice["command"])[1:] for choice in problem["choices"]]
        words = next(words for words in reversed(commands) if word in words)
        if self.deployment.is_released:  # The commands of 0.9.0 have a placeholder for the database.
            words = [self.deployment.app.url if word == "URL" else word for word in words]
        return self.deployment.ctl(*words, *more)

    # ---- the commands among a payee's events ----

    def retry(self, account):
        if account.key in self.lost_by_hand:
            self._record_again(account)
        elif self._command(account, "retry"):
            account.stops.clear()
            account.is_dismissed, account.dismissed_problem = False, None

    def cancel(self, account):
        if self._command(account, "cancel"):
            account.stops.add("a cancel")

    def dismiss(self, account):
        problem = self.listed.pop(account.key, None)
        rows = self.deployment.app.query("SELECT amount FROM leasehold_transfer WHERE payee = %s", account.key)
        tried = int(rows[0][0]) if rows else None
        if self._command(account, "dismiss", problem=problem):
            account.stops.add("a dismissal")
            account.is_dismissed = True
            if problem and problem["problem"] in ("transfer_refused", "transfer_returned"):
                account.dismissed_problem, account.dismissed_amount = problem["problem"], tried

    def by_hand(self, account):
        if account.key in self.lost_by_hand:
            self._record_again(account)
            return
        done = self._try_command(account, "transfer resolve", "--paid-elsewhere")
        if "--checked" in done.err and account.total:
            self._book_lost_payment(account)
            return
        if "--checked" in done.err:
            done = self._try_command(account, "transfer resolve", "--paid-elsewhere", "--checked")
        if done.code == YES:
            account.pay_by_hand(int(re.search(r"recorded (-?\d+) as paid elsewhere", done.err)[1]))

    def verdict(self, account):
        """Tells what the statement shows about an undecided transfer."""
        problem = self.listed.get(account.key)
        if not problem or problem["problem"] != "transfer_undecided":
            return
        del self.listed[account.key]
        if "--returned" in str(problem["choices"]):
            if "--amount" in self.follow(problem, "--sent" if account.standing else "--returned").err:
                self.follow(problem, "--sent", "--amount", account.standing.amount)
        elif payment := self._payment_in_question(account):
            receipt = ["--receipt", payment.receipt]
            if "--amount" in self.follow(problem, "--sent", *receipt).err:
                self.follow(problem, "--sent", *receipt, "--amount", payment.amount)
        elif (done := self.follow(problem, "--not-sent")).code == YES:
            if self.deployment.is_released:  # In 0.9.0, this verdict also sends the transfer.
                account.stops &= COMMAND_STOPS
            else:
                account.stops.add(NOT_SENT)
        elif "--amount" in done.err:
            self.follow(problem, "--sent", "--amount", account.by_hand[0])

    def record_return(self, account, payment):
        number = payment.reference.partition("/payment-")[2] or 1
        if self._command(account, "transfer resolve", "--returned", "--payment", number):
            payment.is_return_known = True

    def repeat_from_statement(self, account):
        """After two losses, records what the bank's statement and the operator's own notes show."""
        if account.by_hand or account.standing and account.bank != "lookup":
            self._record_again(account).check(YES)
        elif account.stops:
            self.deployment.operate("cancel", PREFIX + account.key).check(YES)

    # ---- the end of a month ----

    def follow_advice(self):
        """Takes one choice of each problem. Returns whether there was any."""
        listed, withdrawn = list(self.listed), self.withdrawn
        if "dead" in self.other_problems:
            dead = [key for key, state in self.read_states().items() if state == "failed"]
            in_parallel(self.retry, [self.accounts[key] for key in dead])
        in_parallel(self._take_choice, [self.accounts[key] for key in listed])
        in_parallel(self._requeue, [self.accounts[key] for key in withdrawn])
        return bool(listed or withdrawn or "dead" in self.other_problems)

    def is_asked_to_book(self):
        self.deployment.call("release")
        return any(problem["code"] == "differences" for problem in all_problems(self.deployment.ctl))

    def decide_dismissed(self):
        """Confirms the payments that a dismissal has left undecided, if `books differences` asks for that."""
        if "leasectl transfer resolve" not in self.deployment.ctl("books", "differences", RUN).check(YES).err:
            return False
        for account in map(self.accounts.get, self.read_payments()[1]):
            if account.total:
                sent = ["transfer", "resolve", PREFIX + account.key, "--sent"]
                sent += ["--receipt", account.standing.receipt] if account.standing else []
                if "--amount" in (done := self.deployment.operate(*sent)).err:
                    done = self.deployment.operate(*sent, "--amount", account.total)
                done.check(YES)
        return True

    def book_differences(self):
        """This operator has no corrections elsewhere."""
        self.deployment.operate("books", "differences", RUN, "--book", "--again").check(YES)

    def read_entries(self):
        """Returns all that is booked, by account."""
        booked = collections.Counter()
        for entry in self.deployment.ctl("books", "entries", RUN.rpartition("/")[0], "-o", "json").check(YES).json:
            booked[entry["payee"]] += int(entry["amount"])
        return booked

    def read_payments(self):
        """Adds up the payments that the books are certain of, and names the accounts of the others."""
        paid, uncertain = collections.Counter(), set()
        for row in self.deployment.ctl("books", "payments", RUN, "-o", "json").check(YES).json:
            if row["state"] == "paid":
                paid[row["payee"]] += int(row["amount"])
            elif row["state"] == "unknown":
                uncertain.add(row["payee"])
        return paid, uncertain

    def _book_lost_payment(self, account):
        if account.bank != "lookup" or not account.standing:
            self._record_again(account)
        elif "a cancel" in account.stops:
            self.retry(account)

    def _record_again(self, account):
        paid = ["--paid-elsewhere", "--checked", "--amount", account.total]
        paid += ["--receipt", account.standing.receipt] if account.standing else []
        done = self.deployment.operate("transfer", "resolve", PREFIX + account.key, *paid)
        if done.code == YES:
            self.listed.pop(account.key, None)
        return done

    def _requeue(self, account):
        """This asks for the payment by name, which the verdict alone does not."""
        self.deployment.operate("outbox", "withdraw", "transfers", f"{RUN}/{account.key}", "--requeue").check(YES)
        account.stops -= {*COMMAND_STOPS, NOT_SENT}

    def _take_choice(self, account):
        problem = self.listed[account.key]
        if problem["problem"] == "transfer_undecided":
            self.verdict(account)
        elif "leasectl retry" in str(problem["choices"]) and problem["code"] != "currency_moved":
            self.retry(account)
        else:
            self.by_hand(account)

    def _command(self, account, command, *options, problem=None):
        return self._try_command(account, command, *options, problem=problem).code == YES

    def _try_command(self, account, command, *options, problem=None):
        """Types the command as `stuck` has printed it, if it has."""
        problem, word = problem or self.listed.get(account.key), options[-1] if options else command
        if problem and any(word in choice["command"].split() for choice in problem["choices"]):
            done = self.follow(problem, word)
        else:
            done = self.deployment.operate(*command.split(), PREFIX + account.key, *options)
        assert done.code in (YES, NO), done
        if done.code == YES:
            self.listed.pop(account.key, None)
        return done

    def _payment_in_question(self, account):
        """The latest payment, unless the application's books show that its return has been dealt with."""
        if account.standing or not account.payments:
            return account.standing
        reversals = self.deployment.app.query("SELECT 1 FROM ledger WHERE account = %s AND amount < 0", account.key)
        number = int(account.payments[-1].reference.partition("/payment-")[2] or 1)
        return account.payments[-1] if len(reversals) < number else None
