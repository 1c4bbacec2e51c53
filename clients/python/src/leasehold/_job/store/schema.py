"""Creates the client's own tables in the application's database, if they are missing."""

from collections.abc import Iterable
from typing import Any

from ... import _backend
from ... import _messages as messages
from ..._db import sql
from ..._errors import LeaseError
from ..transactions import Transactions, is_in_test
from . import job_table, shared_sql

JOB_COLUMNS = (
    "run varchar(300), part varchar(160), fence bigint NOT NULL, commits bigint NOT NULL, state varchar(10) NOT NULL, "
    "last_position text, basis text, fences {}text, own_table bigint, newest_table bigint, PRIMARY KEY (run, part)"
)
BOOKS = ("approval", "account", "entry", "statement")
"""The tables of shared_sql.py that a job uses before any release."""


def create_tables(transactions: Transactions, tables: Iterable[str], needed_by: str) -> None:
    """If the login may not create them, one error has all the statements, so that a DBA is asked only once."""
    refusals = []
    for table in tables:
        try:
            create_table(transactions, job_table.name_of(table), shared_sql.COLUMNS[table], needed_by)
        except LeaseError as refusal:
            refusals.append(refusal)
    if refusals:
        raise LeaseError("; ".join(map(str, refusals))) from refusals[0].__cause__


def require_books(driver: Any) -> None:
    """Raises if `leasectl apply` has not made the tables. In a test or on SQLite, it makes them itself."""
    is_test = _backend.current.may_share_transaction
    for table in BOOKS:
        name = job_table.name_of(table)
        if can_read(driver, name):
            continue
        if sql.dialect(driver) and not is_test:
            raise LeaseError(messages.BOOKS_MISSING(name))
        sql.rows(driver, _definition(driver, name, shared_sql.COLUMNS[table], is_temporary=True))


def can_read(driver: Any, table: str) -> bool:
    """On PostgreSQL this asks for the privilege, because a failed statement would end the transaction."""
    if sql.dialect(driver) == sql.POSTGRESQL:
        return bool(sql.texts(driver, "SELECT 1 WHERE has_table_privilege(to_regclass(%s), 'SELECT')", table))
    try:
        sql.rows(driver, f"SELECT 1 FROM {table} LIMIT 0")
    except Exception as error:
        if not is_missing(error):
            raise
        return False
    return True


def unless_present(driver: Any, column: str) -> str:
    """Returns the clause with which an INSERT skips a row whose key exists. `column` is any of the table's."""
    if sql.dialect(driver) == sql.MYSQL:
        return f"ON DUPLICATE KEY UPDATE {column} = {column}"
    return "ON CONFLICT DO NOTHING"


def create_table(transactions: Transactions, table: str, columns: str, needed_by: str) -> None:
    """Creates the table unless it exists. In `columns`, {} marks a text that MySQL must make a mediumtext."""
    try:
        _probe(transactions, table)
        return
    except Exception as error:
        if not is_missing(error):
            raise
    statement = cause = ""
    try:
        with transactions.on_driver() as driver:
            is_temporary = sql.dialect(driver) == sql.MYSQL and is_in_test(transactions.source, driver)
            statement = _definition(driver, table, columns, is_temporary=is_temporary)
            sql.rows(driver, statement)
    except Exception as error:
        # The table may exist all the same: another host may have been faster, and MySQL commits DDL by itself.
        cause = sql.message_of(error).splitlines()[0]
    try:
        _probe(transactions, table)
    except Exception as error:
        raise LeaseError(
            f"{needed_by} cannot use the table {table}: {cause or sql.message_of(error)}. Run 'leasectl apply', or "
            f"create the table and grant SELECT, INSERT, UPDATE and DELETE on it: {statement}"
        ) from error


def is_missing(error: Exception) -> bool:
    """Whether a statement has failed because its table does not exist, or because this login may not use it."""
    if sql.sqlstate(error) in ("42P01", "42501") or sql.number_of(error) in (1142, 1146):
        return True
    return "no such table" in str(error)  # SQLite has no code for this.


def _probe(transactions: Transactions, table: str) -> None:
    with transactions.on_driver() as driver:
        sql.rows(driver, f"SELECT 1 FROM {table} LIMIT 0")


def _definition(driver: Any, table: str, columns: str, *, is_temporary: bool) -> str:
    """On MySQL, creating an ordinary table would commit the transaction that a test means to roll back."""
    if sql.dialect(driver) != sql.MYSQL:
        return f"CREATE TABLE IF NOT EXISTS {table} ({columns.format('')})"
    kind = "TEMPORARY TABLE" if is_temporary else "TABLE"
    return f"CREATE {kind} IF NOT EXISTS {table} ({columns.format('medium')}) ENGINE = InnoDB COLLATE = utf8mb4_bin"
