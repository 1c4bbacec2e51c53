"""Turns a sealed list into the texts that its approver reads. They are plain text, which a page must escape."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from decimal import Decimal
from typing import Any, NamedTuple

from .. import _messages as messages
from .._job.sealing.minor_units import format_amount
from .._link.kafka import log
from . import spreadsheet
from .preview import NO_CURRENCY, ZERO, Payment, totals_of
from .sealed_list import SealedList

LARGEST = 10
ROWS_MAX = 100  # A table shows at most so many payments.
NAMES_MAX = 500  # The application is asked for so many names at once, which fits one query on every server.


class Table(NamedTuple):
    title: str
    headings: list[str]
    rows: list[list[str]]


class Review:
    def __init__(self, sealed: SealedList, currency: str, find_names: Callable[[list[str]], Mapping[Any, Any]]) -> None:
        """`currency` applies if the seal names none. It may be empty."""
        self._sealed = sealed
        self._currency = currency
        self._find_names = find_names
        self._totals = self._by_currency(sealed.totals)
        self._unsent = self._by_currency(sealed.preview.totals) if sealed.preview else self._totals

    @property
    def total(self) -> str:
        return self._format_totals(self._totals)

    @property
    def unsent(self) -> str:
        return self._format_totals(self._unsent)

    @property
    def payees(self) -> str:
        return f"{self._sealed.payees:,}"

    def totals_beside(self, previous: str | None, previous_totals: Mapping[str, Decimal] | None) -> Table:
        """Returns a table with a row for each currency."""
        columns = {"This period": self._totals}
        if previous_totals is not None:
            columns[f"Previous ({previous})"] = self._by_currency(previous_totals)
        if preview := self._sealed.preview:
            columns["Paid"] = self._by_currency(totals_of(preview.paid))
            columns["On its way"] = self._by_currency(totals_of(preview.perhaps_paid))
            columns["Refused or returned"] = self._by_currency(totals_of(preview.stopped))
            columns["Not sent yet"] = self._unsent
        currencies = sorted({currency for totals in columns.values() for currency in totals})
        rows = [[format_amount(totals.get(code, ZERO), code) for totals in columns.values()] for code in currencies]
        return Table("Totals", list(columns), rows)

    def payment_tables(self) -> list[Table]:
        """Returns the payments that an approver should look at."""
        sealed = self._sealed
        has_currency = "" not in self._totals
        lists: dict[str, Sequence[Payment]] = {
            "Negative amounts, which are not sent": sealed.negatives,
            "Fractions of the currency's smallest unit": sealed.fractions(self._currency) if has_currency else (),
        }
        if preview := sealed.preview:
            lists["New since the last release"] = preview.added
            lists["Paid too much, which is not taken back"] = preview.overpaid
            lists["Paid too little, which is not made up"] = preview.underpaid
            lists["Refused or returned, and sent only after a retry"] = preview.stopped
            lists["On its way, undecided or disputed"] = preview.perhaps_paid
            lists["Not sent yet: waiting, held or stopped by an operator"] = preview.to_send
        largest = sealed.largest(LARGEST)
        tables = [self._table("Largest payments", largest, len(largest))]
        tables += [self._table(title, payments[:ROWS_MAX], len(payments)) for title, payments in lists.items()]
        return [table for table in tables if table.rows]

    def to_csv(self) -> bytes:
        """Has the rows of the list's own file, and each payee's name."""
        names = self._names_of(self._sealed.payments)
        rows = (
            [
                spreadsheet.without_inner_formula(reference),
                spreadsheet.without_inner_formula(spreadsheet.as_text(payee)),
                spreadsheet.as_name(names.get(payee, "")),
                f"{amount:f}",
                spreadsheet.as_text(currency or self._currency),
            ]
            for reference, payee, amount, currency in self._sealed.payments
        )
        return spreadsheet.to_csv(["reference", "payee", "name", "amount", "currency"], rows)

    def _table(self, title: str, shown: Sequence[Payment], count: int) -> Table:
        names = self._names_of(shown)
        rows = [
            [payee, names.get(payee, ""), format_amount(amount, currency or self._currency)]
            for _, payee, amount, currency in shown
        ]
        part = f"{len(shown)} of " if len(shown) < count else ""
        return Table(f"{title} ({part}{count:,})", ["Payee", "Name" if names else "", "Amount"], rows)

    def _names_of(self, payments: Iterable[Payment]) -> dict[str, str]:
        payees = list(dict.fromkeys(payment.payee for payment in payments))
        names: dict[str, str] = {}
        for start in range(0, len(payees), NAMES_MAX):
            try:
                found = self._find_names(payees[start : start + NAMES_MAX])
            except Exception:  # The amounts do not depend on the names, so the payees need not wait for a fix.
                log.exception("the approval page cannot read the payees' names")
                return names | dict.fromkeys(payees[start:], messages.PAGE_NAME_FAILED())
            names |= {str(payee): str(name) for payee, name in found.items() if name is not None}
        return names

    def _by_currency(self, totals: Mapping[str, Decimal]) -> dict[str, Decimal]:
        return {self._currency if key == NO_CURRENCY else key: total for key, total in totals.items()}

    def _format_totals(self, totals: Mapping[str, Decimal]) -> str:
        shown = totals or dict.fromkeys(self._totals or [self._currency], ZERO)
        return " and ".join(format_amount(total, currency) for currency, total in shown.items())
