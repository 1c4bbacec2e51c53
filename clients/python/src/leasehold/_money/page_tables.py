"""Turns the rows of the approval page's queries into tables of text, and into its download."""

import csv
import io
import itertools
import tempfile
from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from decimal import Decimal
from typing import IO, Any, NamedTuple

from .. import _messages as messages
from .._job.books.balance import EXACT
from .._job.sealing.minor_units import format_amount
from .._link.kafka import log
from . import names, page_rules, spreadsheet
from .figures import number_of
from .rule import TableRule

NAMES_MAX = 500  # The application is asked for so many names at once, which fits one query on every server.
_PAYMENTS = {rule.name: rule for rule in page_rules.PAYMENTS}

FindNames = Callable[[list[str]], Mapping[Any, Any]]


class Cell(NamedTuple):
    heading: str
    type: str
    text: str
    name: str = ""
    """The payee's name, in a cell of the type `payee`."""


class Table(NamedTuple):
    name: str
    title: str
    rows: list[list[Cell]]


class Sum(NamedTuple):
    payments: int = 0
    amount: Decimal = Decimal()

    def plus(self, payments: Any, amount: Any) -> Sum:
        return Sum(self.payments + int(payments), EXACT.add(self.amount, number_of(amount)))


class Totals:
    """The result of the query `totals`."""

    def __init__(self, rows: list[list[Any]]) -> None:
        self.due = defaultdict[str, Sum](Sum)
        """The positive amounts by currency."""
        self.by_state = {state: defaultdict[str, Sum](Sum) for state in _PAYMENTS}
        self.facts = set[str]()
        self.made = self.count = self.due_count = 0
        for state, currency, table, count, amount, due_count, due in rows:
            self.due[currency] = self.due[currency].plus(due_count, due)
            self.by_state[state][currency] = self.by_state[state][currency].plus(count, amount)
            fact = _PAYMENTS[state].when
            self.facts |= {fact, table or ""}
            self.made += count if fact == "made" else 0
            self.count += count if fact else 0
            self.due_count += int(due_count)


class PageTables:
    def __init__(self, currency: str, find_names: FindNames, words: Mapping[str, object]) -> None:
        """`currency` applies if the seal names none, and may be empty. `words` fills the holes of titles."""
        self._currency = currency
        self._find_names = find_names
        self._words = words
        self._have_names_failed = False

    def format_sums(self, totals: Totals) -> str:
        sums = sorted(totals.due.items()) or [("", Sum())]
        return " and ".join(self._format(its_sum.amount, currency) for currency, its_sum in sums)

    def of_totals(self, totals: Totals, previous_rows: list[list[Any]]) -> Table:
        previous = {currency: Sum().plus(count, amount) for currency, count, amount in previous_rows}
        lines = {"This period": totals.due, f"Previous ({self._words['previous']})": previous}
        lines |= {_PAYMENTS[state].text: sums for state, sums in totals.by_state.items()}
        rows = []
        for title, sums in lines.items():
            for currency, (payments, amount) in sorted(sums.items()):
                amount_cell = Cell("Amount", "amount", self._format(amount, currency))
                rows.append([Cell("", "title", title), Cell("Payments", "count", f"{payments:,}"), amount_cell])
        return Table("totals", "Totals", rows)

    def of_own_totals(self, totals: Mapping[str, str]) -> Table:
        """A job's total may be a count, so it gets no currency."""
        values = {name: format_amount(Decimal(value), "") for name, value in sorted(totals.items())}
        rows = [[Cell("", "title", name), Cell("Total", "amount", value)] for name, value in values.items()]
        return Table("own_totals", "The job's own totals", rows)

    def of_rows(self, rule: TableRule, found: list[list[Any]]) -> Table:
        rows = [row for row in found if row[0] in ("", rule.name)]
        columns = [column.split(":") for column in rule.columns.split(", ")]
        has_payees = columns[0][1] == "payee"
        payee_names = self._names_of(names.payee_of(row[3], row[2]) for row in rows if has_payees)
        cells = []
        for _, _, currency, *values in rows:
            shown = [(column, value) for column, value in zip(columns, values, strict=False) if column[1]]
            cells.append([self._cell_of(column, value, currency, payee_names) for column, value in shown])
        title = rule.title.format_map(self._words)
        count = sum({currency: int(total) for _, total, currency, *_ in rows}.values())
        if count:
            title += f" ({count:,})" if count == len(rows) else f" ({len(rows):,} of {count:,})"
        return Table(rule.name, title, cells)

    def write_csv(self, file: IO[bytes], run: str, rows: Iterable[list[Any]]) -> None:
        """The rows go to a file first, because their connection can look up no name while it reads them."""
        text = io.TextIOWrapper(file, "utf-8-sig", newline="")  # Excel needs the byte order mark to read UTF-8.
        writer = csv.writer(text)
        writer.writerow(["reference", "payee", "name", "amount", "currency", "state", "paid", "reason"])
        with tempfile.TemporaryFile("w+", encoding="utf-8", newline="") as spool:
            csv.writer(spool).writerows(self._to_line(run, row) for row in rows)
            spool.seek(0)
            lines = csv.reader(spool)
            while batch := list(itertools.islice(lines, NAMES_MAX)):
                payee_names = self._names_of(line[0] for line in batch)
                for payee, reference, *rest in batch:
                    payee_cell = spreadsheet.without_inner_formula(spreadsheet.as_text(payee))
                    writer.writerow([reference, payee_cell, spreadsheet.as_name(payee_names.get(payee, "")), *rest])
        text.detach()

    def _to_line(self, run: str, row: list[Any]) -> list[str]:
        key, currency, due, state, paid, reason = row
        return [
            names.payee_of(key, currency),
            spreadsheet.without_inner_formula(f"{run}/{key}"),
            self._format_plainly(due, currency),
            spreadsheet.as_text(currency or self._currency),
            _PAYMENTS[state].text,
            "" if paid is None else self._format_plainly(paid, currency),
            spreadsheet.as_name(reason or ""),
        ]

    def _cell_of(self, column: list[str], value: Any, currency: str, payee_names: Mapping[str, str]) -> Cell:
        heading, cell_type = column
        cell = Cell(heading.format_map(self._words), cell_type, "")
        if value is None:
            return cell
        if cell_type == "payee":
            payee = names.payee_of(value, currency)
            return cell._replace(text=payee, name=payee_names.get(payee, ""))
        if cell_type in ("amount", "change"):
            sign = "+" if cell_type == "change" and number_of(value) > 0 else ""
            return cell._replace(text=sign + self._format(value, currency))
        return cell._replace(text=_PAYMENTS[value].text if cell_type == "state" else value)

    def _format(self, amount: Any, currency: str) -> str:
        return format_amount(number_of(amount), currency or self._currency)

    def _format_plainly(self, amount: Any, currency: str) -> str:
        return self._format(amount, currency).partition(" ")[0].replace(",", "")

    def _names_of(self, wanted: Iterable[str]) -> dict[str, str]:
        """The amounts do not depend on the names, so the payees need not wait for a fix of the function."""
        payees = list(dict.fromkeys(wanted))
        found: dict[str, str] = {}
        try:
            for start in range(0, 0 if self._have_names_failed else len(payees), NAMES_MAX):
                batch = self._find_names(payees[start : start + NAMES_MAX])
                found |= {str(payee): str(name) for payee, name in batch.items() if name is not None}
        except Exception:
            log.exception("the approval page cannot read the payees' names")
            self._have_names_failed = True
        return dict.fromkeys(payees, messages.PAGE_NAME_FAILED()) | found if self._have_names_failed else found
