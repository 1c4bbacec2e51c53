"""What a period has committed, in the table leasehold_job beside the output. docs/reference/job-record.md describes it.

Each write names the fence that it expects, so the database refuses an attempt that has a successor.
"""

import enum
import json
import re
from collections.abc import Iterable
from typing import Any, NamedTuple

from ... import _backend
from ... import _say as say
from ..._db import sql
from ..._errors import LeaseError, LeaseLost, NotCommitted
from ..._wire import Json, parse_object
from .part_note import Note
from ..transactions import Transactions, is_in_test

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


_OF_JOB = "run LIKE %s ESCAPE '!'"


class PeriodState(enum.Enum):
    WORKING = "working"
    MUST_START_OVER = "mixed"
    COMPLETE = "complete"  # and checked, but the coordinator may not know yet
    FINISHED = "finished"
    CLOSED = "closed"  # by an operator
    CALENDAR = "calendar"  # the row of the job itself


class PartState(enum.Enum):
    WORKING = "working"
    WROTE_ELSEWHERE = "loose"  # its chunks have written only in other transactions
    COMMITTED_ITSELF = "torn"  # the mark of a chunk whose own code has committed
    ENDED = "ended"  # but its last chunk could not compare all of the basis
    COMPARED = "done"  # it has ended, and its last chunk has compared the basis


class Row(NamedTuple):
    commits: int = 0
    state: PeriodState | PartState = PeriodState.WORKING
    position: str | None = None
    """Of a period: its plan."""
    basis: str | None = None
    """Of a part: its note."""
    fences: str | None = None
    fence: int = 0

    @property
    def has_ended(self) -> bool:
        return self.state in (PartState.ENDED, PartState.COMPARED)

    @property
    def note(self) -> Note:
        return Note.of(self.basis, self.commits)

    @property
    def plan(self) -> Json:
        """Empty if a client without plans has started the period over since it was written."""
        stored = parse_object(self.position)
        return stored if self.fences and str(stored.get("since")) == self.fences.partition(",")[0] else {}


def create_table(transactions: Transactions, table: str, columns: str, user: str) -> bool:
    """Returns whether it was missing. {} in `columns` marks a text that may be long. `user` is for the error."""

    def probe() -> None:
        with transactions.begin() as (_, driver, _):
            sql.rows(driver, f"SELECT 1 FROM {table} LIMIT 0")

    try:
        probe()
        return False
    except Exception as error:
        if not is_missing(error):
            raise
    statement = cause = ""
    try:
        with transactions.begin() as (_, driver, _):
            sql.rows(driver, statement := _definition(driver, transactions.source, table, columns))
    except Exception as error:  # another host may have been faster, and MySQL has committed by itself
        cause = sql.message_of(error).splitlines()[0]
    try:
        probe()
    except Exception as error:
        raise LeaseError(
            f"{user} cannot use the table {table}: {cause or sql.message_of(error)}. Run 'leasectl apply', or create "
            f"the table and grant SELECT, INSERT, UPDATE and DELETE on it: {statement}"
        ) from error
    return True


def _definition(driver: Any, source: object, table: str, columns: str) -> str:
    if sql.dialect(driver) != sql.MYSQL:
        return f"CREATE TABLE IF NOT EXISTS {table} ({columns.format('')})"
    kind = "TEMPORARY TABLE" if is_in_test(source, driver) else "TABLE"  # any other would commit
    return f"CREATE {kind} IF NOT EXISTS {table} ({columns.format('medium')}) ENGINE = InnoDB COLLATE = utf8mb4_bin"


class Record:
    """That of one run. A method that takes a driver is part of its open transaction."""

    def __init__(self, run: str, fence: int = 0) -> None:
        self._run, self._fence = run, fence
        self._table, self._key = _backend.current.job_table, _backend.current.job_prefix + run

    def read(self, transactions: Transactions) -> dict[str, Row]:
        with transactions.begin() as (_, driver, _):
            return self.read_in(driver)

    def read_in(self, driver: Any) -> dict[str, Row]:
        return self._read_where(driver, "run = %s")

    def read_period(self, driver: Any) -> Row | None:
        return self._read_where(driver, "run = %s AND part = ''").get(PERIOD)

    def read_finished(self, driver: Any) -> dict[str, Row]:
        """For a job's own record: the fence and the basis of each finished period."""
        query = f"SELECT run, basis, fence FROM {self._table} WHERE part = '' AND state = 'finished' AND {_OF_JOB}"
        return {
            run.removeprefix(f"{self._key}/"): Row(state=PeriodState.FINISHED, basis=basis, fence=fence)
            for run, basis, fence in sql.texts(driver, query, self._pattern)
        }

    def _read_where(self, driver: Any, condition: str) -> dict[str, Row]:
        query = f"SELECT part, commits, state, last_position, basis, fences, fence FROM {self._table} WHERE {condition}"
        return {
            part: Row(commits, (PartState if part else PeriodState)(state), *rest)
            for part, commits, state, *rest in sql.texts(driver, query, self._key)
        }

    def read_states(self, transactions: Transactions) -> dict[str, PeriodState]:
        """For a job's own record: the state of each of its periods."""
        with transactions.begin() as (_, driver, _):
            found = sql.texts(
                driver, f"SELECT run, state FROM {self._table} WHERE part = '' AND {_OF_JOB}", self._pattern
            )
        prefix = f"{self._key}/"  # SQLite's LIKE ignores case
        return {run.removeprefix(prefix): PeriodState(state) for run, state in found if run.startswith(prefix)}

    def has_attempts(self, transactions: Transactions) -> bool:
        """For a job's own record: whether any of its periods has been written under a fence."""
        query = f"SELECT 1 FROM {self._table} WHERE part = '' AND fence > 0 AND {_OF_JOB} LIMIT 1"
        with transactions.begin() as (_, driver, _):
            return bool(sql.texts(driver, query, self._pattern))

    def read_calendars(self, transactions: Transactions) -> dict[str, str | None]:
        """For the record without a run: the row of each job that has a calendar, by KIND/JOB."""
        query = f"SELECT run, last_position FROM {self._table} WHERE part = '' AND state = 'calendar'"
        if self.read_or_create(transactions) is None:
            return {}
        with transactions.begin() as (_, driver, _):
            found = sql.texts(driver, query)
        return {run.removeprefix(self._key): text for run, text in found if run.startswith(self._key)}

    def read_highest_fence(self, transactions: Transactions) -> int:
        """Of all runs."""
        with transactions.begin() as (_, driver, _):
            return int(sql.rows(driver, f"SELECT MAX(fence) FROM {self._table}")[0][0] or 0)

    def read_or_create(self, transactions: Transactions) -> dict[str, Row] | None:
        """None if the table did not exist."""
        try:
            return self.read(transactions)
        except Exception as error:
            if not is_missing(error):
                raise
        create_table(transactions, self._table, _COLUMNS, self._run)
        return self.read(transactions) or None

    def find_leftovers(self, transactions: Transactions, of_periods: bool = False) -> list[str]:
        """A dump that is older than this table replaces all the others, and leaves this one ahead of the output.

        Returns this run if that has happened to it, or for a job's own record the names of such periods.
        """
        with transactions.begin() as (_, driver, _):
            if not (tables := _TABLES.get(sql.dialect(driver))):
                return []
            query = (
                f"SELECT run FROM {self._table}, ({_AGES.format(tables)}) a WHERE part = '' AND own_table = a.own "
                f"AND newest_table < a.oldest AND {_OF_JOB if of_periods else 'run = %s'}"
            )
            found = sql.texts(driver, query, self._pattern if of_periods else self._key)
        return [run.removeprefix(f"{self._key}/") for (run,) in found]

    def take_over(self, transactions: Transactions) -> dict[str, Row]:
        """Afterwards no earlier attempt can commit a chunk. It waits for those that are committing one."""
        claim = f"UPDATE {self._table} SET fence = %s WHERE run = %s AND part = %s AND fence < %s"
        is_new = PERIOD not in self.read(transactions)
        with transactions.begin() as (_, driver, _):
            if is_new:
                self._insert(driver, PERIOD)
            else:
                self._require(sql.change(driver, claim, self._fence, self._key, PERIOD, self._fence))
            self._note_tables(driver)
        parts = self.read(transactions).keys() - {PERIOD}
        with transactions.begin() as (_, driver, _):
            for part in sorted(parts):  # by key, because a range would wait for a paused holder's open chunk
                sql.change(driver, claim, self._fence, self._key, part, self._fence)
        rows = self.read(transactions)
        self._require(PERIOD in rows and all(row.fence == self._fence for row in rows.values()))
        return rows

    def update_period(
        self, driver: Any, state: PeriodState | None = None, plan: Json | None = None, **more: str
    ) -> None:
        values = {"state": state and state.value, "last_position": plan and json.dumps(plan, ensure_ascii=False)}
        self._update(driver, PERIOD, {column: value for column, value in values.items() if value} | more, "")

    def mix(self, driver: Any, is_outdated: bool) -> None:
        """`is_outdated`: only a change of the basis is the cause, which an operator may accept."""
        row = self.read_period(driver) if is_outdated else None
        plan = (
            row.plan | {"outdated": True} if row and row.plan and row.state is not PeriodState.MUST_START_OVER else None
        )
        self.update_period(driver, PeriodState.MUST_START_OVER, plan)

    def replace(self, transactions: Transactions, last: Row | None, state: PeriodState, text: str | None) -> None:
        """Writes the period's row without a lease, unless another has changed it since it was `last`."""
        update = (
            f"UPDATE {self._table} SET commits = commits + 1, state = %s, last_position = %s "
            "WHERE run = %s AND part = '' AND commits = %s AND fence = %s"
        )
        try:
            with transactions.begin() as (_, driver, _):
                if last is None:
                    self._insert(driver, PERIOD)
                sql.change(
                    driver, update, state.value, text, self._key, *((last.commits, last.fence) if last else (0, 0))
                )
        except Exception:
            if last is not None or PERIOD not in self.read(transactions):
                raise

    def mark(self, transactions: Transactions, state: PeriodState) -> None:
        """Without a lease."""
        last = self.read(transactions).get(PERIOD)
        self.replace(transactions, last, state, last.position if last else None)

    def add_parts(self, driver: Any, parts: list[str]) -> None:
        self.update_period(driver)
        for part in parts:
            self._insert(driver, part)

    def open_chunk(self, driver: Any, part: str, last: Row) -> None:
        """Adds a row that `advance` deletes. It remains only if the chunk's own code commits, and then fails."""
        self._insert(driver, self._mark_of(part, last), 1, PartState.COMMITTED_ITSELF)

    def advance(self, driver: Any, part: str, last: Row, state: PartState, position: str, note: str | None) -> Row:
        """Refused unless the part is still where the chunk began."""
        if not self._delete(driver, self._mark_of(part, last)):
            raise NotCommitted(say.CHUNK_AFTER_ROLLBACK(self._run))
        values = {"state": state.value, "last_position": position, "basis": note}
        self._update(driver, part, values, f" AND commits = {last.commits}")
        return Row(last.commits + 1, state, position, note)

    def annotate(self, driver: Any, part: str, note: str) -> None:
        """Does nothing if there is a successor."""
        update = f"UPDATE {self._table} SET basis = %s WHERE run = %s AND part = %s AND fence = %s"
        sql.change(driver, update, note, self._key, part, self._fence)

    def reset(self, driver: Any, basis: str, plan: Json, parts: Iterable[str]) -> None:
        plan = plan | {"since": self._fence}
        self.update_period(driver, PeriodState.WORKING, plan, basis=basis, fences=str(self._fence))
        for part in parts:
            self._delete(driver, part)

    def mark_finished(self, transactions: Transactions) -> None:
        """Under any fence, because the coordinator has finished the run."""
        with transactions.begin() as (_, driver, _):
            mark = f"UPDATE {self._table} SET state = 'finished' WHERE run = %s AND part = '' AND state = 'complete'"
            sql.change(driver, mark, self._key)

    @property
    def _pattern(self) -> str:
        return re.sub("[!%_]", r"!\g<0>", self._key) + "/%"

    def _note_tables(self, driver: Any) -> None:
        if tables := _TABLES.get(sql.dialect(driver)):
            ((own, _, newest),) = sql.rows(driver, _AGES.format(tables))
            note = f"UPDATE {self._table} SET own_table = %s, newest_table = %s WHERE run = %s AND part = ''"
            sql.change(driver, note, own, newest, self._key)

    def _mark_of(self, part: str, last: Row) -> str:
        return f"{part} @{self._fence}.{last.commits}"

    def _insert(self, driver: Any, part: str, commits: int = 0, state: PartState = PartState.WORKING) -> None:
        insert = f"INSERT INTO {self._table} (run, part, fence, commits, state) VALUES (%s, %s, %s, %s, %s)"
        sql.change(driver, insert, self._key, part, self._fence, commits, state.value)

    def _delete(self, driver: Any, part: str) -> int:
        return sql.change(driver, f"DELETE FROM {self._table} WHERE run = %s AND part = %s", self._key, part)

    def _update(self, driver: Any, part: str, values: dict[str, Any], condition: str) -> None:
        changes = "".join(f", {column} = %s" for column in values)
        update = f"UPDATE {self._table} SET commits = commits + 1{changes} WHERE run = %s AND part = %s AND fence = %s"
        self._require(sql.change(driver, update + condition, *values.values(), self._key, part, self._fence))

    def _require(self, count: int) -> None:
        if count != 1:
            raise LeaseLost(say.RECORD_TAKEN_OVER(self._run, self._fence, self._table))


def is_missing(error: Exception) -> bool:
    return (
        sql.sqlstate(error) in ("42P01", "42501")
        or sql.number_of(error) in (1142, 1146)
        or (
            "no such table" in str(error)  # SQLite has no code for it
        )
    )
