"""What the releases of a period have noted. The note has its own row in leasehold_job, so it outlasts a redo."""

import json
from typing import Any, NamedTuple

from ..._db import sql
from ..._wire import fields, parse_object
from ..transactions import Transactions
from . import job_table
from .job_row import PERIOD, PeriodState
from .job_store import JobStore


class ReleaseNote(NamedTuple):
    """The fields have the names of the JSON's members. Release 0.6.0 wrote no note."""

    payee: str | None = None
    """The payee's column under which the period was first paid."""
    currencies: list[str] | None = None
    """All currencies that the period has had. An empty text stands for a seal without a currency."""
    redone: bool = False
    """Whether an earlier seal of the period has been released too."""
    marked: list[str] | None = None
    """The output tables that a Sender's `record` changes. None until a Sender has looked."""
    marked_since: int | None = None
    """The plan's first fence when `record` changed those tables."""
    sendable_since: int | None = None
    """Since when a release that a restore has lost may have paid the period, in seconds since 1970."""

    @classmethod
    def parse(cls, text: str | None) -> ReleaseNote:
        return cls(**{name: value for name, value in parse_object(text).items() if name in cls._fields})

    @property
    def exists(self) -> bool:
        return self != ReleaseNote()


def run_of(sealed_run: str) -> str:
    """Returns the name under which the note is stored, such as settlement/~released/royalties/2026-06."""
    return sealed_run.replace("/", "/~released/", 1)


def read(driver: Any, sealed_run: str) -> ReleaseNote:
    return ReleaseNote.parse(JobStore(run_of(sealed_run)).read_period_in(driver).position)


def write(driver: Any, sealed_run: str, note: ReleaseNote, *, is_new: bool) -> None:
    if is_new:
        columns = "last_position, run, part, fence, commits, state"
        statement = f"INSERT INTO {job_table.name()} ({columns}) VALUES (%s, %s, '', 0, 0, 'finished')"
    else:
        statement = f"UPDATE {job_table.name()} SET last_position = %s WHERE run = %s AND part = ''"
    text = json.dumps(fields(**note._asdict()), ensure_ascii=False)
    sql.change(driver, statement, text, job_table.key_of(run_of(sealed_run)))


def add_marked(transactions: Transactions, sealed_run: str, tables: list[str], first_fence: int | None) -> None:
    """Notes which tables `record` has changed, unless another Sender has noted some already."""
    store = JobStore(run_of(sealed_run))
    row = store.read(transactions)[PERIOD]
    if not ReleaseNote.parse(row.position).marked:
        members = parse_object(row.position) | {"marked": tables, "marked_since": first_fence}
        store.replace(transactions, row, PeriodState.FINISHED, json.dumps(members, ensure_ascii=False))
