"""The search of earnings for a job whose corrections and balances are in Leasehold's books."""

import itertools
from decimal import Decimal

from earnings_search import JOB, EarningsSearch
from leasectl import YES
from operators import in_parallel

NAME = JOB.rstrip("/")


class BooksSearch(EarningsSearch):
    def __init__(self, shop, *arguments):
        super().__init__(shop, *arguments)
        shop.has_books = True
        self.keys = itertools.count()
        self.accounted = {}
        """For each month and seller, the share that was last computed, together with the corrections since."""
        self.bonuses = []
        """Those of the first month wait for the job's first call, because only then does the database know the job."""

    def timer(self):
        computed = set(self.uncomputed)
        super().timer()
        for month, seller in itertools.product(computed, self.sellers.values()):
            self.accounted[month, seller.number] = seller.share_in(month)
        self._correct(self.bonuses)
        self.bonuses = []

    def _store_bonuses(self, month):
        self.bonuses = [(number, one.bonuses[month]) for number, one in self.sellers.items() if one.bonuses[month]]

    def _book_corrections(self, month):
        """The operator computes each seller's further share, at the month's rate."""
        corrections = []
        for number, seller in self.sellers.items():
            if amount := seller.share_in(month) - self.accounted[month, number]:
                corrections.append((number, amount, "--corrects", month))
                self.accounted[month, number] += amount
        self._correct(corrections)

    def _correct(self, corrections):
        def correct(correction):
            payee, amount, *more = correction
            words = ("--payee", str(payee), "--amount", str(amount), "--key", str(next(self.keys)), *more)
            self.shop.operate("books", "correct", NAME, *words).check(YES)

        in_parallel(correct, corrections)

    def _book_and_dismiss(self, month, problems):
        others = [problem for problem in problems if problem["code"] != "differences"]
        if len(others) < len(problems):
            self.shop.operate("books", "differences", JOB + month, "--book").check(YES)
        if any(problem["code"] == "late_rows" for problem in others):
            self._book_corrections(month)
            self.outdated.discard(month)
        in_parallel(lambda problem: self.follow(problem, "dismiss").check(YES), others)
        self.is_operator_warned |= any(problem["code"] == "pays_debtor" for problem in others)

    def _read_carried(self):
        carried = dict.fromkeys(self.sellers, 0)
        statements = self.shop.ctl("books", "statement", JOB + self.months[-1], "-o", "json").check(YES).json
        for row in statements:
            carried[int(row["payee"])] += Decimal(row["carried"])
        for row in self.shop.ctl("books", "entries", NAME, "--open", "-o", "json").check(YES).json:
            carried[int(row["payee"])] += Decimal(row["amount"])
        return carried
