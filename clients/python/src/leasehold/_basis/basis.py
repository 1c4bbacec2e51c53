"""A run's basis in its databases: its guarded rows and watched queries."""

import contextlib
from collections.abc import Callable, Container, Iterable, Iterator
from datetime import datetime
from typing import Any

from .. import _frameworks
from .. import _messages as messages
from .._attempt.attempt import Attempt
from .._attempt.checks import Basis, Check, Hold, Moment, Route, chunk_scope
from .._db import sql
from .._db.database import Source
from .._errors import BasisChanged, LeaseError, NotCommitted
from .._link.kafka import log
from .._link.link import clock
from . import digest
from .pin import BUSY_S, Pin, listed
from .watch import Watchers

LAG_S = 5  # the least time for which a start waits for a replica
UNAVAILABLE_S = 60  # how long a finish waits for a connection: longer than the usual timeout of a pool


class RunBasis(Basis):
    """That of one attempt. Without a database or a watched query, it checks nothing."""

    def __init__(self, database: Source = None, watch: Any = None, resources: Iterable[str] = ()) -> None:
        self._databases = Watchers(database)
        self._attempt: Attempt
        self._pin: Pin | None = None
        self._types = {resource.partition("/")[0] for resource in resources}
        self._guarded: set[str] = set()
        self._rows: str | None = None
        self.prefers_fast_digests = False
        """Only a job may set it, because only a job's record says which form its digests have."""
        try:
            self._watchers = self._databases.of(watch)
            self.has_content = self.has_watches = bool(self._watchers)
            if database:
                self._find_pin(database, is_named=True)
            elif database is None and self._types and (default := _frameworks.default_database()):
                self._find_pin(default, is_named=False)
        except BaseException:
            self.disconnect()
            raise
        self.has_pin = self._pin is not None
        self.has_checks = self.has_pin or self.has_content
        self.pinned: list[str] = self._pin.types if self._pin else []
        """The types that the start declares."""

    def _find_pin(self, source: Source, is_named: bool) -> None:
        """A run without guarded rows needs an empty pin if a fenced table is to accept its rows."""
        types = self._types
        guarded: dict[str, tuple[Any, ...]] = {}
        try:
            database = self._databases.database_of(source)
            guards = listed(database, "SELECT * FROM lease_guard.types", is_named, as_work=True) if types else []
            if guarded := {sql.text_of(row[0]): row for row in guards if sql.text_of(row[0]) in types}:
                self._pin = Pin.of(database, guarded)
                self.has_content, self._guarded = True, set(guarded)
                self.compares_at_close = database.call(sql.dialect) == sql.MYSQL
            elif is_named and listed(database, "SELECT 1 FROM lease_guard.fenced_tables WHERE needs_pin LIMIT 1"):
                self._pin = None if database.description.is_replica else Pin(database, {}, True)
        except Exception as error:
            if types and is_named and sql.sqlstate(error) == "42501":
                raise LeaseError("this login may not use the guard: GRANT USAGE ON SCHEMA lease_guard to it") from error
            if guarded or (types and is_named):
                raise
            sought = (
                "fenced tables, which will refuse the rows of this run" if is_named else "guards in Django's database"
            )
            log.warning("could not look for %s: %s", sought, error)

    def require_guards(self) -> None:
        if missing := sorted(self._types - self._guarded):
            self.disconnect()
            raise LeaseError(messages.NO_GUARD(missing[0]))

    def sources(self) -> list[tuple[str, str]]:
        rows = self._rows or (self._pin.digest_of_rows() if self._pin and self._guarded else "")
        watched = [(f"the result of {watcher}", watcher.text) for watcher in self._watchers]
        return [(f"the guarded rows of {', '.join(sorted(self._guarded))}", rows), *watched]

    def watch_keys(self) -> list[str]:
        return [watcher.key for watcher in self._watchers]

    def watched_columns(self) -> dict[str, list[str]]:
        return {watcher.key: watcher.columns for watcher in self._watchers}

    def find_unfiltered_watches(self) -> list[int]:
        return [number for number, watcher in enumerate(self._watchers) if watcher.is_unfiltered]

    def guarded_types(self) -> set[str]:
        return self._guarded

    def watched_tables(self) -> set[str]:
        return {name for watcher in self._watchers for name in watcher.sources}

    def watched_names(self) -> set[str]:
        return {name for watcher in self._watchers for _, name in watcher.names}

    def names_watched_in(self, site: sql.Description) -> set[str]:
        return {name for one in self._watchers if one.is_compared_in(site) for _, name in one.names}

    def explain_watches[T](self, ask: Callable[[Any], T]) -> list[T]:
        return [found for watcher in self._watchers if (found := watcher.explain(ask)) is not None]

    def find_zone_dependent(self, bound: datetime) -> str | None:
        return next((str(watcher) for watcher in self._watchers if watcher.depends_on_session(bound)), None)

    def find_local_time(self, bound: datetime) -> str | None:
        return next((str(watcher) for watcher in self._watchers if watcher.passes_local_time(bound)), None)

    def take(self, attempt: Attempt, resources: Iterable[str], until: float, earlier: str | None) -> str | None:
        """Comes after the grant and before any work. Returns the attempt's digest, if it has one."""
        self._attempt = attempt
        pinned = self._rows = self._pin.take(attempt, resources, until) if self._pin else None
        for watcher in self._watchers:
            attempt.activity.text = f"reading the watched query {watcher}"
            if self.prefers_fast_digests:
                watcher.prefer_fast_form()
            if not watcher.take(max(until, clock() + LAG_S)):
                raise BasisChanged.of(attempt, f"its replica lags behind the primary, so it did not begin: {watcher}")
        attempt.pace.first_digest_s = sum(watcher.first_digest_s for watcher in self._watchers)
        texts = [watcher.text for watcher in self._watchers]
        return digest.of_attempt(pinned, texts, earlier, lambda: [one.old_form() for one in self._watchers])

    def check_snapshot(self, route: Route) -> None:
        if self.has_checks and not (found := sql.describe(route.driver)).sees_commits:
            pin, driver = self._pin, route.driver
            is_visible = not (pin and pin.is_in(driver, found)) or pin.is_visible(driver)
            if not (is_visible and all(watcher.is_unchanged_in(route, found) for watcher in self._watchers)):
                raise LeaseError(
                    f"{self._attempt} would read from a snapshot that is older than its grant: "
                    "commit or roll back the open transaction before the run starts"
                )

    def check_names(self, route: Route, translated: set[tuple[str | None, str]] | None = None) -> None:
        for watcher in self._watchers:
            if translated is None:
                watcher.is_read_by(route, sql.describe(route.driver))
            elif watcher.is_home(route):
                watcher.check_names(translated)

    @contextlib.contextmanager
    def checking(
        self, checks: Container[Check], moment: Moment, route: Route, found: sql.Description, hold: Hold
    ) -> Iterator[bool]:
        is_postgresql = sql.dialect(route.driver) == sql.POSTGRESQL
        if moment is Moment.STATEMENT and is_postgresql:  # its snapshot is no older than the statement
            found = found._replace(sees_commits=True)
        scope = chunk_scope.get()
        is_completion = scope is not None and scope.attempt is self._attempt and scope.completes_redoable_job
        for watcher in self._watchers if Check.WATCH in checks else ():
            if not watcher.allows_commit(route, found, hold is Hold.HERE or is_postgresql, is_completion):
                self.has_changed_watch = True
                raise BasisChanged.of(self._attempt, f"the result of a watched query has changed: {watcher}")
        pin, compare = self._pin, Check.COMPARE in checks
        with contextlib.ExitStack() as held:
            is_due = compare or Check.VERIFY in checks
            is_here = bool(pin and is_due and hold is Hold.HERE and pin.is_in(route.driver, found))
            if pin and is_here and not found.is_read_only:
                pin.verify(route.driver, compare)
            elif pin and compare:  # it may have written
                if sql.dialect(route.driver):
                    pin.follow_failover(found)
                if compare and hold is Hold.VERDICT:
                    with pin.verified(True):
                        compare = False
                held.enter_context(pin.verified(compare))
            yield is_here

    def verdict(self, checks: Container[Check]) -> str | None:
        verdicts: set[str | None] = {"unchanged"} if self._watchers else set()
        until = clock() + UNAVAILABLE_S
        for watcher in self._watchers if Check.WATCH in checks else ():
            try:
                verdicts.add("unchanged" if watcher.is_unchanged(until - clock()) else "changed")
            except Exception as error:
                log.warning("could not read a watched query of %s: %s", self._attempt, error)
                verdicts.add(None)
        if self._pin and self.pinned:
            verdicts.add(self._pin.close(max(BUSY_S, self._attempt.terms.ttl), until - clock()))
        elif self._pin and (outcome := self._pin.close(BUSY_S)) in ("lost", "revoked", "superseded"):
            raise self._pin.error_of(outcome)
        return "changed" if "changed" in verdicts else "unchanged" if verdicts == {"unchanged"} else None

    def require_primary(self, driver: Any) -> None:
        if self._pin and not self._pin.is_on_server_of(driver):
            raise LeaseError(
                f"{self._attempt} did not begin: its connection leads to another server than a new one does, as "
                "after a failover. Close the application's connections, and call it again"
            )

    def confirm_primary(self) -> None:
        if self._pin and self._pin.is_open and self._pin.close(BUSY_S, UNAVAILABLE_S) in ("lost", None):
            raise NotCommitted(messages.PIN_NOT_FOUND(self._attempt))

    def note_renewal(self, is_renewed: bool) -> None:
        if self._pin:
            (self._pin.wake if is_renewed else self._pin.drop)()

    def give_up(self, is_blocked: bool) -> None:
        if self._pin and not self._pin.is_closed:
            (self._pin.drop if is_blocked else self._pin.close)()

    def disconnect(self) -> None:
        self._databases.close()
