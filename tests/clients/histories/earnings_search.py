"""Pays several months in a row, in which each seller has another history. RELIABILITY.md has the rules.

A step is a method of EarningsSearch. In `sales:1`, the number says how many months before the latest one it concerns.
The approver approves whatever has finished. The operator knows only `leasectl stuck` and the manual.
"""

import datetime
from collections import Counter
from decimal import Decimal

from example_shop import last_month
from leasectl import NO, YES, all_problems
from operators import Operator, in_parallel
from own_corrections import month_before
from paymaster import JOB, Line, Paymaster
from sellers import Catalog

ADVICE_ROUNDS_MAX = 10
COMPARED_MONTHS = 3
UNPAID = ("transfer_refused", "transfer_returned")
BEFORE_A_RESTORE = ("pay", "stop:0 hand:0", "hand:0 stop:0 pay", "approve timer", "upload")


def random_steps(random, months):
    """Each month has four events of its amounts, and three of its payments."""
    steps = []
    for number in range(months):
        of_amounts = ["approve", "pay", "pay", "timer", "advice", "correct", "interrupted", "deploy"]
        of_payments = ["switch", "switch", "approve timer", "upload", "clear"]
        of_payments += [f"backup {lost} restore" for lost in random.sample(BEFORE_A_RESTORE, 2)]
        for age in range(min(number + 1, COMPARED_MONTHS)):
            of_amounts += [f"sales:{age}", f"sales:{age} timer", f"rates redo:{age}"]
            of_payments += [f"stop:{age}", f"hand:{age}"]
        events = random.choices(of_amounts, k=4) + random.choices(of_payments, k=3)
        random.shuffle(events)
        beginning = "backup month pay restore" if number and random.random() < 0.25 else "month"
        steps += " ".join([beginning, *events]).split()
    return steps


class EarningsSearch:
    """Its job keeps the corrections and balances in the application's tables, by the recipe of release 0.9.0."""

    def __init__(self, shop, steps, random, seller_count):
        self.shop, self.steps, self.random = shop, steps, random
        self.follow, self.paymaster = Operator(shop, {}).follow, Paymaster(shop)
        self.catalog = self._make_catalog(seller_count)
        self.payees = self.catalog.payees
        self.coming = [last_month()]
        for _ in range(steps.count("month")):
            self.coming.insert(0, month_before(self.coming[0]))
        self.months, self.uncomputed = [], set()
        self.approved = {}
        """The amounts of each month's latest approval."""
        self.outdated = set()
        """The months whose sales have changed since they were computed, and since the operator's last answer."""
        self.released = set()
        self.is_operator_warned = False
        """Whether the operator has let a redo pay, although `stuck` said that money may leave twice."""
        self.payment_count = 0
        self.failures = []

    def run(self):
        """Returns a line for each broken rule."""
        self.shop.open_shop(self.coming[0])
        self._store_sellers()
        for step in [*self.steps, "end"]:
            print(step, end=" ", flush=True)
            self.step = step
            name, _, age = step.partition(":")
            arguments = [self.months[-1 - int(age)]] if age else []
            getattr(self, name)(*arguments)
            self._check_export()
        return self.failures

    # ---- the application ----

    def month(self):
        month = self.coming.pop(0)
        self.months.append(month)
        self.uncomputed.add(month)
        self.catalog.trade(month)
        self._store_sales(month)
        self._store_bonuses(month)
        in_next_month = datetime.datetime.fromisoformat(f"{month}-28T00:00Z") + datetime.timedelta(days=4)
        self.shop.now = in_next_month.replace(day=1)
        self.timer()

    def sales(self, month):
        self.catalog.change_sales(month)
        self._store_sales(month)
        self.outdated.add(month)

    def rates(self):
        self.catalog.change_rates()
        self._store_rates()

    def deploy(self):
        self.shop.deploy()

    def switch(self):
        self.shop.switch_sender()

    def timer(self):
        assert self.shop.fire_timer() is None
        self._note_computed()
        self._check_payments()
        self._check_export()
        for month in self.outdated - self.released:
            warnings = self.shop.call("read_list", month)["warnings"]
            self._check(warnings, "The approver knows", f"{month} has changed, and its list has no warning")

    def _note_computed(self):
        for month in sorted(self.uncomputed):
            self.catalog.note_computed(month)
        self.outdated -= self.uncomputed
        self.uncomputed.clear()

    def approve(self):
        for month in self.months:
            sealed = self.shop.call("read_list", month)
            self.shop.call("approve", month, sealed["seal"])
            self.approved[month] = {payee: Decimal(amount) for payee, amount in sealed["amounts"].items()}

    def pay(self):
        self.approve()
        self.timer()
        self.upload()

    def backup(self):
        self.dump, self.months_in_dump = self.shop.app.dump(), len(self.months)

    def restore(self):
        """It does what `leasectl recover` prints. Since the backup, no sale was changed and nothing was redone."""
        self.shop.restore(self.dump)
        self.shop.recover()
        self.shop.start_forwarder()
        lost_months = self.months[self.months_in_dump :]
        self._repeat_corrections(lost_months)
        for month in lost_months:
            self._store_sales(month)
        self.shop.recover()
        self.uncomputed.update(lost_months)
        assert self.shop.call_jobs() is None
        self._note_computed()
        self.approve()
        assert self.shop.fire_timer() is None
        self.paymaster.reconcile(self.months)
        self.timer()
        for _ in range(ADVICE_ROUNDS_MAX):
            said = self.shop.recover()
            if "If it waits, 'leasectl stuck' says why" not in said:
                break
            self.correct()
            self.pay()
        assert "done: " in said, said

    # ---- the paymaster ----

    def stop(self, month):
        """Some payees are suspected of fraud."""
        self._command_some(month, lambda payee, _: self.paymaster.stop(month, payee.key), "is stopped")

    def hand(self, month):
        """Some payees get a cheque for what the month owes them, or for half of that, or for more."""

        def pay(payee, owed):
            factor = (1, Decimal("0.5"), Decimal("1.25"))[payee.seller % 3]
            amount = payee.currency.round(owed * factor)
            done = self.paymaster.pay_by_hand(month, payee.key, amount)
            if done.code == YES:
                payee.excesses[month] = max(amount - owed, 0)
            return done

        self._command_some(month, pay, "gets a cheque")

    def clear(self):
        """Half of the suspicions were wrong."""
        for month, payee in sorted(self.paymaster.stops)[::2]:
            done = self.paymaster.clear(month, payee)
            self.payees[payee].history.append(f"{month} is retried with status {done.code}")
            self._check(done.code == YES, "Accepted", done.err, self.payees[payee])
        self._await_transfers()

    def upload(self):
        if self.shop.has_made_files:
            for month in self.months:
                self.paymaster.upload(month)
            self._await_transfers()

    def _command_some(self, month, command, event):
        def run(key):
            payee = self.payees[key]
            done = command(payee, Decimal(amounts[key]))
            if done.code == YES:
                payee.history.append(f"{month} {event}")
                self._check(month not in payee.payments, "Once", f"a paid transfer of {month} {event}", payee)
            elif month not in self.released and month not in payee.payments and (month, key) not in stops:
                self._check(False, "Accepted", done.err, payee)

        amounts, stops = self.shop.call("read_list", month)["amounts"], set(self.paymaster.stops)
        in_parallel(run, self.random.sample(sorted(amounts), (len(amounts) + 4) // 5))
        self._await_transfers()

    def _await_transfers(self):
        self.shop.await_transfers()
        self._check_payments()

    # ---- the operator ----

    def redo(self, month):
        self._start_over(month, "--new-rates")
        self.timer()

    def _start_over(self, month, *options):
        self.shop.operate("start-over", JOB + month, "--discard", *options, "--despite", "send-royalties").check(YES)
        self.uncomputed.add(month)

    def advice(self):
        """Takes the first choice of each problem."""
        self._answer(self._read_problems(), may_redo=True)

    def correct(self):
        """Books corrections even where `stuck` prefers a redo."""
        self._answer(self._read_problems(), may_redo=False)

    def interrupted(self):
        """Sales change again between the operator's query and the dismissal."""
        month = self.months[-1]
        self.sales(month)
        self.timer()
        changes = [one for one in self._read_problems() if (one["subject"], one["code"]) == (JOB + month, "late_rows")]
        self._book_corrections(month)
        self.sales(month)
        self.timer()
        for change in changes:
            self._check(self.follow(change, "dismiss").code == NO, "Seen", f"an unseen change of {month} is dismissed")

    def _read_problems(self):
        return [problem for problem in all_problems(self.shop.ctl) if not self._is_expected(problem)]

    def _is_expected(self, problem):
        """The coordinator has the real time, so it calls the months owed that the search has not reached."""
        if problem["problem"] in UNPAID:
            _, payee, *_ = Line.of(problem["subject"], 0, False)
            return self.payees[payee].is_account_closed
        return problem["problem"] == "owed" or (problem["problem"] == "outbox_withdrawn" and self.paymaster.stops)

    def _answer(self, problems, may_redo):
        by_month = {month: [one for one in problems if JOB + month in one["subject"]] for month in self.months}
        assert sum(map(len, by_month.values())) == len(problems), problems
        for month, own in by_month.items():
            redos = [one for one in own if self._is_redo_advised(one, may_redo)]
            if redos:
                self.follow(redos[0], "start-over").check(YES)
                self.uncomputed.add(month)
                break  # A redo can change the following months, so the operator reads `stuck` again.
            in_parallel(self._retry, [one for one in own if one["problem"] in UNPAID])
            if of_month := [one for one in own if one["problem"] not in UNPAID]:
                self._book_and_dismiss(month, of_month)
        self.timer()

    def _is_redo_advised(self, problem, may_redo):
        is_wanted = problem["code"] == "pays_debtor" or (problem["code"] == "late_rows" and may_redo)
        return is_wanted and "start-over" in problem["choices"][0]["command"]

    def _retry(self, problem):
        """No redo of this search moves money between currencies, so such a transfer goes into the next month."""
        self.follow(problem, "--amount" if problem["code"] == "currency_moved" else "retry").check(YES)

    def _book_and_dismiss(self, month, problems):
        self._book_corrections(month)
        in_parallel(lambda problem: self.follow(problem, "dismiss").check(YES), problems)
        codes = {problem["code"] for problem in problems}
        if "late_rows" in codes:
            self.outdated.discard(month)
        if codes & {"redo_pays_carried", "redo_pays_corrected", "redo_in_doubt"}:
            self.is_operator_warned = True

    # ---- the rules ----

    def end(self):
        """The operator does all that is asked, and one more month pays the corrections."""
        for _ in range(ADVICE_ROUNDS_MAX):
            self.pay()
            self.timer()
            if not self._read_problems():
                break
            self.advice()
        self.month()
        self.pay()
        problems = self._read_problems()
        self._check(not problems, "Advice ends", [problem["detail"] for problem in problems[:3]])
        carried = self._read_carried()
        for key, payee in self.payees.items():
            parts = payee.paid, carried.get(key, 0), self._sum_unpaid(payee)
            finding = f"earned {payee.earned}, but paid, carried and unpaid are {', '.join(map(str, parts))}"
            self._check(sum(parts) == payee.earned, "Conserved", finding, payee)
            kept = payee.earned - payee.bonuses[self.months[-1]] - payee.paid - self._sum_unpaid(payee)
            self._check(kept < payee.currency.minimum, "Minimum", f"{kept} is kept back", payee)

    def _sum_unpaid(self, payee):
        """Only a stop or a closed account may keep an approved amount back."""
        months = [one for one in self.months if payee.is_account_closed or (one, payee.key) in self.paymaster.stops]
        return sum(self.approved[month].get(payee.key, 0) for month in months if month not in payee.payments)

    def _check_payments(self):
        lines = self.paymaster.read_statement()[self.payment_count :]
        self.payment_count += len(lines)
        for month, key, amount, is_by_hand in lines:
            payee = self.payees[key]
            payee.history.append(f"{month} pays {amount}")
            self._check(month not in payee.payments, "Once", f"{month} has paid twice", payee)
            payee.payments[month] = payee.payments.get(month, 0) + amount
            if not is_by_hand:
                self._check_transfer(month, payee, amount)
                self._note_released(month)

    def _check_transfer(self, month, payee, amount):
        finding = f"{month} has paid {amount}"
        self._check(amount == self.approved.get(month, {}).get(payee.key), "Approved", finding, payee)
        self._check(amount >= payee.currency.minimum, "Minimum", finding, payee)
        self._check((month, payee.key) not in self.paymaster.stops, "Stopped stays stopped", finding, payee)
        # A month is released before the later ones, so it cannot know whether their cheques will be too high.
        advanced = sum(excess for later, excess in payee.excesses.items() if later > month)
        is_covered = payee.paid - advanced <= payee.most_earned.total()
        self._check(is_covered or self.is_operator_warned, "Once", "earnings were paid again, unasked", payee)

    def _note_released(self, month):
        self._check(month not in self.outdated - self.released, "Up to date", f"{month} was paid from old sales")
        self.released.add(month)

    def _check_export(self):
        books = self.paymaster.read_books()
        ours, theirs = Counter(books["paid"]), Counter(self.paymaster.read_statement())
        odd_lines = {"only in the books": ours - theirs, "only at the bank": theirs - ours, "unknown": books["unknown"]}
        for where, lines in odd_lines.items():
            for line in lines:
                finding = f"after {self.step}, {line.amount} of {line.month} is {where}"
                self._check(False, "The books equal the bank", finding, self.payees[line.payee])
        for month in {line.month for line in books["unexported"]}:
            self._note_released(month)

    def _check(self, holds, rule, finding, payee=None):
        if not holds:
            history = f" (payee {payee.key}: {'; '.join(payee.history)})" if payee else ""
            self.failures.append(f"{rule}: {finding}{history}")

    # ---- the application's tables ----

    def _make_catalog(self, seller_count):
        return Catalog.of_shop(self.random, seller_count, Decimal("1" if self.shop.framework == "django" else "0.01"))

    def _store_sellers(self):
        accounts = {one.seller: "closed" if one.is_account_closed else "open" for one in self.payees.values()}
        rows = [(seller, "Seller", f"{state}-{seller}", 0, "") for seller, state in accounts.items()]
        self._insert("seller (id, name, account, rate, picture)", rows)
        self._store_rates()

    def _store_rates(self):
        for track in self.catalog.tracks:
            self.shop.app.query("UPDATE seller SET rate = %s WHERE id = %s", track.rates[track.number], track.number)

    def _store_sales(self, month):
        day = f"{month}-15"
        self.shop.app.query("DELETE FROM sale WHERE booked_at = %s", day)
        rows = [(track.number, amount, day) for track in self.catalog.tracks for _, amount in track.sales_of(month)]
        self._insert("sale (seller_id, amount, booked_at)", rows)

    def _store_bonuses(self, month):
        bonuses = [(one.seller, one.bonuses[month], "bonus", f"{month}-15") for one in self.payees.values()]
        self._insert("correction (seller_id, amount, reason, booked_at)", [row for row in bonuses if row[1]])

    def _repeat_corrections(self, lost_months):
        for month in lost_months:
            self._store_bonuses(month)

    def _book_corrections(self, month):
        self.shop.book_differences(month)

    def _read_carried(self):
        rows = self.shop.app.query("SELECT seller_id, carried FROM payout WHERE period = %s", self.months[-1])
        return {str(seller): carried for seller, carried in rows}

    def _insert(self, table, rows):
        if rows:
            self.shop.app.query(f"INSERT INTO {table} VALUES {', '.join(['%s'] * len(rows))}", *rows)
