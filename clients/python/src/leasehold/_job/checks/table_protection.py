"""Compares the tables that a period's chunks have used with those that the job protects and discards."""

from collections.abc import Iterable
from typing import Any

from ... import _backend
from ... import _say as say
from ..._attempt.checks import Basis
from ..._db import sql
from ..._db.statements import UNSEEN
from ..output import table_usage as tables
from ..calendar import Period
from ..output.entries import tables_of
from ..spec import Job
from ..store.part_note import Note
from ..store.job_store import PERIOD, Record, Row
from ..transactions import Transactions


def _declared(job: Job) -> frozenset[str]:
    return tables_of(job.output) | tables.bare(job.exempt) | {UNSEEN}


def find_unprotected(
    job: Job, period: str, parts: Iterable[Row], basis: Basis, transactions: Transactions
) -> frozenset[str]:
    """The tables that the chunks have read although an edit would go unnoticed. What they write is their own."""
    touched = Note.highest(row.note for row in parts).touched
    if not (left := touched.reads - touched.writes - _declared(job) - tables.bare(basis.watched_tables())):
        return left
    with transactions.begin() as (_, driver, _):
        if job.after:
            earlier = Record(job.run_of(period, job.after)).read_in(driver).get(PERIOD, Row())
            left -= tables_of(earlier.plan.get("output", ()))
        if left and job.guard_database == transactions.source:
            left -= tables.find_guarded(driver, basis.guarded_types())
        if left:
            left -= tables.find_seemingly_read(driver, touched.writes)
    for watched in basis.explain_watches(lambda driver: tables.find_touched(driver, job.name)) if left else ():
        left -= watched.reads if watched else set()
    return left


def describe_unprotected(found: frozenset[str], basis: Basis) -> tuple[str | None, str | None]:
    """A doubt, and a report that is none. The report has the tables whose names are words of a watched query:
    jobs that were written for 0.6.0 may rely on the release of their periods."""
    named = found & tables.bare(basis.watched_names())
    return (
        say.UNPROTECTED_READ(", ".join(sorted(found - named))) if found - named else None,
        say.WATCHED_IN_NAME_ONLY(", ".join(sorted(named))) if named else None,
    )


def find_misread_bounds(job: Job, period: Period, basis: Basis) -> str | None:
    """Describes a watched query that compares a bound with a column of the other sort: only one of them has a zone."""
    if not (job.calendar and (query := basis.find_zone_dependent(period.start))):
        return None
    return say.ZONE_MISMATCH(
        "a watched query reads the period's bounds in the session's time zone, so the job may cover other hours than "
        "its period's. For a column without a zone, name the zone of its values in the calendar's column_zone, and "
        f"pass each bound with replace(tzinfo=None). For any other, pass it as it is: {query}"
    )


def find_updated_apart(job: Job, parts: Iterable[Row], updated: Iterable[str]) -> str | None:
    """Describes what the chunks' code has updated only in other transactions, if the server shows the chunks' own."""
    own = Note.highest(row.note for row in parts).touched
    left = sorted(filter(tables.is_users, tables.bare(updated) - own.writes - _declared(job)))
    if not (left and own.has_all_writes):
        return None
    return say.UPDATED_APART(", ".join(left))


def is_blind(job: Job, parts: Iterable[Row], driver: Any, discarded: Iterable[str]) -> bool:
    """In the discard's transaction, once that has run: whether a server that could tell what the chunks have written
    has not, and their statements leave room for a write that the discard has missed."""
    note = Note.highest(row.note for row in parts)
    can_tell = sql.dialect(driver) and not _backend.current.may_share_transaction
    if not (can_tell and note.wrote and tables.find_touched(driver, job.name) is None):
        return False
    left = note.touched.writes - _declared(job) - tables.bare(discarded)
    return bool(left) or not note.touched.has_all_writes or tables.may_have_trigger(driver, note.touched.writes)


def find_own_change(written: Iterable[str], basis: Basis) -> str:
    """What to add to the cause when a watched query has changed. Empty if it reads no table that the chunks write."""
    if not (basis.has_changed_watch and (both := sorted(tables.bare(basis.watched_tables()).intersection(written)))):
        return ""
    return say.OWN_CHANGE(", ".join(both))


def find_undiscarded(job: Job, parts: Iterable[Row], driver: Any) -> str | None:
    """In the discard's transaction, once that has run: describes what the chunks have written and it has not."""
    left = Note.highest(row.note for row in parts).touched.writes - _declared(job)
    if not (left and (discarded := tables.find_touched(driver, job.name)) and (left := left - discarded.writes)):
        return None
    return say.UNDISCARDED_WRITE(", ".join(sorted(left)), "a discard function")
