"""The currencies of ISO 4217, and the smallest amount that each can pay. rules/seals.txt has the rules."""

from decimal import Decimal

# These are the codes of ISO 4217. Those in WORDS are also words, names or countries, so they alone prove no currency.
CURRENCIES = """AED AFN ANG AOA ARS AUD AWG AZN BAM BBD BDT BGN BHD BIF BMD BND BRL BSD BTN BWP BYN BZD CAD CDF CHF CLP
    CNY CRC CVE CZK DJF DKK DOP DZD EGP ERN ETB EUR FJD FKP GBP GHS GIP GMD GNF GTQ GYD HKD HNL HTG HUF IDR ILS INR IQD
    IRR ISK JMD JOD JPY KES KGS KHR KMF KPW KRW KWD KYD KZT LAK LBP LKR LRD LSL LYD MDL MGA MMK MNT MRU MUR MVR MWK MXN
    MYR MZN NAD NGN NIO NOK NPR NZD OMR PAB PGK PKR PLN PYG QAR RSD RWF SAR SBD SCR SDG SEK SGD SHP SRD SSP STN SYP SZL
    THB TJS TMT TND TTD TWD TZS UAH UGX USD UYU UZS VES VND VUV WST XAF XCD XCG XOF XPF YER ZAR ZMW ZWG""".split()
WORDS = "ALL AMD BOB COP CUP GEL MAD MKD MOP PEN PHP RON RUB SLE SOS SVC TOP TRY".split()
DECIMALS = (
    dict.fromkeys(CURRENCIES + WORDS, 2)
    | dict.fromkeys("BIF CLP DJF GNF ISK JPY KMF KRW PYG RWF UGX VND VUV XAF XOF XPF".split(), 0)
    | dict.fromkeys("BHD IQD JOD KWD LYD OMR TND".split(), 3)
)


def has_fraction(amount: Decimal, currency: str) -> bool:
    """Whether the amount has a part of the currency's minor unit. False for a code that ISO 4217 lacks."""
    decimals = DECIMALS.get(currency.upper())
    return decimals is not None and _count_decimals(amount) > decimals


def format_amount(amount: Decimal, currency: str) -> str:
    """Shows the currency's decimals, and more if the amount has more. rules/approvals.txt has examples."""
    decimals = max(DECIMALS.get(currency.upper(), 0), _count_decimals(amount))
    return f"{amount:,.{decimals}f} {currency}".rstrip()


def _count_decimals(amount: Decimal) -> int:
    return len(f"{amount:f}".partition(".")[2].rstrip("0"))
