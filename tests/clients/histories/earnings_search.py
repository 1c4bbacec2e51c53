"""Pays several months in a row, in which each seller has another history. RELIABILITY.md has the rules.

A step is a method of EarningsSearch. In `sales:1`, the number says how many months before the latest one it concerns.
The approver approves whatever has finished. The operator knows only `leasectl stuck` and corrections.md.
"""

import datetime
from decimal import Decimal

from example_shop import last_month
from leasectl import NO, YES, all_problems
from operators import Operator, in_parallel
from own_corrections import month_before
from sellers import Seller

ADVICE_ROUNDS_MAX = 10
JOB = "settlement/royalties/"
COMPARED_MONTHS = 3


def random_steps(random, months):
    steps = []
    for number in range(months):
        ages = range(min(number + 1, COMPARED_MONTHS))
        choices = ["approve", "pay", "pay", "timer", "advice", "correct", "interrupted", "deploy", "backup pay restore"]
        for age in ages:
            choices += [f"sales:{age}", f"sales:{age} timer", f"rates redo:{age}"]
        steps += ["month", *" ".join(random.choices(choices, k=5)).split()]
    return steps


class EarningsSearch:
    def __init__(self, shop, steps, random, seller_count):
        self.shop, self.steps = shop, steps
        self.follow = Operator(shop, {}).follow
        unit = Decimal("1" if shop.framework == "django" else "0.01")
        self.sellers = {number: Seller(number, random, unit) for number in range(1, seller_count + 1)}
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
        rows = [(number, "Seller", self._account_of(one), one.rate, "") for number, one in self.sellers.items()]
        self._insert("seller (id, name, account, rate, picture)", rows)
        for step in [*self.steps, "end"]:
            print(step, end=" ", flush=True)
            name, _, age = step.partition(":")
            arguments = [self.months[-1 - int(age)]] if age else []
            getattr(self, name)(*arguments)
        return self.failures

    # ---- the application ----

    def month(self):
        month = self.coming.pop(0)
        self.months.append(month)
        self.uncomputed.add(month)
        for seller in self.sellers.values():
            seller.trade(month)
        self._store_sales(month)
        self._store_bonuses(month)
        in_next_month = datetime.datetime.fromisoformat(f"{month}-28T00:00Z") + datetime.timedelta(days=4)
        self.shop.now = in_next_month.replace(day=1)
        self.timer()

    def sales(self, month):
        for seller in self.sellers.values():
            seller.change_sales(month)
        self._store_sales(month)
        self.outdated.add(month)

    def rates(self):
        for number, seller in self.sellers.items():
            seller.change_rate()
            self.shop.app.query("UPDATE seller SET rate = %s WHERE id = %s", seller.rate, number)

    def deploy(self):
        self.shop.deploy()

    def timer(self):
        assert self.shop.fire_timer() is None
        for month in sorted(self.uncomputed):
            for seller in self.sellers.values():
                seller.note_computed(month)
        self.outdated -= self.uncomputed
        self.uncomputed.clear()
        self._check_payments()
        for month in self.outdated - self.released:
            warnings = self.shop.call("read_list", month)["warnings"]
            self._check(warnings, "The approver knows", f"{month} has changed, and its list has no warning")

    def approve(self):
        for month in self.months:
            sealed = self.shop.call("read_list", month)
            self.shop.call("approve", month, sealed["seal"])
            self.approved[month] = sealed["amounts"]

    def pay(self):
        self.approve()
        self.timer()

    def backup(self):
        self.dump = self.shop.app.dump()

    def restore(self):
        self.shop.restore(self.dump)

    # ---- the operator ----

    def redo(self, month):
        self.shop.operate("start-over", JOB + month, "--discard", "--new-rates", "--despite", "send-royalties").check(
            YES
        )
        self.uncomputed.add(month)
        self.timer()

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
        """The coordinator has the real time, so it calls the months owed that the search has not reached."""
        return [one for one in all_problems(self.shop.ctl) if one["problem"] not in ("owed", "transfer_refused")]

    def _answer(self, problems, may_redo):
        by_month = {month: [one for one in problems if JOB + month in one["subject"]] for month in self.months}
        assert sum(map(len, by_month.values())) == len(problems), problems
        for month, own in by_month.items():
            redos = [one for one in own if one["code"] == "late_rows" and "start-over" in one["choices"][0]["command"]]
            if redos and may_redo:
                self.follow(redos[0], "start-over").check(YES)
                self.uncomputed.add(month)
                break  # A redo can change the following months, so the operator reads `stuck` again.
            if own:
                self._book_and_dismiss(month, own)
        self.timer()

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
            if not self._read_problems():
                break
            self.advice()
        self.month()
        self.pay()
        problems = self._read_problems()
        self._check(not problems, "Advice ends", [problem["detail"] for problem in problems[:3]])
        carried = self._read_carried()
        unpaid = self._read_unpaid()
        for number, seller in self.sellers.items():
            parts = seller.paid, carried.get(number, 0), unpaid.get(number, 0)
            finding = f"earned {seller.earned}, but paid, carried and unpaid are {', '.join(map(str, parts))}"
            self._check(sum(parts) == seller.earned, "Conserved", finding, seller)

    def _read_unpaid(self):
        """Adds up the approved amounts of the transfers that `stuck` reports as refused."""
        unpaid = {}
        for problem in all_problems(self.shop.ctl):
            if problem["problem"] == "transfer_refused":
                *_, month, payee = problem["subject"].split("/")
                unpaid[int(payee)] = unpaid.get(int(payee), 0) + Decimal(self.approved[month].get(payee, 0))
        return unpaid

    def _check_payments(self):
        statement = self.shop.read_statement()
        self._check_export(statement)
        payments = statement[self.payment_count :]
        self.payment_count += len(payments)
        for payment in payments:
            month, payee = payment["reference"].removeprefix(JOB).split("/")
            seller, amount = self.sellers[int(payee)], Decimal(payment["amount"])
            seller.paid += amount
            seller.history.append(f"{month} pays {amount}")
            is_approved = amount == Decimal(self.approved.get(month, {}).get(payee, 0))
            self._check(is_approved, "Approved", f"{month} has paid {amount}", seller)
            is_covered = seller.paid <= seller.most_earned.total()
            self._check(is_covered or self.is_operator_warned, "Once", "earnings were paid again, unasked", seller)
            self._check(month not in self.outdated - self.released, "Up to date", f"{month} was paid from old sales")
            self.released.add(month)

    def _check_export(self, statement):
        exported = self.shop.ctl("books", "payments", JOB.rstrip("/"), "-o", "json").check(YES).json
        ours, theirs = ({(one["reference"], Decimal(one["amount"])) for one in rows} for rows in (exported, statement))
        self._check(ours == theirs, "The books equal the bank", sorted(ours ^ theirs)[:3])

    def _check(self, holds, rule, finding, seller=None):
        if not holds:
            history = f" (seller {seller.number}: {'; '.join(seller.history)})" if seller else ""
            self.failures.append(f"{rule}: {finding}{history}")

    # ---- the application's tables ----

    def _account_of(self, seller):
        return "closed" if seller.is_account_closed else f"account-{seller.number}"

    def _store_bonuses(self, month):
        bonuses = [(number, one.bonuses[month], "bonus", f"{month}-15") for number, one in self.sellers.items()]
        self._insert("correction (seller_id, amount, reason, booked_at)", [row for row in bonuses if row[1]])

    def _read_carried(self):
        return dict(self.shop.app.query("SELECT seller_id, carried FROM payout WHERE period = %s", self.months[-1]))

    def _book_corrections(self, month):
        self.shop.book_differences(month)

    def _store_sales(self, month):
        day = f"{month}-15"
        self.shop.app.query("DELETE FROM sale WHERE booked_at = %s", day)
        rows = [(number, amount, day) for number, seller in self.sellers.items() for amount in seller.sales_of(month)]
        self._insert("sale (seller_id, amount, booked_at)", rows)

    def _insert(self, table, rows):
        if rows:
            self.shop.app.query(f"INSERT INTO {table} VALUES {', '.join(['%s'] * len(rows))}", *rows)
