"""What the sellers of the search have really sold and earned. Nothing here reads a payout or a late change."""

import collections
from decimal import ROUND_HALF_UP, Decimal
from typing import NamedTuple

# Their shares lie below, around and above a minimum of 1,000. A refund makes a debt.
SALES = (301, 1303, 1450, 2007, 7143, -900)
RATES = (Decimal("0.5"), Decimal("0.725"), Decimal("1"))
TRACK_RATES = (Decimal("0.15"), Decimal("0.3333"), Decimal("0.5"))
AFTER_TAX = Decimal("0.967")


class Currency(NamedTuple):
    code: str | None
    unit: Decimal
    """The smallest amount."""
    scale: Decimal = Decimal(1)
    """The factor for the amounts of sales and bonuses, and for the minimum."""

    @property
    def minimum(self):
        return 1000 * self.scale

    def round(self, amount):
        return Decimal(amount).quantize(self.unit, ROUND_HALF_UP)


KRW, USD = Currency("KRW", Decimal(1)), Currency("USD", Decimal("0.01"), Decimal("0.01"))


class Track:
    """Something that is sold. In the examples as they are, each seller has one of their own."""

    def __init__(self, number, random, holders, possible_rates, currencies):
        self.number, self.random, self.possible_rates, self.currencies = number, random, possible_rates, currencies
        self.rates = {holder: random.choice(possible_rates) for holder in holders}
        self.may_change_rates = number % 3 != 0
        """Such a track sells in each month, so that a late sale's rate is never a matter of opinion."""
        self.sales, self.computed_rates = {}, {}
        """Each month's sales, and the rates at which each month was last computed."""

    def trade(self, month):
        self.sales[month] = [self._draw_sale() for _ in range(self.random.choice((0, 1, 1, 2)))]

    def change_sales(self, month):
        event = self.random.choice(("late", "late", "edited", "deleted", None, None))
        if event in ("edited", "deleted"):
            del self.sales[month][-1:]
        if event in ("edited", "late"):
            self.sales[month].append(self._draw_sale())

    def change_rates(self):
        if self.may_change_rates:
            for holder, old in self.rates.items():
                self.rates[holder] = self.random.choice([rate for rate in self.possible_rates if rate != old])

    def sales_of(self, month):
        steady = [(currency, 10 * currency.scale) for currency in self.currencies if self.may_change_rates]
        return self.sales[month] + steady

    def share_of(self, holder, month, currency):
        sold = sum(amount for sold_in, amount in self.sales_of(month) if sold_in == currency)
        return sold * self.computed_rates[month][holder]

    def _draw_sale(self):
        currency = self.random.choice(self.currencies)
        return currency, self.random.choice(SALES) * currency.scale


class Payee:
    """One seller's money in one currency. `key` is the end of its transfers' names."""

    def __init__(self, seller, currency, tracks, after_tax):
        self.seller, self.currency, self.after_tax = seller, currency, after_tax
        self.key = f"{seller}/{currency.code}" if currency.code else str(seller)
        self.tracks = [track for track in tracks if seller in track.rates]
        self.is_account_closed = seller % 11 == 0
        self.bonuses = collections.Counter()
        self.payments = {}
        """What each month has paid."""
        self.earnings, self.most_earned = {}, collections.Counter()
        """What each computed month is worth now, and the most that it was ever worth."""
        self.excesses = {}
        """By how much each month's cheque was higher than that month's list."""
        self.history = []

    @property
    def paid(self):
        return sum(self.payments.values())

    @property
    def earned(self):
        return sum(self.earnings.values())

    def share_in(self, month):
        """The tax is withheld from the sum of all tracks, and only then is the amount rounded."""
        gross = sum(track.share_of(self.seller, month, self.currency) for track in self.tracks)
        return self.currency.round(gross * self.after_tax)

    def note_worth(self, month, event):
        worth = self.share_in(month) + self.bonuses[month]
        if worth != self.earnings.get(month) or event == "computed":
            self.history.append(f"{month} is {event} to {self.share_in(month)} and a bonus of {self.bonuses[month]}")
        self.earnings[month] = worth
        self.most_earned[month] = max(self.most_earned[month], worth)


class Catalog:
    def __init__(self, random, tracks, after_tax=1):
        self.random, self.tracks = random, tracks
        sellers = sorted({holder for track in tracks for holder in track.rates})
        payees = [Payee(seller, one, tracks, after_tax) for seller in sellers for one in tracks[0].currencies]
        self.payees = {payee.key: payee for payee in payees}

    @classmethod
    def of_shop(cls, random, seller_count, unit):
        currencies = [Currency(None, unit)]
        return cls(random, [Track(one, random, [one], RATES, currencies) for one in range(1, seller_count + 1)])

    @classmethod
    def of_distributor(cls, random, seller_count):
        """Each track has two holders, so most sellers have shares in several tracks."""
        sellers, tracks = range(1, seller_count + 1), []
        for number in range(1, 2 * seller_count):
            tracks.append(Track(number, random, random.sample(sellers, 2), TRACK_RATES, [KRW, USD]))
        return cls(random, tracks, AFTER_TAX)

    def trade(self, month):
        for track in self.tracks:
            track.trade(month)
        for payee in self.payees.values():
            if self.random.random() < 0.1:
                payee.bonuses[month] = self.random.choice((400, 1500)) * payee.currency.scale

    def change_sales(self, month):
        for track in self.tracks:
            track.change_sales(month)
        for payee in self.payees.values():
            payee.note_worth(month, "changed")

    def change_rates(self):
        for track in self.tracks:
            track.change_rates()

    def note_computed(self, month):
        for track in self.tracks:
            track.computed_rates[month] = dict(track.rates)
        for payee in self.payees.values():
            payee.note_worth(month, "computed")
