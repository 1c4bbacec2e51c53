"""The seal: a digest of whom a period pays, and how much. docs/reference/job-record.md defines it."""

import hashlib
import re
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any

from .._basis import digest
from .._db import sql
from .._types import OutputColumn
from .._wire import Json
from .calendar import Period
from .entries import Condition, column_text, expression_of, parse, rows_in, table_in
from .output import Output

_SUM = re.compile(r"(?i)\s*SUM\s*\(")


@dataclass(frozen=True)
class Seal:
    """The columns of a job's output that a release sends. Each is a model's field, a SQLAlchemy column, or SQL.

    `payee` identifies a row within the period, and must not be an account number, because it appears in Kafka.
    `amount` may be "SUM(amount)" if a payee has several rows. `also` has further columns that must not change.
    """

    _: KW_ONLY
    payee: OutputColumn
    amount: OutputColumn
    also: Sequence[OutputColumn] = ()

    def _describe(self, output: Sequence[str]) -> Json:
        """As a plan stores it."""
        also = self.also if isinstance(self.also, list | tuple) else [self.also]
        payee, amount, *more = (
            one if isinstance(one, str) else column_text(one) for one in (self.payee, self.amount, *also)
        )
        if not output:
            raise ValueError("a seal covers a job's declared output, so the job needs output=")
        if not all(one.strip() for one in (payee, amount, *more)) or payee == amount:
            raise ValueError("a seal needs a payee and an amount, which are different columns")
        return {"table": table_in(output, f"{payee} {amount}"), "payee": payee, "amount": amount, "also": more}


class Sealed:
    """The sealed columns of one period, as its plan describes them. Each method is part of an open transaction."""

    def __init__(self, run: str, plan: Json, period: Period) -> None:
        self._run, self._columns, self._output = run, plan["sealing"], Output(plan["output"], period)
        table, rows = rows_in(parse(plan["output"]).values(), self._columns["table"])
        self._rows: Condition = [" FROM ", table, " WHERE ", *rows]

    def amounts(self, driver: Any) -> tuple[str, list[object]]:
        """A query for each payee and amount as text, and its parameters."""
        is_mysql = sql.dialect(driver) == sql.MYSQL
        text = " AS CHAR CHARACTER SET utf8mb4) COLLATE utf8mb4_bin" if is_mysql else " AS VARCHAR)"
        payee, amount = expression_of(self._columns["payee"]), expression_of(self._columns["amount"])
        grouping: Condition = [" GROUP BY ", payee] if _SUM.match(self._columns["amount"]) else []
        pieces = ["SELECT CAST(", payee, f"{text} AS sealed_payee, CAST(", amount, f"{text} AS sealed_amount"]
        return self._output.render([*pieces, *self._rows, *grouping], sql.dialect(driver), sql.mark_of(driver))

    def digest(self, driver: Any, amounts: tuple[str, Sequence[object]] | None = None) -> str:
        """`amounts` reads a copy of the payees and amounts in place of the output's."""
        queries = [amounts or self.amounts(driver)]
        if also := self._columns["also"]:
            columns = [piece for one in (self._columns["payee"], *also) for piece in (", ", expression_of(one))]
            pieces: Condition = ["SELECT ", *columns[1:], *self._rows]
            queries.append(self._output.render(pieces, sql.dialect(driver), sql.mark_of(driver)))
        lines = [self._run, *(digest.of_query(driver, *query) for query in queries)]
        return hashlib.sha256("\n".join(lines).encode()).hexdigest()
