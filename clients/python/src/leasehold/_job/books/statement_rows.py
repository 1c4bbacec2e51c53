"""One period's rows in leasehold_statement, and the ranges of payees in which they are read."""

from collections.abc import Sequence
from typing import Any, NamedTuple

from ..._db import sql
from ..sealing.sealed_rows import Query
from ..store import job_table

PAGE = 500


class StatementRow(NamedTuple):
    """The fields are named like the columns."""

    payee: str
    brought: str
    corrections: str
    earned: str
    paid: str
    carried: str


class PayeeRange(NamedTuple):
    """The payees after one, and up to another, in the database's order."""

    after: str
    last: str | None = None
    """None stands for the end."""

    @property
    def condition(self) -> str:
        return "payee > %s" if self.last is None else "payee > %s AND payee <= %s"

    @property
    def values(self) -> list[str]:
        return [self.after] if self.last is None else [self.after, self.last]

    def narrowed(self, driver: Any, rows: str, *values: object) -> PayeeRange:
        """Returns the range's beginning that has about a page of those rows. `rows` is a table and a WHERE clause."""
        query = f"SELECT payee FROM {rows} AND {self.condition} ORDER BY payee LIMIT 1 OFFSET {PAGE - 1}"
        found = sql.texts(driver, query, *values, *self.values)
        return self._replace(last=found[0][0]) if found else self


class StatementRows:
    """It works in the driver's open transaction."""

    def __init__(self, driver: Any, run: str) -> None:
        self._driver = driver
        self._run = job_table.key_of(run)
        self._table = job_table.name_of("statement")

    def exist(self) -> bool:
        return bool(self.read("1 = 1 LIMIT 1"))

    def read(self, condition: str, *values: object) -> list[StatementRow]:
        query = f"SELECT {', '.join(StatementRow._fields)} FROM {self._table} WHERE run = %s AND {condition}"
        return [StatementRow(*row) for row in sql.texts(self._driver, query, self._run, *values)]

    def payable_query(self) -> Query:
        """Returns a query for what the rows pay, with the columns of a sealed list."""
        rows = f"{self._table} WHERE run = {sql.mark_of(self._driver)}"
        return f"SELECT payee AS sealed_payee, paid AS sealed_amount FROM {rows}", [self._run]

    def owing_query(self, listing: Query) -> Query:
        """Returns a query for those of the listed payees for whom the rows carry a debt."""
        text, parameters = listing
        own_row = f"{self._table} s WHERE s.run = {sql.mark_of(self._driver)} AND s.payee = listed.payee"
        query = f"SELECT payee FROM ({text}) listed WHERE (SELECT substr(s.carried, 1, 1) FROM {own_row}) = '-'"
        return query, [*parameters, self._run]

    def narrow(self, payees: PayeeRange) -> PayeeRange:
        return payees.narrowed(self._driver, f"{self._table} WHERE run = %s", self._run)

    def insert_earned(self, listing: Query) -> None:
        """Each payee gets a row that pays what was earned. Most rows need no further write."""
        text, parameters = listing
        values = f"{sql.mark_of(self._driver)}, sealed_payee, '0', '0', sealed_amount, sealed_amount, '0'"
        insert = f"INSERT INTO {self._table} (run, {', '.join(StatementRow._fields)})"
        sql.rows(self._driver, f"{insert} SELECT {values} FROM ({text}) sealed", [self._run, *parameters])

    def write(self, rows: Sequence[StatementRow]) -> None:
        if not rows:
            return
        changing = ("brought", "corrections", "paid", "carried")
        if sql.dialect(self._driver) == sql.MYSQL:
            conflict = "ON DUPLICATE KEY UPDATE " + ", ".join(f"{name} = VALUES({name})" for name in changing)
        else:
            assignments = ", ".join(f"{name} = EXCLUDED.{name}" for name in changing)
            conflict = f"ON CONFLICT (run, payee) DO UPDATE SET {assignments}"
        marks = ", ".join(["(%s, %s, %s, %s, %s, %s, %s)"] * len(rows))
        insert = f"INSERT INTO {self._table} (run, {', '.join(StatementRow._fields)}) VALUES {marks} {conflict}"
        sql.change(self._driver, insert, *(value for row in rows for value in (self._run, *row)))

    def move_to(self, other: StatementRows) -> None:
        sql.change(self._driver, f"UPDATE {self._table} SET run = %s WHERE run = %s", other._run, self._run)

    def delete(self) -> None:
        sql.change(self._driver, f"DELETE FROM {self._table} WHERE run = %s", self._run)
