"""The search of earnings for jobs whose corrections and balances are in Leasehold's books."""

from decimal import Decimal

import distributor
import own_corrections
from earnings_search import EarningsSearch
from leasectl import YES
from operators import in_parallel
from paymaster import JOB, NAME
from sellers import Catalog


class BooksSearch(EarningsSearch):
    """Its job is the example's, with a minimum."""

    def __init__(self, shop, *arguments):
        super().__init__(shop, *arguments)
        shop.change_example = own_corrections.add_minimum
        self.corrections = []
        """The options of each correction that the operator has booked."""
        self.accounted = {}
        """For each month and payee, the share that was last computed, together with the corrections since."""
        self.bonuses = []
        """They wait for the month's first call, because before its first one the database does not know the job."""

    def timer(self):
        super().timer()
        self._correct(self.bonuses)
        self.bonuses = []

    def backup(self):
        super().backup()
        self.corrections_in_dump = len(self.corrections)

    def _note_computed(self):
        computed = sorted(self.uncomputed)
        super()._note_computed()
        for month in computed:
            earned = {row["payee"]: Decimal(row["earned"]) for row in self._read_statements(month)}
            for key, payee in self.payees.items():
                share = self.accounted[month, key] = payee.share_in(month)
                self._check(earned.get(key, 0) == share, "Earned", f"{month} states {earned.get(key)}", payee)

    def _store_bonuses(self, month):
        self.bonuses = [(key, one.bonuses[month]) for key, one in self.payees.items() if one.bonuses[month]]

    def _book_corrections(self, month):
        """The operator computes each payee's further share, at the month's rates and after tax."""
        corrections = []
        for key, payee in self.payees.items():
            if amount := payee.share_in(month) - self.accounted[month, key]:
                corrections.append((key, amount, "--corrects", month))
                self.accounted[month, key] += amount
                payee.history.append(f"{month} is corrected by {amount}")
        self._correct(corrections)

    def _correct(self, corrections):
        first = len(self.corrections)
        for key, (payee, amount, *more) in enumerate(corrections, first):
            self.corrections.append(("--payee", payee, "--amount", str(amount), "--key", str(key), *more))
        self._book(self.corrections[first:])

    def _repeat_corrections(self, _lost_months):
        """A lost month was computed right after the backup, so it had taken none of the lost corrections."""

    def restore(self):
        super().restore()
        self._book(self.corrections[self.corrections_in_dump :])

    def _book(self, corrections):
        in_parallel(lambda options: self.shop.operate("books", "correct", NAME, *options).check(YES), corrections)

    def _book_and_dismiss(self, month, problems):
        others = [problem for problem in problems if problem["code"] != "differences"]
        if len(others) < len(problems):
            booking = self.shop.operate("books", "differences", JOB + month, "--book")
            if "has a correction" in booking.err:  # This operator corrects only late sales, and never a difference.
                booking = self.shop.operate("books", "differences", JOB + month, "--book", "--again")
            booking.check(YES)
        if any(problem["code"] == "late_rows" for problem in others):
            self._book_corrections(month)
            self.outdated.discard(month)
        in_parallel(lambda problem: self.follow(problem, "dismiss").check(YES), others)

    def _read_carried(self):
        carried = dict.fromkeys(self.payees, 0)
        for row in self._read_statements(self.months[-1]):
            carried[row["payee"]] += Decimal(row["carried"])
        for row in self.shop.ctl("books", "entries", NAME, "--open", "-o", "json").check(YES).json:
            carried[row["payee"]] += Decimal(row["amount"])
        return carried

    def _read_statements(self, month):
        return self.shop.ctl("books", "statement", JOB + month, "-o", "json").check(YES).json


class DistributorSearch(BooksSearch):
    """Its job pays shares by track in two currencies, and withholds a tax."""

    def __init__(self, shop, *arguments):
        super().__init__(shop, *arguments)
        shop.change_example = distributor.make

    def _make_catalog(self, seller_count):
        return Catalog.of_distributor(self.random, seller_count // 2)

    def _store_rates(self):
        self.shop.app.query("DELETE FROM track_share")
        rows = [(track.number, *share) for track in self.catalog.tracks for share in track.rates.items()]
        self._insert("track_share (track, seller_id, rate)", rows)

    def _store_sales(self, month):
        day, rows = f"{month}-15", []
        self.shop.app.query("DELETE FROM track_sale WHERE booked_at = %s", day)
        for track in self.catalog.tracks:
            rows += [(track.number, currency.code, amount, day) for currency, amount in track.sales_of(month)]
        self._insert("track_sale (track, currency, amount, booked_at)", rows)
