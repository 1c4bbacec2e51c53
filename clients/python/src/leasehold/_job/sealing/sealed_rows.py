"""Lists and digests whom a period pays, and how much. clients/records.md defines the digest."""

import contextlib
import functools
import hashlib
from typing import Any

from ..._basis import digest
from ..._db import sql
from ..calendar import Period
from ..output.entries import Name, Sql, condition_in, expression_of, joined
from ..output.output import Output
from ..output.table_usage import bare_name
from ..store import job_table
from ..store.plan import Plan

# The servers raise these errors for a query that has both an aggregate and a bare column, but no GROUP BY.
_UNGROUPED_POSTGRESQL, _UNGROUPED_MYSQL = "42803", 1140

Query = tuple[str, list[object]]
"""A query's text, and its parameters."""


class SealedRows:
    """The rows that a plan's seal covers, in the driver's open transaction.

    In the queries, a line break follows the user's SQL, in case that ends with a comment.
    """

    def __init__(self, driver: Any, run: str, plan: Plan, period: Period | None = None) -> None:
        """Without `period`, the bounds are those that the plan has recorded."""
        assert plan.seal_columns
        self._driver = driver
        self._dialect = sql.dialect(driver)
        self._run = run
        self._has_statement = plan.has_statement
        self.output = Output(plan.output, period or plan.period(run.split("/", 2)[2]))
        self.columns = plan.seal_columns
        self.payee = expression_of(self.columns.payee)
        self.amount = expression_of(self.columns.amount)
        self.currency = None if self.columns.currency is None else expression_of(self.columns.currency)
        entries = self.output.entries.values()
        self._table = next(entry.table for entry in entries if entry.table.bare == bare_name(self.columns.table))
        self.from_rows: Sql = ["\nFROM ", self._table, " WHERE (", *condition_in(entries, self._table), ")"]
        """The clauses FROM and WHERE of a query for the period's rows in the sealed table."""

    def digest(self, copy: Query | None = None) -> str:
        """Computes the seal. If `copy` is given, the payees and amounts come from it instead of the output."""
        if self._has_statement:
            return self.digest_with_statement(self._digest_of_output(None), copy)
        return self._digest_of_output(copy)

    def digest_with_statement(self, digest_of_output: str, copy: Query | None = None) -> str:
        """The seal of a period with a statement covers both what was earned and what leaves."""
        payable = digest.of_query(self._driver, *(copy or self.payable_query()))
        return hashlib.sha256(f"{digest_of_output}\n{payable}".encode()).hexdigest()

    def _digest_of_output(self, copy: Query | None) -> str:
        queries = [copy or self.listing_query()]
        if self.columns.also:
            also = joined(", ", [[expression_of(column)] for column in self.columns.also])
            queries.append(self.render(["SELECT ", self.payee, ", ", *also, *self.from_rows]))
        lines = [self._run, *(digest.of_query(self._driver, *query) for query in queries)]
        return hashlib.sha256("\n".join(lines).encode()).hexdigest()

    def execute(self, statement: Sql) -> list[list[Any]]:
        return [list(map(sql.text_of, row)) for row in self.output.execute(self._driver, statement)]

    # ---- the list ----

    @functools.cached_property
    def listing(self) -> Sql:
        """A query for each transfer's key and amount as text, named sealed_payee and sealed_amount."""
        return self._listing_with([])

    def listing_with_values(self) -> Sql:
        """Returns the listing with each amount also as a double, named sealed_value."""
        return self._listing_with([", (", self.amount, "\n) + 0e0 AS sealed_value"])

    def listing_query(self) -> Query:
        return self.render(self.listing)

    def payable_query(self) -> Query:
        """Returns a query for what the period pays, with the columns of `listing`. A statement may have changed it."""
        if not self._has_statement:
            return self.listing_query()
        rows = f"{job_table.name_of('statement')} WHERE run = {sql.mark_of(self._driver)} AND paid <> '0'"
        return f"SELECT payee AS sealed_payee, paid AS sealed_amount FROM {rows}", [job_table.key_of(self._run)]

    def read_payable(self) -> list[list[Any]]:
        return [list(map(sql.text_of, row)) for row in sql.rows(self._driver, *self.payable_query())]

    def query_of_transfer(self, key: str) -> Query:
        """Returns a query for all columns of one transfer's rows."""
        text, parameters = self.render(["SELECT *", *self.from_rows, " AND ", *self.key])
        return f"{text} = {sql.mark_of(self._driver)}", [*parameters, key]

    @functools.cached_property
    def is_aggregate(self) -> bool:
        """Whether the amount combines several rows. The server decides: only an aggregate makes a row of no rows."""
        if isinstance(self.amount, Name):
            return False
        is_postgresql = self._dialect == sql.POSTGRESQL
        if is_postgresql:
            self.execute(["SAVEPOINT leasehold_seal"])
        try:
            return bool(self.execute(["SELECT ", self.amount, *self.from_rows, " AND 1 = 0"]))
        except Exception as error:
            if sql.sqlstate(error) != _UNGROUPED_POSTGRESQL and sql.number_of(error) != _UNGROUPED_MYSQL:
                raise
            if is_postgresql:
                self.execute(["ROLLBACK TO SAVEPOINT leasehold_seal"])
            return True

    def _listing_with(self, more_columns: Sql) -> Sql:
        amounts: Sql = [*self.as_text(self.amount), " AS sealed_amount", *more_columns]
        if not self.is_aggregate:
            return ["SELECT ", *self.key, " AS sealed_payee, ", *amounts, *self.from_rows]
        return ["SELECT min(", *self.key, ") AS sealed_payee, ", *amounts, *self.from_rows, *self._grouping()]

    def _grouping(self) -> Sql:
        grouping: Sql = [" GROUP BY ", self.payee]
        if self.currency:
            grouping += ["\n, ", self.currency]
        # The exact key is added only if the collation would merge two payees. It changes the server's query plan,
        # which may round a sum differently, and so break a stored seal.
        exact_key = self.exact(self.key)
        merges_payees: Sql = [" HAVING min(", *exact_key, ") <> max(", *exact_key, ")"]
        if self.execute(["SELECT 1", *self.from_rows, *grouping, *merges_payees, " LIMIT 1"]):
            grouping += [", ", *exact_key]
        return grouping

    # ---- expressions ----

    @property
    def key(self) -> Sql:
        """The text that names a row's transfer: the payee, and after a slash the currency if the seal has one."""
        payee = self.as_text(self.payee)
        if self.currency is None:
            return payee
        if self._dialect == sql.MYSQL:
            return ["CONCAT(", *payee, ", '/', ", *self.as_text(self.currency), ")"]
        return ["(", *payee, " || '/' || ", *self.as_text(self.currency), ")"]

    def as_text(self, value: str | Name) -> Sql:
        if self._dialect == sql.MYSQL:
            return ["CAST(", value, "\nAS CHAR CHARACTER SET utf8mb4) COLLATE utf8mb4_bin"]
        return ["CAST(", value, "\nAS VARCHAR)"]

    def exact(self, text: Sql) -> Sql:
        """Makes a text compare byte by byte. A collation may ignore case, accents or trailing spaces."""
        if self._dialect == sql.MYSQL:
            return ["CAST(", *text, " AS BINARY)"]
        if self._dialect == sql.POSTGRESQL:
            return [*text, ' COLLATE "C"']
        return [*text, " || ''"]

    def without_final_zeros(self, text: str) -> str:
        return f"TRIM(TRAILING '0' FROM {text})" if self._dialect else f"rtrim({text}, '0')"

    # ---- the table's columns ----

    def read_column_names(self) -> list[str]:
        """Asks the server's catalog, because the login may lack the privilege to read some of the columns."""
        if self._dialect == sql.POSTGRESQL:
            query = "SELECT attname FROM pg_attribute WHERE attrelid = %s::regclass AND attnum > 0 AND NOT attisdropped"
            return [name for (name,) in sql.rows(self._driver, query, [self._table_text])]
        if self._dialect == sql.MYSQL:
            return list(self._read_mysql_types())
        with contextlib.closing(self._driver.cursor()) as cursor:
            cursor.execute(f"SELECT * FROM {self._table_text} WHERE 1 = 0")
            return [column[0] for column in cursor.description]

    def read_float_columns(self) -> set[str]:
        """Returns MySQL's FLOAT columns in lower case. Other servers lose no digit when they write a float as text."""
        if self._dialect != sql.MYSQL:
            return set()
        return {name.lower() for name, data_type in self._read_mysql_types().items() if data_type.startswith("float")}

    def _read_mysql_types(self) -> dict[str, str]:
        columns = sql.rows(self._driver, f"SHOW COLUMNS FROM {self._table_text}")
        return {sql.text_of(name): sql.text_of(data_type) for name, data_type, *_ in columns}

    @property
    def _table_text(self) -> str:
        text, _ = self.output.render([self._table], self._dialect, "?")
        return text

    def render(self, query: Sql) -> Query:
        return self.output.render(query, self._dialect, sql.mark_of(self._driver))
