"""The smallest amount that each currency of ISO 4217 can pay. rules/seals.txt has the rules."""

from decimal import Decimal

from .._job.sealing.seal_faults import CURRENCIES, WORDS

_DECIMALS = (
    dict.fromkeys(CURRENCIES + WORDS, 2)
    | dict.fromkeys("BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX VND VUV XAF XOF XPF".split(), 0)
    | dict.fromkeys("BHD IQD JOD KWD LYD OMR TND".split(), 3)
)


def has_fraction(amount: Decimal, currency: str) -> bool:
    """Whether the amount has a part of the currency's minor unit. False for a code that ISO 4217 lacks."""
    decimals = _DECIMALS.get(currency.upper())
    return decimals is not None and _count_decimals(amount) > decimals


def format_amount(amount: Decimal, currency: str) -> str:
    """Shows the currency's decimals, and more if the amount has more. rules/approvals.txt has examples."""
    decimals = max(_DECIMALS.get(currency.upper(), 0), _count_decimals(amount))
    return f"{amount:,.{decimals}f} {currency}".rstrip()


def _count_decimals(amount: Decimal) -> int:
    return len(f"{amount:f}".partition(".")[2].rstrip("0"))
