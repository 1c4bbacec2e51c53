"""What an attempt checks, and when. The rules are those of tests/clients/rules/checks.txt."""

import enum
from collections.abc import Callable, Container
from contextlib import AbstractContextManager, nullcontext
from contextvars import ContextVar
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any, NamedTuple

from .._db import sql


class Moment(enum.Enum):
    BEGIN = enum.auto()  # before a transaction's first statement
    TRANSACTION = enum.auto()  # before a transaction commits
    STATEMENT = enum.auto()  # before a statement commits by itself
    FINISH = enum.auto()


class Check(enum.Enum):
    WATCH = enum.auto()
    VERIFY = enum.auto()
    COMPARE = enum.auto()
    CLOSE = enum.auto()


def checks_at(
    moment: Moment,
    *,
    snapshot: bool = False,
    wrote: bool = False,
    read_only: bool = False,
    deferred: bool = False,
    enclosed: bool = False,
) -> list[Check]:
    if moment is Moment.FINISH:
        return [Check.CLOSE] if enclosed else [Check.WATCH, Check.CLOSE]
    if read_only:
        return []
    if moment is Moment.BEGIN:
        return [Check.VERIFY] if snapshot else []
    if not wrote:
        return [Check.VERIFY]
    return [Check.COMPARE] if deferred else [Check.WATCH, Check.COMPARE]


class Route(NamedTuple):
    """A connection of the work."""

    handle: Any
    """The object that commits: a framework's or a driver's."""
    driver: Any
    name: str
    home: str | None = None
    """The database that its settings name."""


@dataclass
class ChunkScope:
    """What happens on a thread while it is in a transaction of a job."""

    attempt: object
    handle: Any = None
    """That of the job's transaction."""
    is_deferred: bool = True
    """Whether commits leave the comparison to a later one. It stays true for other transactions than the job's."""
    completes_redoable_job: bool = False
    """Whether the transaction follows all chunks of a job that can start over."""
    description: sql.Description | None = None
    """That of the job's transaction, if its first query has needed one."""
    other_commits: int = 0
    updated_apart: set[str] = field(default_factory=set)
    """The tables that other transactions than the job's have updated."""
    targets: set[str] = field(default_factory=set)
    """On MySQL, the tables that the statements of the job's transaction write, as their text shows them."""
    sources: set[str] = field(default_factory=set)
    """On MySQL, the names that its statements read from, by their text."""
    others: dict[object, Callable[[], object]] = field(default_factory=dict)
    """The other sessions and connections that it has used, and whether each has writes that are not committed."""

    def has_pending_writes(self) -> bool:
        return any(is_pending() for owner, is_pending in self.others.items() if owner is not self.handle)


chunk_scope: ContextVar[ChunkScope | None] = ContextVar("leasehold_chunk", default=None)


class Hold(enum.Enum):
    """Where the pin's verdict is locked until a commit."""

    HERE = enum.auto()  # in the transaction that commits, if that is in the pin's database
    BESIDE = enum.auto()  # on a connection of the client's, because the statement may end its transaction
    VERDICT = enum.auto()  # likewise, but with no lock on the guarded tables, which the statement may alter


class Basis:
    """What an attempt's results rest on. This one, of an item or a run without a database, checks nothing."""

    has_checks = False
    """Whether it has a pin or a watched query."""
    has_content = False
    """Whether it has guarded rows or a watched query, and so a verdict for the finish."""
    has_pin = has_watches = False
    compares_at_close = False
    """Whether only its verdict sees a change that fired no trigger, as on MySQL. Elsewhere each commit does."""
    has_changed_watch = False
    """Whether it has refused a commit because of a watched query."""

    def check_snapshot(self, route: Route) -> None:
        """For a transaction that began before the run: raises if it would read values from before the grant."""

    def check_names(self, route: Route, translated: set[tuple[str | None, str]] | None = None) -> None:
        """Raises if the session, or a statement with these schemas and names, reads other tables than are watched."""

    def checking(
        self, checks: Container[Check], moment: Moment, route: Route, found: sql.Description, hold: Hold
    ) -> AbstractContextManager[object]:
        """Encloses a commit, or raises to prevent it."""
        return nullcontext()

    def verdict(self, checks: Container[Check]) -> str | None:
        """Closes the pin, and returns the `basis` of the finish: None if there is none, or it is unknown."""
        return None

    def require_primary(self, driver: Any) -> None:
        """Raises if a connection from the pin's own source leads to another server than the pin's."""

    def confirm_primary(self) -> None:
        """For a job whose period is complete: closes the pin, and raises unless its server is still the primary."""

    def sources(self) -> list[tuple[str, str]]:
        """A description and a digest of the guarded rows, and of each watched query, as they were after the grant."""
        return []

    def watch_keys(self) -> list[str]:
        """What identifies each watched query, in the order of `sources`."""
        return []

    def watched_columns(self) -> dict[str, list[str]]:
        """The names of each watched query's columns, by its key."""
        return {}

    def find_unfiltered_watches(self) -> list[int]:
        """The numbers of the watched queries that have no WHERE, and so cannot be about one period."""
        return []

    def guarded_types(self) -> set[str]:
        return set()

    def watched_tables(self) -> set[str]:
        """The tables that the watched queries read from."""
        return set()

    def watched_names(self) -> set[str]:
        """The words in the watched queries that may be tables."""
        return set()

    def names_watched_in(self, site: sql.Description) -> set[str]:
        """The same, of those that are compared in that database."""
        return set()

    def explain_watches[T](self, ask: Callable[[Any], T]) -> list[T]:
        """Calls `ask` for each watched query, in a transaction in which the server has planned it."""
        return []

    def find_zone_dependent(self, bound: datetime) -> str | None:
        """A watched query that the session's time zone gives other rows than the bound's own would."""
        return None

    def find_local_time(self, bound: datetime) -> str | None:
        """A watched query that takes a column of MySQL to be in the bound's zone."""
        return None

    def note_renewal(self, is_renewed: bool) -> None:
        """Called under the link's lock."""

    def give_up(self, is_blocked: bool) -> None:
        """Closes the pin. `is_blocked`: one of the run's own transactions is open, and has to end first."""

    def disconnect(self) -> None:
        """Closes the client's own connections."""
