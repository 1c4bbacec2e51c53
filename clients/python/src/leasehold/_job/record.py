"""What a period has committed, in the table leasehold_job beside the output. docs/jobs.md describes the table.

Each write names the fence that it expects, so the database refuses an attempt that has a successor.
"""

import contextlib
from collections.abc import Iterable
from typing import Any, NamedTuple

from .._db import sql
from .._errors import LeaseError, LeaseLost, NotCommitted
from .transactions import Transactions

TABLE = "leasehold_job"
PERIOD = ""  # the part whose row stands for the whole period
_COLUMNS = (
    "run varchar(300), part varchar(160), fence bigint NOT NULL, commits bigint NOT NULL, state varchar(10) NOT NULL, "
    "last_position text, basis text, fences {}text, own_table bigint, newest_table bigint, PRIMARY KEY (run, part)"
)
# Numbers that grow with each table that is created: this table's, the lowest of the application's, and the highest.
_AGES = (
    "SELECT MAX(CASE WHEN name = 'leasehold_job' THEN age END) AS own, "
    "MIN(CASE WHEN LEFT(name, 10) <> 'leasehold_' THEN age END) AS oldest, MAX(age) AS newest FROM ({}) t"
)
_TABLES: dict[str | None, str] = {
    sql.MYSQL: "SELECT table_name AS name, UNIX_TIMESTAMP(create_time) AS age FROM information_schema.tables "
    "WHERE table_schema = DATABASE() AND table_type = 'BASE TABLE'",
    sql.POSTGRESQL: "SELECT relname AS name, oid::bigint AS age FROM pg_class WHERE relkind = 'r' "
    "AND relnamespace = (SELECT relnamespace FROM pg_class WHERE oid = to_regclass('leasehold_job'))",
}


class Row(NamedTuple):
    commits: int = 0
    state: str = "working"
    """Of a period: working, mixed, complete or finished. Of a part: working, loose, torn, ended or done."""
    position: str | None = None
    basis: str | None = None
    fences: str | None = None

    @property
    def has_ended(self) -> bool:
        return self.state in ("ended", "done")


def key_of(run: str) -> str:
    return run


def definition(driver: Any, _source: object) -> str:
    if sql.dialect(driver) != sql.MYSQL:
        return f"CREATE TABLE IF NOT EXISTS {TABLE} ({_COLUMNS.format('')})"
    return f"CREATE TABLE IF NOT EXISTS {TABLE} ({_COLUMNS.format('medium')}) ENGINE = InnoDB COLLATE = utf8mb4_bin"


class Record:
    """That of one run. A method that takes a driver is part of its open transaction."""

    def __init__(self, run: str, fence: int = 0) -> None:
        self._run, self._key, self._fence = run, key_of(run), fence

    def read(self, transactions: Transactions) -> dict[str, Row]:
        with transactions.begin() as (_, driver, _):
            query = f"SELECT part, commits, state, last_position, basis, fences FROM {TABLE} WHERE run = %s"
            found = sql.rows(driver, _marked(driver, query), [self._key])
        return {sql.text_of(part): Row(*map(sql.text_of, rest)) for part, *rest in found}

    def read_or_create(self, transactions: Transactions) -> dict[str, Row] | None:
        """None if the table did not exist."""
        try:
            return self.read(transactions)
        except Exception as error:
            if not _is_missing(error):
                raise
        statement = ""
        try:
            with transactions.begin() as (_, driver, _):
                sql.rows(driver, statement := definition(driver, transactions.source))
        except Exception as error:  # another host may have been faster, and MySQL has committed by itself
            cause = sql.message_of(error).splitlines()[0]
        else:
            cause = ""
        try:
            return self.read(transactions) or None
        except Exception as error:
            raise LeaseError(
                f"{self._run} cannot use the table {TABLE}: {cause or sql.message_of(error)}. Run 'leasectl guard "
                "grant' for this login, or create the table and grant SELECT, INSERT, UPDATE and DELETE on it: "
                f"{statement}"
            ) from error

    def refuse_leftover(self, transactions: Transactions) -> None:
        """A dump that is older than this table replaces all the others, and leaves this one ahead of the output."""
        with transactions.begin() as (_, driver, _):
            if not (tables := _TABLES.get(sql.dialect(driver))):
                return
            query = (
                f"SELECT 1 FROM {TABLE}, ({_AGES.format(tables)}) a "
                "WHERE run = %s AND part = '' AND own_table = a.own AND newest_table < a.oldest"
            )
            is_left = sql.rows(driver, query, [self._key])
        if is_left:
            raise LeaseError(
                f"{self._run} did not begin: every table but {TABLE} was replaced after its last attempt. If an older "
                "dump was restored, use leasectl start-over. If the output is intact, set newest_table to NULL in "
                f"{TABLE}"
            )

    def take_over(self, transactions: Transactions) -> dict[str, Row]:
        """Afterwards no earlier attempt can commit a chunk. It waits for those that are committing one."""
        claim = f"UPDATE {TABLE} SET fence = %s WHERE run = %s AND part = %s AND fence < %s"
        is_new = PERIOD not in self.read(transactions)
        with transactions.begin() as (_, driver, _):
            if is_new:
                self._insert(driver, PERIOD)
            else:
                self._require(_change(driver, claim, self._fence, self._key, PERIOD, self._fence))
            self._note_tables(driver)
        parts = self.read(transactions).keys() - {PERIOD}
        with transactions.begin() as (_, driver, _):
            for part in sorted(parts):  # by key, because a range would wait for a paused holder's open chunk
                _change(driver, claim, self._fence, self._key, part, self._fence)
        return self.read(transactions)

    def update_period(self, driver: Any, **values: str) -> None:
        self._update(driver, PERIOD, values, "")

    def add_parts(self, driver: Any, parts: list[str]) -> None:
        self.update_period(driver)
        for part in parts:
            self._insert(driver, part)

    def open_chunk(self, driver: Any, part: str, last: Row) -> None:
        """Adds a row that `advance` deletes. It remains only if the chunk's own code commits, and then fails."""
        self._insert(driver, self._mark_of(part, last), 1, "torn")

    def advance(self, driver: Any, part: str, last: Row, state: str, position: str | None) -> Row:
        """Refused unless the part is still where the chunk began."""
        if not self._delete(driver, self._mark_of(part, last)):
            raise NotCommitted(f"{self._run}: a chunk went on after its transaction had rolled back")
        self._update(driver, part, {"state": state, "last_position": position}, f" AND commits = {last.commits}")
        return Row(last.commits + 1, state, position)

    def reset(self, driver: Any, basis: str, parts: Iterable[str]) -> None:
        self.update_period(driver, state="working", basis=basis, fences=str(self._fence))
        for part in parts:
            self._delete(driver, part)

    def mark_finished(self, transactions: Transactions) -> None:
        """Under any fence, because the coordinator has finished the run."""
        with transactions.begin() as (_, driver, _):
            mark = f"UPDATE {TABLE} SET state = 'finished' WHERE run = %s AND part = '' AND state = 'complete'"
            _change(driver, mark, self._key)

    def _note_tables(self, driver: Any) -> None:
        if tables := _TABLES.get(sql.dialect(driver)):
            ((own, _, newest),) = sql.rows(driver, _AGES.format(tables))
            note = f"UPDATE {TABLE} SET own_table = %s, newest_table = %s WHERE run = %s AND part = ''"
            _change(driver, note, own, newest, self._key)

    def _mark_of(self, part: str, last: Row) -> str:
        return f"{part} @{self._fence}.{last.commits}"

    def _insert(self, driver: Any, part: str, commits: int = 0, state: str = "working") -> None:
        insert = f"INSERT INTO {TABLE} (run, part, fence, commits, state) VALUES (%s, %s, %s, %s, %s)"
        _change(driver, insert, self._key, part, self._fence, commits, state)

    def _delete(self, driver: Any, part: str) -> int:
        return _change(driver, f"DELETE FROM {TABLE} WHERE run = %s AND part = %s", self._key, part)

    def _update(self, driver: Any, part: str, values: dict[str, Any], condition: str) -> None:
        changes = "".join(f", {column} = %s" for column in values)
        update = f"UPDATE {TABLE} SET commits = commits + 1{changes} WHERE run = %s AND part = %s AND fence = %s"
        self._require(_change(driver, update + condition, *values.values(), self._key, part, self._fence))

    def _require(self, count: int) -> None:
        if count != 1:
            raise LeaseLost(f"{self._run} (fence {self._fence}) cannot commit: another has changed its row in {TABLE}")


def _is_missing(error: Exception) -> bool:
    return (
        sql.sqlstate(error) in ("42P01", "42501")
        or sql.number_of(error) in (1142, 1146)
        or (
            "no such table" in str(error)  # SQLite has no code for it
        )
    )


def _marked(driver: Any, statement: str) -> str:
    return statement.replace("%s", "?") if sql.is_from(driver, "sqlite3") else statement


def _change(driver: Any, statement: str, *values: object) -> int:
    with contextlib.closing(driver.cursor()) as cursor:
        cursor.execute(_marked(driver, statement), values)
        return int(cursor.rowcount)
