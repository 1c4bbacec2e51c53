"""Why a sealed list cannot be sent, from its rows. tests/clients/rules/seals.txt has the rules."""

import re
from collections.abc import Iterable

from ... import _messages as messages
from ..output.entries import Name, Sql, expression_of, joined
from ..output.table_usage import bare_names
from ..result import TOTALS_MAX
from .amount_formula import AmountFormula, Term
from .minor_units import CURRENCIES, DECIMALS, WORDS
from .sealed_rows import SealedRows

# The tables of transfers have no room for a longer payee or amount.
PAYEE_BYTES = 200
AMOUNT_CHARACTERS = 50
_CURRENCY_COLUMN = re.compile(r"(.*_)?(currency|ccy)_?(code|cd|id)?|(.*_)?curr_(code|cd)|통화(코드)?")
_CURRENCY = re.compile(r"[A-Za-z0-9_]{1,12}")
_AMOUNT = re.compile(r"-?[0-9]{1,30}(\.[0-9]+)?")
_PAYEE = re.compile(r"[^\x00-\x20\x7f-\x9f]([^\x00-\x1f\x7f-\x9f]*[^\x00-\x20\x7f-\x9f])?")
_IS_FAULTY = f""" HAVING min(sealed_payee) IS NULL OR sum(listed) <> 1 OR count(sealed_amount) = 0
    OR length(min(sealed_payee)) NOT BETWEEN 1 AND {PAYEE_BYTES}
    OR length(min(sealed_payee)) <> length(rtrim(min(sealed_payee)))
    OR length(min(sealed_amount)) > {AMOUNT_CHARACTERS} LIMIT 1"""
# The text is off by half a cent, and by more than the 24 bits of a FLOAT explain.
_HAS_LOST_DIGITS = " WHERE ABS(sealed_value - sealed_amount) > GREATEST(0.005, ABS(sealed_value) / POW(2, 24)) LIMIT 1"


def find_fault(sealed: SealedRows) -> str | None:
    """Describes the first fault, in words that follow the run's name: "has no amount for the payee '7'"."""
    if fault := _find_unusable_currency(sealed) or _find_lost_digits(sealed):
        return fault
    if isinstance(sealed.amount, Name):
        return _find_faulty_payment(sealed)
    formula = AmountFormula(sealed.amount)
    columns = {name.lower(): Name([f'"{name}"']) for name in sealed.read_column_names()}
    if formula.sums_other_payees(sealed.columns.table, columns, AmountFormula(sealed.columns.payee)):
        return messages.AMOUNT_OF_OTHERS()
    if fault := _find_faulty_payment(sealed):
        return fault
    if not sealed.is_aggregate:
        return None
    used_columns = {name: column for name, column in columns.items() if name in formula.names}
    return (
        _find_row_without_amount(sealed, formula, used_columns)
        or _find_ambiguous_column(sealed, formula, used_columns)
        or _find_mixed_currencies(sealed, formula)
    )


def find_unpayable(sealed: SealedRows, exempt: Iterable[str]) -> str | None:
    """Describes an amount that no bank can pay as it is meant. A list without another fault is checked when it is made.

    `exempt` is the job's option. It names a currency's column if the amounts are converted already.
    """
    if sealed.currency:
        return _find_fraction(sealed, sealed.currency)
    if not sealed.is_aggregate:
        return None
    dealt_with = AmountFormula(sealed.columns.amount).names | bare_names(exempt)
    for name in sealed.read_column_names():
        if _CURRENCY_COLUMN.fullmatch(name.lower()) and name.lower() not in dealt_with:
            if difference := _find_difference(sealed, ["upper(trim(", *sealed.as_text(Name([f'"{name}"'])), "))"]):
                payee, lowest, highest = difference
                column = f"{sealed.columns.table}.{name.lower()}"
                return messages.CURRENCY_UNSEALED(_excerpt(lowest), _excerpt(highest), payee, column)
    return None


def _find_fraction(sealed: SealedRows, currency: str | Name) -> str | None:
    digits = sealed.without_final_zeros("sealed_amount")
    codes = sealed.execute(["SELECT DISTINCT upper(", *sealed.as_text(currency), ")", *sealed.from_rows])
    key = "".join(map(str, sealed.exact(["upper(sealed_payee)"])))  # PostgreSQL has no LIKE for a loose collation.
    conditions = [
        f"{key} LIKE '%/{code}' AND {digits} LIKE '%.{'_' * (DECIMALS[code] + 1)}%'"
        for (code,) in codes
        if code in DECIMALS
    ]
    if not conditions:
        return None
    where = f" WHERE {' OR '.join(conditions)} LIMIT 1"
    found = sealed.execute(["SELECT sealed_amount, sealed_payee FROM (", *sealed.listing, ") sealed", where])
    return messages.AMOUNT_FRACTION(found[0][0], found[0][1]) if found else None


def fault_of_payment(payee: str | None, amount: str | None, times_listed: int = 1) -> str | None:
    """Describes why one line of the sealed list cannot be sent."""
    if not payee:
        return messages.PAYEE_MISSING(amount)
    if not _PAYEE.fullmatch(payee) or len(payee.encode()) > PAYEE_BYTES:
        return messages.PAYEE_UNUSABLE(_excerpt(payee), PAYEE_BYTES)
    if times_listed == 0:
        return messages.PAYEE_UNLISTED(payee)
    if times_listed > 1:
        return messages.PAYEE_REPEATED(times_listed, payee)
    if amount is None:
        return messages.AMOUNT_MISSING(payee)
    if not _AMOUNT.fullmatch(amount) or len(amount) > AMOUNT_CHARACTERS:
        return messages.AMOUNT_INVALID(_excerpt(amount), payee)
    return None


def _find_unusable_currency(sealed: SealedRows) -> str | None:
    if sealed.currency is None:
        return None
    currency = sealed.as_text(sealed.currency)
    query: Sql = ["SELECT min(", *currency, "), min(", *sealed.as_text(sealed.payee), ")", *sealed.from_rows]
    currencies = sealed.execute([*query, " GROUP BY ", *sealed.exact(currency), f" LIMIT {TOTALS_MAX + 1}"])
    for code, first_payee in currencies:
        if not _CURRENCY.fullmatch(code or ""):
            return messages.CURRENCY_UNUSABLE(_excerpt(code or ""), first_payee)
        # An empty payee sorts first. The later checks would miss it, because its key still has the currency.
        if first_payee is not None and not _PAYEE.fullmatch(first_payee):
            return fault_of_payment(first_payee, None)
    return messages.CURRENCIES_MANY(TOTALS_MAX) if len(currencies) > TOTALS_MAX else None


def _find_lost_digits(sealed: SealedRows) -> str | None:
    """MySQL writes six digits of a FLOAT. That is right for 12.34, but makes 1234570 of 1234567."""
    if AmountFormula(sealed.columns.amount).names.isdisjoint(sealed.read_float_columns()):
        return None
    select = "SELECT CAST(sealed_value AS DECIMAL(65, 2)), sealed_payee, sealed_amount"
    rounded = sealed.execute([select, " FROM (", *sealed.listing_with_values(), ") sealed", _HAS_LOST_DIGITS])
    if not rounded:
        return None
    value, payee, text = rounded[0]
    return messages.AMOUNT_ROUNDED(value, payee, text)


def _find_faulty_payment(sealed: SealedRows) -> str | None:
    """Each payee of the rows must be in the list exactly once, and with an amount."""
    payees: Sql = ["SELECT sealed.*, 1 AS listed FROM (", *sealed.listing, ") sealed"]
    lists_every_row = isinstance(sealed.payee, Name) and isinstance(sealed.amount, Name)
    if not lists_every_row:
        payees += [" UNION ALL SELECT min(", *sealed.key, "), NULL, 0", *sealed.from_rows]
        payees += [" GROUP BY ", *sealed.exact(sealed.key)]
    select = "SELECT min(sealed_payee), sum(listed), min(sealed_amount)"
    faulty = sealed.execute([select, " FROM (", *payees, ") payees", *_group_by_payee(sealed), _IS_FAULTY])
    if not faulty:
        return None
    payee, times_listed, amount = faulty[0]
    return fault_of_payment(payee, amount, int(times_listed))


def _find_row_without_amount(sealed: SealedRows, formula: AmountFormula, columns: dict[str, Name]) -> str | None:
    """An aggregate skips a NULL. So a row needs every term that has no default, or any term if all have a default."""
    if not formula.terms:
        return None
    if required := [term for term in formula.terms if not term.is_optional]:
        lacks_amount = joined(" OR ", [_lacks_term(term, columns) for term in required])
    else:
        lacks_amount = joined(" AND ", [_lacks_term(term, columns) for term in formula.terms])
    query: Sql = ["SELECT ", *sealed.as_text(sealed.payee), *sealed.from_rows, " AND (", *lacks_amount, ") LIMIT 1"]
    payees = sealed.execute(query)
    return messages.TERM_MISSING(payees[0][0]) if payees else None


def _lacks_term(term: Term, columns: dict[str, Name]) -> Sql:
    """A term with a condition may be NULL on purpose, so it is missing only if one of its columns is NULL too."""
    formula = AmountFormula(term.sql)
    if not formula.has_condition:
        return [f"(({term.sql}) IS NULL)"]
    has_null_column: Sql = ["1 = 0"]
    for name in sorted(formula.names & columns.keys()):
        has_null_column += [" OR ", columns[name], " IS NULL"]
    return [f"(({term.sql}) IS NULL AND (", *has_null_column, "))"]


def _find_ambiguous_column(sealed: SealedRows, formula: AmountFormula, columns: dict[str, Name]) -> str | None:
    """MariaDB, SQLite and a lenient MySQL take a column outside of the aggregates from any of the payee's rows."""
    for name in sorted(formula.bare_names & columns.keys()):
        if difference := _find_difference(sealed, sealed.as_text(columns[name])):
            payee, lowest, highest = difference
            return messages.COLUMN_BARE(_excerpt(lowest), _excerpt(highest), name, payee)
    return None


def _find_mixed_currencies(sealed: SealedRows, formula: AmountFormula) -> str | None:
    """Finds a payee with several currencies in a column of `also`. Its name or its values show that it has those."""
    for column in sealed.columns.also:
        names = AmountFormula(column).names
        if names <= formula.names:
            continue  # An amount that reads the currency has dealt with it.
        value: Sql = ["upper(trim(", *sealed.as_text(expression_of(column)), "))"]
        has_currency_name = any(_CURRENCY_COLUMN.fullmatch(name) for name in names)
        if difference := _find_difference(sealed, value, only_currency_codes=not has_currency_name):
            payee, lowest, highest = difference
            return messages.CURRENCIES_MIXED(_excerpt(lowest), _excerpt(highest), payee, column)
    return None


def _find_difference(sealed: SealedRows, value: Sql, only_currency_codes: bool = False) -> list[str] | None:
    """Returns a payee whose rows differ in the value, followed by the lowest and the highest of those values."""
    where = ""
    having = " HAVING min(sealed_value) <> max(sealed_value)"
    if only_currency_codes:
        where = f" WHERE sealed_value IN ({_literals(CURRENCIES + WORDS)})"
        having += f" AND count(CASE WHEN sealed_value NOT IN ({_literals(WORDS)}) THEN 1 END) > 0"
    values: Sql = ["SELECT ", *sealed.key, " AS sealed_payee, COALESCE(", *value, ", 'NULL') AS sealed_value"]
    query: Sql = ["SELECT min(sealed_payee), min(sealed_value), max(sealed_value)"]
    query += [" FROM (", *values, *sealed.from_rows, ") sealed", where, *_group_by_payee(sealed), having, " LIMIT 1"]
    differences = sealed.execute(query)
    return differences[0] if differences else None


def _group_by_payee(sealed: SealedRows) -> Sql:
    return [" GROUP BY ", *sealed.exact(sealed.as_text("sealed_payee"))]


def _literals(codes: list[str]) -> str:
    return ", ".join(f"'{code}'" for code in codes)


def _excerpt(value: str) -> str:
    return repr(value[:60])
