"""Why a sealed list cannot be sent, from its rows. tests/clients/rules/seals.txt has the rules."""

import re

from ... import _say as say
from ..._money import tables
from ..output.entries import Condition, Name, expression_of
from .amount_formula import Formula
from ..result import TOTALS
from ..seal import Sealed

# ISO 4217. Those of WORDS are also words, names or countries, so two of them alone prove nothing.
CURRENCIES = """AED AFN ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BHD BIF BMD BND BRL BSD BTN BWP BYN BZD CAD CDF CHF CLP
    CNY CRC CVE CZK DJF DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GHS GIP GMD GNF GTQ GYD HKD HNL HTG HUF IDR ILS INR IQD
    IRR ISK JMD JOD JPY KES KGS KHR KMF KPW KRW KWD KYD KZT LAK LBP LKR LRD LSL LYD MDL MGA MMK MNT MRU MUR MVR MWK MXN
    MYR MZN NAD NGN NIO NOK NPR NZD OMR PAB PGK PKR PLN PYG QAR RSD RWF SAR SBD SCR SDG SEK SGD SHP SRD SSP STN SYP SZL
    THB TJS TMT TND TTD TWD TZS UAH UGX USD UYU UZS VES VND VUV WST XAF XCD XCG XOF XPF YER ZAR ZMW ZWG""".split()
WORDS = "ALL AMD BOB COP CUP GEL MAD MKD MOP PEN PHP RON RUB SLE SOS SVC TOP TRY".split()
_CURRENCY_COLUMN = re.compile(r"(.*_)?(currency|ccy)_?(code|cd|id)?|(.*_)?curr_(code|cd)|통화(코드)?")
_CURRENCY = re.compile(r"[A-Za-z0-9_]{1,12}")
_AMOUNT = re.compile(r"-?[0-9]{1,30}(\.[0-9]+)?")
_PAYEE = re.compile(r"[^\x00-\x20\x7f-\x9f]([^\x00-\x1f\x7f-\x9f]*[^\x00-\x20\x7f-\x9f])?")
_IS_FAULTY = f""" HAVING min(sealed_payee) IS NULL OR sum(listed) <> 1 OR count(sealed_amount) = 0
    OR length(min(sealed_payee)) NOT BETWEEN 1 AND {tables.PAYEE_BYTES}
    OR length(min(sealed_payee)) <> length(rtrim(min(sealed_payee)))
    OR length(min(sealed_amount)) > {tables.AMOUNT_CHARACTERS} LIMIT 1"""
# The text is off by half a cent, and by more than the 24 bits of a FLOAT explain.
_HAS_LOST_DIGITS = " WHERE ABS(sealed_value - sealed_amount) > GREATEST(0.005, ABS(sealed_value) / POW(2, 24)) LIMIT 1"


def find_fault(sealed: Sealed) -> str | None:
    """The text follows the name of the run."""
    if fault := _find_in_currencies(sealed) or _find_lost_digits(sealed):
        return fault
    if isinstance(sealed.amount, Name):
        return _find_in_list(sealed)
    formula, columns = Formula(sealed.amount), {name.lower(): name for name in sealed.read_column_names()}
    if formula.takes_only_others(sealed.columns["table"], columns, Formula(sealed.columns["payee"])):
        return say.AMOUNT_OF_OTHERS()
    if (fault := _find_in_list(sealed)) or not sealed.is_aggregate:
        return fault
    read = {name: Name([f'"{columns[name]}"']) for name in sorted(formula.names & columns.keys())}
    return _find_missing(sealed, formula, read) or _find_bare(sealed, formula, read) or _find_mixed(sealed, formula)


def describe_fault(payee: str | None, count: int, amount: str | None) -> str | None:
    """Of a payee who is in the list `count` times."""
    if not payee:
        return say.PAYEE_MISSING(amount)
    if not _PAYEE.fullmatch(payee) or len(payee.encode()) > tables.PAYEE_BYTES:
        return say.PAYEE_UNUSABLE(repr(payee[:60]), tables.PAYEE_BYTES)
    if count == 0:
        return say.PAYEE_UNLISTED(payee)
    if count > 1:
        return say.PAYEE_REPEATED(count, payee)
    if amount is None:
        return say.AMOUNT_MISSING(payee)
    if not _AMOUNT.fullmatch(amount) or len(amount) > tables.AMOUNT_CHARACTERS:
        return say.AMOUNT_INVALID(repr(amount[:60]), payee)
    return None


def _find_in_currencies(sealed: Sealed) -> str | None:
    if sealed.currency is None:
        return None
    payee, currency = sealed.text(sealed.payee), sealed.text(sealed.currency)
    query: Condition = ["SELECT min(", *currency, "), min(", *payee, ")", *sealed.rows, " GROUP BY "]
    found = sealed.ask([*query, *sealed.exact(currency), f" LIMIT {TOTALS + 1}"])
    for code, first in found:
        if not _CURRENCY.fullmatch(code or ""):
            return say.CURRENCY_UNUSABLE(repr((code or "")[:60]), first)
        if first is not None and not _PAYEE.fullmatch(first):
            return describe_fault(first, 1, None)
    return say.CURRENCIES_MANY(TOTALS) if len(found) > TOTALS else None


def _find_lost_digits(sealed: Sealed) -> str | None:
    """MySQL writes six digits of a FLOAT. That is right for 12.34, but makes 1234570 of 1234567."""
    if Formula(sealed.columns["amount"]).names.isdisjoint(sealed.read_float_columns()):
        return None
    query: Condition = ["SELECT CAST(sealed_value AS DECIMAL(65, 2)), sealed_payee, sealed_amount FROM ("]
    for value, payee, text in sealed.ask([*query, *sealed.listing_with_values(), ") sealed", _HAS_LOST_DIGITS]):
        return say.AMOUNT_ROUNDED(value, payee, text)
    return None


def _find_in_list(sealed: Sealed) -> str | None:
    """Each payee of the rows must be in the list once. A list of two plain columns is those rows."""
    both: Condition = ["SELECT sealed.*, 1 AS listed FROM (", *sealed.listing, ") sealed"]
    if not (isinstance(sealed.payee, Name) and isinstance(sealed.amount, Name)):
        both += [" UNION ALL SELECT min(", *sealed.key, "), NULL, 0", *sealed.rows]
        both += [" GROUP BY ", *sealed.exact(sealed.key)]
    query: Condition = ["SELECT min(sealed_payee), sum(listed), min(sealed_amount) FROM (", *both, ") payees GROUP BY "]
    found = sealed.ask([*query, *sealed.exact(sealed.text("sealed_payee")), _IS_FAULTY])
    return next((describe_fault(payee, int(count), amount) for payee, count, amount in found), None)


def _find_missing(sealed: Sealed, formula: Formula, read: dict[str, Name]) -> str | None:
    """An aggregate passes over a NULL. A row needs each term that has no default, or else one of those that have."""
    required = [term for term in formula.terms if not term.is_optional]
    lacks: Condition = []
    for term in required or formula.terms:
        lacks += [" OR (" if required else " AND (", f"({term.sql}) IS NULL"]
        if (own := Formula(term.sql)).has_condition:
            nulls = [(" OR ", read[name], " IS NULL") for name in sorted(own.names & read.keys())]
            lacks += [" AND (1 = 0", *(piece for null in nulls for piece in null), ")"]
        lacks.append(")")
    query: Condition = ["SELECT ", *sealed.text(sealed.payee), *sealed.rows, " AND ((", *lacks[1:], ") LIMIT 1"]
    for (payee,) in sealed.ask(query) if lacks else ():
        return say.TERM_MISSING(payee)
    return None


def _find_bare(sealed: Sealed, formula: Formula, read: dict[str, Name]) -> str | None:
    """MariaDB, SQLite and a lenient MySQL take such a column from any row of the group."""
    for name in sorted(formula.bare_names & read.keys()):
        for payee, lowest, highest in _find_difference(sealed, sealed.text(read[name])):
            return say.COLUMN_BARE(repr(lowest[:60]), repr(highest[:60]), name, payee)
    return None


def _find_mixed(sealed: Sealed, formula: Formula) -> str | None:
    """An amount that names the currency's column has dealt with it."""
    for column in sealed.columns["also"]:
        names, value = Formula(column).names, ["upper(trim(", *sealed.text(expression_of(column)), "))"]
        if names <= formula.names:
            continue
        is_named = any(map(_CURRENCY_COLUMN.fullmatch, names))
        for payee, lowest, highest in _find_difference(sealed, value, only_currencies=not is_named):
            return say.CURRENCIES_MIXED(repr(lowest[:60]), repr(highest[:60]), payee, column)
    return None


def _find_difference(sealed: Sealed, value: Condition, only_currencies: bool = False) -> list[list[str]]:
    """At most one payee whose rows differ in the value, with two of the values."""
    among = f" WHERE sealed_value IN ({_list(CURRENCIES + WORDS)})" * only_currencies
    is_sure = f" AND count(CASE WHEN sealed_value NOT IN ({_list(WORDS)}) THEN 1 END) > 0" * only_currencies
    query: Condition = ["SELECT min(sealed_payee), min(sealed_value), max(sealed_value) FROM (SELECT "]
    query += [*sealed.key, " AS sealed_payee, COALESCE(", *value, ", 'NULL') AS sealed_value"]
    query += [*sealed.rows, f") sealed{among} GROUP BY ", *sealed.exact(sealed.text("sealed_payee"))]
    return sealed.ask([*query, f" HAVING min(sealed_value) <> max(sealed_value){is_sure} LIMIT 1"])


def _list(codes: list[str]) -> str:
    return ", ".join(f"'{code}'" for code in codes)
