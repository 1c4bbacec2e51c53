"""Finds an output column that cannot hold a period's name such as 2026-11, because the column is numeric."""

import re

from ... import _messages as messages
from ..._db import sql
from ..calendar import Period
from ..output.entries import OutputEntry, label_of
from ..output.output import Output
from ..spec import JobSpec
from ..transactions import Transactions

_DASHED_NAME = re.compile(r"\d{4}(-\d\d){1,2}")
_NOT_A_NUMBER_POSTGRESQL = "22P02"


def find_wrong_format(job: JobSpec, period: Period, transactions: Transactions) -> str | None:
    """Describes such a column. Any other fault of an entry is left to the attempt, which counts the output."""
    if not _DASHED_NAME.fullmatch(period.name):
        return None
    output = Output(job.output, period)
    for text, entry in output.entries.items():
        if entry.period_column and _rejects_name(output, entry, transactions):
            return messages.PERIOD_FORMAT(label_of(text), period.name, period.name.replace("-", ""))
    return None


def _rejects_name(output: Output, entry: OutputEntry, transactions: Transactions) -> bool:
    try:
        with transactions.on_driver() as driver:
            output.execute(driver, ["SELECT 1 FROM ", entry.table, " WHERE ", *entry.condition, "\nLIMIT 0"])
            return bool(output.find_conversion(driver, entry))
    except Exception as error:
        return sql.sqlstate(error) == _NOT_A_NUMBER_POSTGRESQL
