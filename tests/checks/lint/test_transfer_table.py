# ctest: LABEL unit TIMEOUT 60
"""Whichever of leasectl and the two clients creates leasehold_transfer, the others can use it."""

import re

from pages import ROOT

SOURCES = [
    "coordinator/report/queries/transfer_table.sql",
    "clients/python/src/leasehold/_db/transfers.py",
    "clients/java/client/src/main/java/leasehold/internal/job/TransferTables.java",
]


def test_columns__are_the_same_everywhere():
    texts = [re.sub(r'["+\s]+', " ", (ROOT / source).read_text(encoding="utf-8")) for source in SOURCES]
    columns = [re.findall(r"run varchar\(\d+\), payee .*?PRIMARY KEY \(.*?\)", text) for text in texts]
    assert len(columns[0]) == 1 and columns == [columns[0]] * len(SOURCES)
