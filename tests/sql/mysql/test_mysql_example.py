"""example.sql is a trigger that leasectl writes. LEASE_TEST_WRITE=1 writes it anew."""

import hashlib
import os
import pathlib
import re

from leasectl import YES

EXAMPLE = pathlib.Path(__file__).with_name("example.sql")
WORDS = ("guard", "add", "contract", "--type", "contract", "--columns", "rate", "--print-sql")


def annex_of(database):
    """The suffix of the tables that the database's triggers use."""
    return "_" + hashlib.sha256(database.encode()).hexdigest()[:8]


def test_the_example__is_what_leasectl_prints(bare_shop):
    statements = bare_shop.leasectl(*WORDS).check(YES).out.split("\n//\n")
    (trigger,) = [one for one in statements if re.match(r"CREATE TRIGGER \S+ AFTER update ON `contract`", one)]
    trigger = trigger.replace(annex_of(bare_shop.database.name), annex_of("shop"))
    title = "-- Generated, to read: the trigger on UPDATE, in the database shop, of"
    text = f"{title}\n--   leasectl {' '.join(WORDS)}\n{trigger}\n"
    if os.environ.get("LEASE_TEST_WRITE"):
        EXAMPLE.write_text(text, encoding="utf-8")
    assert EXAMPLE.read_text(encoding="utf-8") == text
