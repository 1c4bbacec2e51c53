"""Compares the tables that a period's chunks have used with those that the job protects and discards."""

from collections.abc import Iterable
from typing import Any

from ... import _backend
from ... import _messages as messages
from ..._attempt.checks import Basis
from ..._db import sql
from ..._db.statements import UNSEEN
from ..._reason import Reason
from ..output import table_usage
from ..output.entries import tables_of
from ..output.table_usage import bare_names, is_user_table
from ..spec import JobSpec
from ..store.job_store import JobStore
from ..store.part_note import PartNote
from ..store.plan import OutputUse
from ..transactions import Transactions


class TableProtectionCheck:
    def __init__(self, job: JobSpec, note: PartNote) -> None:
        """`note` is that of all parts together."""
        self._job = job
        self._has_written = note.has_written
        self._usage = note.usage
        self._declared = tables_of(job.output) | bare_names(job.exempt) | {UNSEEN}

    def find_unprotected(
        self, period: str, basis: Basis, transactions: Transactions, named_reads: set[str]
    ) -> frozenset[str]:
        """Returns the tables that the chunks have only read, and whose edits would go unnoticed.

        `named_reads` come from the text of the chunks' statements. They show what MySQL's locks leave in doubt or hide.
        """
        job = self._job
        named = set() if _backend.current.may_share_transaction else set(filter(is_user_table, named_reads))
        tables = (self._usage.reads | named) - self._usage.writes - self._declared - bare_names(basis.watched_tables())
        if not tables:
            return tables
        with transactions.on_driver() as driver:
            if job.after:
                tables -= tables_of(JobStore(job.earlier_run_of(period)).read_period_in(driver).plan.output)
            if tables and job.guard_database == transactions.source:
                tables -= table_usage.find_guarded(driver, basis.guarded_types())
            if tables:
                certain = self._usage.reads - table_usage.find_seemingly_read(driver, self._usage.writes)
                tables &= certain | table_usage.find_base_tables(driver, named)
        if tables:  # A watched query may read them through a view.
            for watched in basis.explain_watches(lambda driver: table_usage.find_usage(driver, job.name)):
                if watched:
                    tables -= watched.reads
        return tables

    def find_updated_apart(self, updated: Iterable[str]) -> Reason | None:
        """Describes the tables that the chunks' code has updated only in other transactions than the chunks'."""
        if not self._usage.has_all_writes:
            return None
        tables = list(filter(is_user_table, bare_names(updated) - self._usage.writes - self._declared))
        return messages.UPDATED_APART.reason(listed(tables)) if tables else None

    def find_output_use(self, basis: Basis) -> OutputUse:
        """A watched query cannot read the period's own rows, which change. A chunk may read those of any period."""
        if tables_of(self._job.output) & bare_names(basis.watched_tables()):
            return "watched"
        if self._usage.reads & (self._usage.writes | self._declared):
            return "read"
        return "none" if self._usage.reads else "unknown"

    # The following methods run in the transaction of a discard, after the discard itself.

    def find_undiscarded(self, driver: Any) -> Reason | None:
        """Describes the tables that the chunks have written, and the discard has not."""
        written = self._usage.writes - self._declared
        discard_usage = table_usage.find_usage(driver, self._job.name) if written else None
        if discard_usage is None:
            return None
        tables = written - discard_usage.writes
        return messages.UNDISCARDED_WRITE.reason(listed(tables), "a discard function") if tables else None

    def is_discard_blind(self, driver: Any, discarded: Iterable[str]) -> bool:
        """Whether the server hides what the chunks wrote, and their statements leave room for a missed write."""
        could_show_usage = sql.dialect(driver) and not _backend.current.may_share_transaction
        if not (could_show_usage and self._has_written):
            return False
        if table_usage.find_usage(driver, self._job.name) is not None:
            return False
        if self._usage.writes - self._declared - bare_names(discarded):
            return True
        return not self._usage.has_all_writes or table_usage.may_have_trigger(driver, self._usage.writes)


def hint_at_own_change(written: Iterable[str], basis: Basis) -> str:
    """Returns what to add to the error if a watched query has changed, and reads a table that the chunks write."""
    if not basis.has_changed_watch:
        return ""
    tables = bare_names(basis.watched_tables()).intersection(written)
    return messages.OWN_CHANGE(listed(tables)) if tables else ""


def listed(tables: Iterable[str]) -> str:
    return ", ".join(sorted(tables))
