"""What the sellers of the search have really sold and earned. Nothing here reads a payout or a late change."""

import collections
from decimal import ROUND_HALF_UP, Decimal

# Their shares lie below, around and above the minimum of 1,000. A refund makes a debt.
SALES = (301, 1303, 1450, 2007, 7143, -900)
RATES = (Decimal("0.5"), Decimal("0.725"), Decimal("1"))


class Seller:
    def __init__(self, number, random, unit):
        """`unit` is the currency's smallest amount."""
        self.number, self.random, self.unit = number, random, unit
        self.rate = random.choice(RATES)
        self.may_change_rate = number % 3 != 0
        """Such a seller has a payout in each month, so that a late sale's rate is never a matter of opinion."""
        self.is_account_closed = number % 11 == 0
        self.sales, self.rates = {}, {}
        """The amounts of each month's sales, and the rate at which each month was last computed."""
        self.bonuses = collections.Counter()
        self.paid = 0
        self.most_earned = collections.Counter()
        """The most that the sales of each month were ever worth."""
        self.history = []

    def trade(self, month):
        self.sales[month] = self.random.choices(SALES, k=self.random.choice((0, 1, 1, 2)))
        if self.random.random() < 0.1:
            self.bonuses[month] = self.random.choice((400, 1500))
        self.history.append(f"{month} sells {self.sales_of(month)} with a bonus of {self.bonuses[month]}")

    def change_sales(self, month):
        event = self.random.choice(("late", "late", "edited", "deleted", None, None))
        if event in ("edited", "deleted"):
            del self.sales[month][-1:]
        if event in ("edited", "late"):
            self.sales[month].append(self.random.choice(SALES))
        if event:
            self.history.append(f"{month} now has {self.sales_of(month)}")
            self._note_worth(month)

    def change_rate(self):
        if self.may_change_rate:
            self.rate = self.random.choice([rate for rate in RATES if rate != self.rate])

    def note_computed(self, month):
        self.rates[month] = self.rate
        self.history.append(f"{month} is computed at {self.rate}")
        self._note_worth(month)

    def sales_of(self, month):
        return [*self.sales[month], 10] if self.may_change_rate else list(self.sales[month])

    @property
    def earned(self):
        return sum(map(self._earned_in, self.rates))

    def share_in(self, month):
        return (sum(self.sales_of(month)) * self.rates[month]).quantize(self.unit, ROUND_HALF_UP)

    def _earned_in(self, month):
        return self.share_in(month) + self.bonuses[month]

    def _note_worth(self, month):
        self.most_earned[month] = max(self.most_earned[month], self._earned_in(month))
