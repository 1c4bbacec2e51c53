# ctest: LABEL unit TIMEOUT 60
"""Whichever of leasectl and the two clients creates the tables of transfers, the others can use them."""

import re

import pytest

from pages import ROOT

CLIENTS = [
    "clients/python/src/leasehold/_money/tables.py",
    "clients/java/client/src/main/java/leasehold/internal/money/TransferTables.java",
]


@pytest.mark.parametrize("table", ["transfer", "due", "return"])
def test_columns__are_the_same_everywhere(table):
    def text_of(source):
        return re.sub(r'["+\s]+', " ", (ROOT / source).read_text(encoding="utf-8"))

    columns = re.search(
        r"run varchar.*?PRIMARY KEY \(.*?\)", text_of(f"coordinator/cli/appdb/queries/{table}_table.sql")
    )[0]
    assert [source for source in CLIENTS if columns not in text_of(source)] == []
