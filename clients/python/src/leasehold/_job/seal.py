"""The seal: a digest of whom a period pays, and how much. docs/reference/job-record.md defines it."""

import contextlib
import functools
import hashlib
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any

from .. import _say as say
from .._basis import digest
from .._db import sql
from .._types import OutputColumn
from .._wire import Json
from .calendar import Period
from .output.entries import Condition, Name, column_text, expression_of, parse, rows_in, table_in
from .output.output import Output

# A query that has both an aggregate and a bare column, and no GROUP BY.
_UNGROUPED_POSTGRESQL, _UNGROUPED_MYSQL = "42803", 1140


@dataclass(frozen=True)
class Seal:
    """The columns of a job's output that a release sends. Each is a model's field, a SQLAlchemy column, or SQL.

    `payee` identifies a row within the period, and must not be an account number, because it appears in Kafka.
    If a payee has several rows, `amount` is an aggregate of them, such as "SUM(amount)" or "ROUND(SUM(amount))".
    With `currency`, a payee gets one transfer for each currency, and no sum mixes them. `also` has further columns that
    must not change.
    """

    _: KW_ONLY
    payee: OutputColumn
    amount: OutputColumn
    currency: OutputColumn | None = None
    also: Sequence[OutputColumn] = ()

    def _describe(self, output: Sequence[str]) -> Json:
        """As a plan stores it."""
        also = self.also if isinstance(self.also, list | tuple) else [self.also]
        payee, amount, *more = map(_text_of, (self.payee, self.amount, *also))
        currency = {} if self.currency is None else {"currency": _text_of(self.currency)}
        if not output:
            raise ValueError(say.SEAL_WITHOUT_OUTPUT())
        if not all(one.strip() for one in (payee, amount, *more, *currency.values())) or payee == amount:
            raise ValueError(say.SEAL_INVALID())
        table = table_in(output, f"{payee} {amount}")
        return {"table": table, "payee": payee, "amount": amount, "also": more} | currency


def _text_of(column: OutputColumn) -> str:
    return column if isinstance(column, str) else column_text(column)


class Sealed:
    """The sealed columns of one period, as its plan describes them, in the driver's open transaction."""

    def __init__(self, driver: Any, run: str, plan: Json, period: Period) -> None:
        self._driver, self._dialect, self._run = driver, sql.dialect(driver), run
        self.columns, self._output = plan["sealing"], Output(plan["output"], period)
        self.payee, self.amount = expression_of(self.columns["payee"]), expression_of(self.columns["amount"])
        self.currency = expression_of(self.columns["currency"]) if "currency" in self.columns else None
        self._table, rows = rows_in(parse(plan["output"]).values(), self.columns["table"])
        self.rows: Condition = ["\nFROM ", self._table, " WHERE (", *rows, ")"]

    def text(self, value: str | Name) -> Condition:
        """The line break ends a comment."""
        is_mysql = self._dialect == sql.MYSQL
        return ["CAST(", value, "\nAS CHAR CHARACTER SET utf8mb4) COLLATE utf8mb4_bin" if is_mysql else "\nAS VARCHAR)"]

    def exact(self, text: Condition) -> Condition:
        """For comparisons, because a collation may ignore case, accents or trailing spaces."""
        if self._dialect == sql.MYSQL:
            return ["CAST(", *text, " AS BINARY)"]
        return [*text, ' COLLATE "C"' if self._dialect else " || ''"]

    @property
    def key(self) -> Condition:
        """The text that names a row's transfer: the payee, and after a slash the currency."""
        payee = self.text(self.payee)
        if self.currency is None:
            return payee
        if self._dialect == sql.MYSQL:
            return ["CONCAT(", *payee, ", '/', ", *self.text(self.currency), ")"]
        return ["(", *payee, " || '/' || ", *self.text(self.currency), ")"]

    def ask(self, query: Condition) -> list[list[Any]]:
        return [list(map(sql.text_of, row)) for row in sql.rows(self._driver, *self._render(query))]

    @functools.cached_property
    def is_aggregate(self) -> bool:
        """The server decides: only an aggregate makes a row of no rows."""
        if isinstance(self.amount, Name):
            return False
        is_postgresql = self._dialect == sql.POSTGRESQL
        if is_postgresql:
            self.ask(["SAVEPOINT leasehold_seal"])
        try:
            return bool(self.ask(["SELECT ", self.amount, *self.rows, " AND 1 = 0"]))
        except Exception as error:
            if sql.sqlstate(error) != _UNGROUPED_POSTGRESQL and sql.number_of(error) != _UNGROUPED_MYSQL:
                raise
            if is_postgresql:
                self.ask(["ROLLBACK TO SAVEPOINT leasehold_seal"])
            return True

    @functools.cached_property
    def listing(self) -> Condition:
        """A query for each payee and amount as text."""
        return self._list([])

    def listing_with_values(self) -> Condition:
        """The listing, with each amount also as a double."""
        return self._list([", (", self.amount, "\n) + 0e0 AS sealed_value"])

    def _list(self, more_columns: Condition) -> Condition:
        payee, amounts = self.key, [*self.text(self.amount), " AS sealed_amount", *more_columns, *self.rows]
        if not self.is_aggregate:
            return ["SELECT ", *payee, " AS sealed_payee, ", *amounts]
        exact = self.exact(self.key)
        grouping: Condition = [" GROUP BY ", self.payee, *(["\n, ", self.currency] if self.currency else [])]
        # Only where it is needed, because another plan may round a sum otherwise, and so change a stored seal.
        if self.ask(["SELECT 1", *self.rows, *grouping, " HAVING min(", *exact, ") <> max(", *exact, ") LIMIT 1"]):
            grouping += [", ", *exact]
        return ["SELECT min(", *payee, ") AS sealed_payee, ", *amounts, *grouping]

    def read_column_names(self) -> list[str]:
        """From the catalog, because the login may not read all of them."""
        table = self._output.render([self._table], self._dialect, "?")[0]
        if self._dialect == sql.POSTGRESQL:
            query = "SELECT attname FROM pg_attribute WHERE attrelid = %s::regclass AND attnum > 0 AND NOT attisdropped"
            return [name for (name,) in sql.rows(self._driver, query, [table])]
        if self._dialect == sql.MYSQL:
            return [sql.text_of(row[0]) for row in sql.rows(self._driver, f"SHOW COLUMNS FROM {table}")]
        with contextlib.closing(self._driver.cursor()) as cursor:
            cursor.execute(f"SELECT * FROM {table} WHERE 1 = 0")
            return [column[0] for column in cursor.description]

    def read_float_columns(self) -> set[str]:
        """The names of the table's FLOAT columns in lower case, on MySQL. Other servers write all digits."""
        if self._dialect != sql.MYSQL:
            return set()
        table = self._output.render([self._table], self._dialect, "?")[0]
        columns = [map(sql.text_of, row[:2]) for row in sql.rows(self._driver, f"SHOW COLUMNS FROM {table}")]
        return {name.lower() for name, data_type in columns if data_type.startswith("float")}

    def amounts(self) -> tuple[str, list[object]]:
        """The listing, and its parameters."""
        return self._render(self.listing)

    def rows_of(self, key: str) -> tuple[str, list[object]]:
        """A query for all columns of one transfer's rows, and its parameters."""
        query, parameters = self._render(["SELECT *", *self.rows, " AND ", *self.key])
        return f"{query} = {sql.mark_of(self._driver)}", [*parameters, key]

    def digest(self, amounts: tuple[str, Sequence[object]] | None = None) -> str:
        """`amounts` reads a copy of the payees and amounts in place of the output's."""
        queries = [amounts or self.amounts()]
        if also := self.columns["also"]:
            columns = [piece for one in also for piece in (", ", expression_of(one))]
            queries.append(self._render(["SELECT ", self.payee, *columns, *self.rows]))
        lines = [self._run, *(digest.of_query(self._driver, *query) for query in queries)]
        return hashlib.sha256("\n".join(lines).encode()).hexdigest()

    def _render(self, query: Condition) -> tuple[str, list[object]]:
        return self._output.render(query, self._dialect, sql.mark_of(self._driver))
