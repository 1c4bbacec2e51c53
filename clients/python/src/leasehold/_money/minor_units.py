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
    digits_after_point = f"{amount:f}".partition(".")[2].rstrip("0")
    return decimals is not None and len(digits_after_point) > decimals
