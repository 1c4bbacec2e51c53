"""Which deployments change the digest of a job's code."""

import importlib
import sys
import types

import pytest

from leasehold._job.code_digest import _read_settings, digest_of

FILES = {
    "__init__": "",
    "jobs": """
import functools
from shop import tables
from shop.constants import FEE
lazy from shop.taxes import TAXES
from shop.models import Sale
calls = 0
@functools.cache
def share_of(amount, extra=1):
    return amount * FEE * tables.RATES["gold"] * TAXES["income"] + extra
def pay(chunk):
    from .lazy import rounded
    return rounded(share_of(Sale(chunk).seller.bonus) + calls)
def unrelated():
    return "a page"
""",
    "constants": "FEE = 7\nOTHER = 8",
    "tables": 'RATES = {"gold": 0.7}',
    "taxes": "TAXES = frozendict(income=0.033)",
    "lazy": "def rounded(amount):\n    return round(amount, 2)",
    "models": """
class Sale:
    def __init__(self, seller):
        self.seller = seller or 3
class Seller:
    @property
    def bonus(self):
        return 100
    def __str__(self):
        return "a seller"
""",
}


def digest_in(folder, old="", new=""):
    (folder / "shop").mkdir(parents=True)
    for name, text in FILES.items():
        (folder / "shop" / f"{name}.py").write_text(text.replace(old, new))
    sys.path.insert(0, str(folder))
    try:
        return digest_of([importlib.import_module("shop.jobs").pay])
    finally:
        sys.path.remove(str(folder))
        for name in [name for name in sys.modules if name.partition(".")[0] == "shop"]:
            del sys.modules[name]


@pytest.mark.parametrize(
    ("old", "new", "is_other_code"),
    [
        ("+ extra", "- extra", True),
        ("extra=1", "extra=2", True),
        ("FEE = 7", "FEE = 6", True),
        ("0.7", "0.6", True),
        ("0.033", "0.088", True),
        ("amount, 2)", "amount, 0)", True),
        ("return 100", "return 200", True),
        ("or 3", "or 4", True),
        ("calls = 0", "\n\n# This moves each line.\ncalls = 5", False),
        ("calls = 0", "calls = len(TAXES)", False),
        ("OTHER = 8", "OTHER = 9", False),
        ("a page", "another page", False),
        ("a seller", "a vendor", False),
        ("import functools", "import functools, shop.lazy", False),
    ],
)
def test_deployment(tmp_path, old, new, is_other_code):
    assert any(old in text for text in FILES.values())
    assert (digest_in(tmp_path / "before") != digest_in(tmp_path / "after", old, new)) == is_other_code


@pytest.mark.parametrize(
    ("other", "is_other_code"),
    [({"fees": [3], "host": "a"}, True), ({"fee": [2], "host": "a"}, True), ({"fees": [2], "host": "b"}, False)],
)
def test_setting_that_is_a_dict__counts_with_its_numbers(other, is_other_code):
    def read(value):
        return _read_settings(types.SimpleNamespace(_wrapped=types.SimpleNamespace(PAYROLL=value)))

    assert (read({"fees": [2], "host": "a"}) != read(other)) == is_other_code


@pytest.mark.parametrize(
    ("text", "counts"), [("0.25", True), ("1,500", True), ("3.3%", True), ("10.0.0.7", False), ("web-2", False)]
)
def test_setting_that_is_a_text__counts_if_it_is_a_number(text, counts):
    settings = types.SimpleNamespace(_wrapped=types.SimpleNamespace(FEES={"new": text}))
    assert _read_settings(settings) == {"FEES": {"new": text if counts else None}}
