"""What a run's results rest on: its guarded rows and watched queries, and their checks at each commit."""

import contextlib
import hashlib
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING, Any

from .._db import sql as _sql
from .._db.database import Database, Source
from .._errors import BasisChanged, LeaseError, LeaseLost
from .._link.kafka import log
from .._link.link import clock
from . import pin as _pin
from .pin import Pin
from .watch import Watcher

if TYPE_CHECKING:
    from .._run import Run

LAG_S = 5  # the least time for which a start waits for a replica


class Basis:
    """That of one attempt. Without a database or a watched query, it checks nothing."""

    def __init__(self, database: Source = None, watch: Any = None, resources: Iterable[str] = ()) -> None:
        self.pin: Pin | None = None
        self.refusal: LeaseError | None = None
        """Why a commit was refused. No later one is allowed, and the run cannot finish."""
        self._databases: dict[Source, Database] = {}
        self._run: Run
        try:
            queries = watch if isinstance(watch, list | tuple) else [] if watch is None else [watch]
            self._watchers = [Watcher(one, database, self._database_of) for one in queries]
            types = {resource.partition("/")[0] for resource in resources}
            guarded = _pin.guarded_types(self._database_of(database)) if types and database is not None else {}
            if types := types & guarded.keys():
                self.pin = Pin(self._database_of(database), filter(guarded.get, types))
        except BaseException:
            self.disconnect()
            raise

    @property
    def pinned(self) -> list[str]:
        """The types that the start declares."""
        return self.pin.types if self.pin else []

    @property
    def has_checks(self) -> bool:
        return bool(self.pin or self._watchers)

    def take(self, run: "Run", resources: Iterable[str], until: float) -> str | None:
        """Comes after the grant and before any work. Returns the attempt's digest, if it has one."""
        self._run = run
        pinned = self.pin.take(run, resources, until) if self.pin else b""
        for watcher in self._watchers:
            if not watcher.take(max(until, clock() + LAG_S)):
                raise BasisChanged.of(run, f"its replica lags behind the primary, so it did not begin: {watcher}")
        digests = b"".join(watcher.digest for watcher in self._watchers) + pinned
        return hashlib.sha256(digests).hexdigest() if digests else None

    def check_snapshot(self, driver: Any) -> None:
        """For a transaction that began before the run: raises if it would read values from before the grant."""
        if self.has_checks and not (found := _sql.describe(driver)).sees_commits:
            is_visible = not (self.pin and self.pin.is_in(found)) or self.pin.is_visible(driver)
            if not (is_visible and all(watcher.is_unchanged_in(driver, found) for watcher in self._watchers)):
                with self._refusing():
                    raise LeaseError(
                        f"{self._run} would read from a snapshot that is older than its grant: "
                        "commit or roll back the open transaction before the run starts"
                    )

    def verifies_first(self, driver: Any) -> bool:
        """In a PostgreSQL snapshot from before a renewal, a transaction's first `verify` fails with 40001."""
        if not self.pin or _sql.dialect(driver) != _sql.POSTGRESQL:
            return False
        return self.pin.is_in(found := _sql.describe(driver)) and not (found.sees_commits or found.is_read_only)

    def before_write(self, driver: Any) -> None:
        """Takes the verdict's lock before the transaction's own locks, and fails before the work is done."""
        if self.pin and self.pin.is_in(found := _sql.describe(driver)) and not found.is_read_only:
            with self._refusing():
                self.pin.verify(driver, False)

    @contextlib.contextmanager
    def committing(self, driver: Any, found: _sql.Description) -> Iterator[None]:
        """Encloses a commit, or raises to prevent it."""
        with contextlib.ExitStack() as held:
            with self._refusing():
                for watcher in self._watchers:
                    if found.may_have_written:
                        is_unchanged = watcher.allows_commit(driver, found)
                    else:
                        is_unchanged = found.sees_commits or watcher.is_unchanged_in(driver, found)
                    if not is_unchanged:
                        raise BasisChanged.of(self._run, f"the result of a watched query has changed: {watcher}")
                if self.pin and self.pin.is_in(found) and not found.is_read_only:
                    self.pin.verify(driver, found.may_have_written)
                elif self.pin and found.may_have_written:
                    if driver is not None and _sql.dialect(driver):
                        self.pin.follow_failover(found)
                    held.enter_context(self.pin.verified(True))
            yield

    def verdict(self) -> str | None:
        """Closes the pin, and returns the `basis` of the finish: None if there is none, or it is unknown."""
        verdicts: set[str | None] = set()
        for watcher in self._watchers:
            try:
                verdicts.add("unchanged" if watcher.is_unchanged() else "changed")
            except Exception as error:
                log.warning("could not read a watched query of %s: %s", self._run, error)
                verdicts.add(None)
        if self.pin and self.pinned:
            verdicts.add(self.pin.close(max(_pin.BUSY_S, self._run._terms.ttl)))
        return "changed" if "changed" in verdicts else "unchanged" if verdicts == {"unchanged"} else None

    def give_up(self, is_blocked: bool) -> None:
        """Closes the pin. `is_blocked`: one of the run's own transactions is open, and has to end first."""
        if self.pin and is_blocked:
            self.pin.drop()
        elif self.pin:
            self.pin.close(0)

    def disconnect(self) -> None:
        for database in self._databases.values():
            database.close()

    @contextlib.contextmanager
    def _refusing(self) -> Iterator[None]:
        if self.refusal:
            raise self.refusal
        try:
            yield
        except LeaseError as error:
            self.refusal = error
            if isinstance(error, LeaseLost):
                self._run._lose_rows(error)
            raise

    def _database_of(self, source: Source) -> Database:
        if source not in self._databases:
            self._databases[source] = Database(source)
        return self._databases[source]
