"""Notes the payees' accounts for a seal, and reads them again for a transfer. Only marks are stored, never a number."""

import hashlib
import re
from typing import Any, NamedTuple

from ... import _messages as messages
from ..._db import sql
from ..output.model_columns import name_of, table_and_key_of
from ..sealing.sealed_rows import SealedRows
from ..store import job_table, schema, shared_sql

DIGEST_CHARACTERS = 16  # A mark has so many characters of a digest, and then the account's last four.
_UNCONFIRMED = "unconfirmed"  # The rows with this `seal` have the job as their `run`.
_REPEATED = "repeated"  # It stands in for the mark of a payee who has several accounts.
_DOES_NOT_FIT = ("22P02", "22003")  # A text is no value of the type, or is out of its range.


class AccountQuery(NamedTuple):
    """A seal's option `account`."""

    text: str
    has_standard_quotes: bool

    @classmethod
    def of(cls, option: object) -> AccountQuery | None:
        if option is None:
            return None
        if isinstance(option, str) and re.search(r"(?is)select\b.*\bpayee\b", option):
            return cls(option.strip().removesuffix(";"), has_standard_quotes=False)
        column = name_of(option)
        table, keys = table_and_key_of(option) if column else ("", [])
        if len(keys) != 1:
            raise ValueError(messages.ACCOUNT_QUERY_INVALID())
        return cls(f"SELECT {keys[0]} AS payee, {column} AS account FROM {table}", has_standard_quotes=True)

    def for_server(self, driver: Any) -> str:
        needs_backticks = self.has_standard_quotes and sql.dialect(driver) == sql.MYSQL
        return self.text.replace('"', "`") if needs_backticks else self.text


class Account(NamedTuple):
    """A payee's present account."""

    number: str | None
    mark: str
    """It is empty if the payee has no account."""


class Accounts:
    """The accounts that a plan's query gives, in the driver's open transaction."""

    def __init__(self, driver: Any, query: str) -> None:
        self._driver = driver
        self._mark = sql.mark_of(driver)
        self._dialect = sql.dialect(driver)
        self._table = job_table.name_of("account")
        self._declared = f"({query if self._mark == '?' else query.replace('%', '%%')}\n) declared"

    def note(self, sealed: SealedRows, run: str, seal: str) -> str | None:
        """Stores the marks of the seal's payees in place of earlier ones. Returns a fault of the list, or None."""
        listing, parameters = sealed.payable_query()
        # A join would be quadratic while the server has no statistics for the period, so both lists are grouped.
        listed = f"SELECT {self._as_text(self._payee_of_key(sealed))} AS payee, 0 AS accounts, NULL AS mark"
        listed += f" FROM ({listing}) listed"
        declared = f"SELECT {self._as_text('payee')}, 1, {self._mark_expression()} FROM {self._declared}"
        mark = f"CASE WHEN sum(accounts) > 1 THEN '{_REPEATED}' ELSE max(mark) END"
        rows = f"({listed} UNION ALL {declared}) payees GROUP BY payee HAVING min(accounts) = 0 AND max(accounts) = 1"
        key = job_table.key_of(run)
        sql.change(self._driver, f"DELETE FROM {self._table} WHERE run = %s AND seal = %s", key, seal)
        insert = f"INSERT INTO {self._table} (run, seal, payee, account) SELECT {self._mark}, {self._mark}, payee"
        sql.rows(self._driver, f"{insert}, {mark} FROM {rows}", [key, seal, *parameters])
        repeated = f"SELECT payee FROM {self._table} WHERE run = %s AND seal = %s AND account = %s LIMIT 1"
        if found := sql.texts(self._driver, repeated, key, seal, _REPEATED):
            sql.change(self._driver, f"DELETE FROM {self._table} WHERE run = %s AND seal = %s", key, seal)
            return messages.ACCOUNT_REPEATED(found[0][0])
        if not self.are_noted(run, seal) and sql.rows(self._driver, f"{listed} LIMIT {self._mark}", [*parameters, 1]):
            return messages.ACCOUNTS_MISSING()
        self._keep_unconfirmed_out(run, seal)
        return None

    def marks_query(self) -> str:
        """Returns a query for each payee, with the mark of the present account."""
        return f"SELECT {self._as_text('payee')} AS payee, {self._mark_expression()} AS mark FROM {self._declared}"

    def note_unconfirmed(self, run: str, payee: str, approved_mark: str) -> None:
        """Until a person has answered the change, later seals of the job get the mark that was approved before it."""
        insert = f"INSERT INTO {self._table} (run, seal, payee, account) VALUES (%s, %s, %s, %s)"
        insert += f" {schema.unless_present(self._driver, 'run')}"
        sql.change(self._driver, insert, _key_of_job(run), _UNCONFIRMED, payee, approved_mark)

    def forget_unconfirmed(self, run: str, payee: str) -> None:
        delete = f"DELETE FROM {self._table} WHERE run = %s AND seal = %s AND payee = %s"
        sql.change(self._driver, delete, _key_of_job(run), _UNCONFIRMED, payee)

    def _keep_unconfirmed_out(self, run: str, seal: str) -> None:
        query = f"SELECT payee, account FROM {self._table} WHERE run = %s AND seal = %s"
        update = f"UPDATE {self._table} SET account = %s WHERE run = %s AND seal = %s AND payee = %s"
        for payee, mark in sql.texts(self._driver, query, _key_of_job(run), _UNCONFIRMED):
            sql.change(self._driver, update, mark, job_table.key_of(run), seal, payee)

    def are_noted(self, run: str, seal: str) -> bool:
        query = f"SELECT 1 FROM {self._table} WHERE run = %s AND seal = %s LIMIT 1"
        return bool(sql.texts(self._driver, query, job_table.key_of(run), seal))

    def read_noted(self, run: str, seal: str, payee: str) -> str:
        query = f"SELECT account FROM {self._table} WHERE run = %s AND seal = %s AND payee = %s"
        rows = sql.texts(self._driver, query, job_table.key_of(run), seal, payee)
        return rows[0][0] if rows else ""

    def read(self, payee: str) -> Account | None:
        """Returns None unless the query has exactly one row for the payee."""
        columns = f"{self._as_text('payee')}, {self._as_text('account', length='')}, {self._mark_expression()}"
        rows = self._look_up(f"SELECT {columns} FROM {self._declared} WHERE payee = {self._mark}", payee)
        texts = [list(map(sql.text_of, row)) for row in rows]
        accounts = [Account(number, mark) for found, number, mark in texts if found == payee]  # MySQL compares loosely.
        return accounts[0] if len(accounts) == 1 else None

    def _look_up(self, query: str, payee: str) -> list[tuple[Any, ...]]:
        """PostgreSQL aborts the transaction if the payee does not fit the column's type. Such a payee has no row."""
        driver = self._driver
        may_abort = self._dialect == sql.POSTGRESQL and (
            not sql.is_autocommit(driver) or sql.status(driver) == sql.OPEN
        )
        if may_abort:
            sql.rows(driver, "SAVEPOINT leasehold_payee")
        try:
            rows = sql.rows(driver, query, [payee])
        except Exception as error:
            if sql.sqlstate(error) not in _DOES_NOT_FIT:
                raise
            rows = []
            if may_abort:
                sql.rows(driver, "ROLLBACK TO leasehold_payee")
        if may_abort:
            sql.rows(driver, "RELEASE leasehold_payee")
        return rows

    def _as_text(self, value: str, length: str = "(200)") -> str:
        """Without a length, MySQL would group the payees as long texts, on its disk."""
        if self._dialect == sql.MYSQL:
            return f"CAST({value} AS CHAR{length} CHARACTER SET utf8mb4) COLLATE utf8mb4_bin"
        if self._dialect == sql.POSTGRESQL:
            return f'CAST({value} AS VARCHAR) COLLATE "C"'
        return f"CAST({value} AS VARCHAR)"

    def _payee_of_key(self, sealed: SealedRows) -> str:
        if sealed.currency is None:
            return "sealed_payee"
        if self._dialect:
            return f"REGEXP_REPLACE({self._as_text('sealed_payee', length='')}, '/[^/]*$', '')"
        self._driver.create_function("leasehold_payee", 1, lambda key: key.rpartition("/")[0])
        return "leasehold_payee(sealed_payee)"

    def _mark_expression(self) -> str:
        if self._dialect:
            return shared_sql.ACCOUNT_MARK_MYSQL if self._dialect == sql.MYSQL else shared_sql.ACCOUNT_MARK
        self._driver.create_function("leasehold_mark", 2, _mark_on_sqlite)
        return "leasehold_mark(payee, CAST(account AS VARCHAR))"


def _key_of_job(run: str) -> str:
    return job_table.key_of("/".join(run.split("/")[:2]))


def _mark_on_sqlite(payee: object, account: str | None) -> str:
    if not account:
        return ""
    return hashlib.sha256(f"{payee}/{account}".encode()).hexdigest()[:DIGEST_CHARACTERS] + account[-4:]
