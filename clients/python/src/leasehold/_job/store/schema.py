"""Creates the client's own tables in the application's database, if they are missing."""

from typing import Any

from ..._db import sql
from ..._errors import LeaseError
from ..transactions import Transactions, is_in_test

JOB_COLUMNS = (
    "run varchar(300), part varchar(160), fence bigint NOT NULL, commits bigint NOT NULL, state varchar(10) NOT NULL, "
    "last_position text, basis text, fences {}text, own_table bigint, newest_table bigint, PRIMARY KEY (run, part)"
)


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
            statement = _definition(driver, transactions.source, table, columns)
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


def _definition(driver: Any, source: object, table: str, columns: str) -> str:
    if sql.dialect(driver) != sql.MYSQL:
        return f"CREATE TABLE IF NOT EXISTS {table} ({columns.format('')})"
    # Creating an ordinary table would commit the transaction that a test means to roll back.
    kind = "TEMPORARY TABLE" if is_in_test(source, driver) else "TABLE"
    return f"CREATE {kind} IF NOT EXISTS {table} ({columns.format('medium')}) ENGINE = InnoDB COLLATE = utf8mb4_bin"
