"""The package's one seam. The test kit puts a subclass in `current`, and replaces nothing else.

Every module may use it, so it imports none of them.
"""

from collections.abc import Callable, Iterator, Sequence
from datetime import UTC, datetime
from typing import Any, Protocol


class Cluster(Protocol):
    def link(self, client: Any) -> Any: ...

    def results(self, positions: Any, from_end: bool) -> Any: ...

    def enqueue(
        self, connection: Any, kind: str, name: str, text: str | None, delay: float | None, again: bool
    ) -> None: ...


class Gate(Protocol):
    def require(
        self, driver: Any, resources: list[str], fence: int, claim_id: str, effect: str | None, /
    ) -> tuple[list[bool], str]: ...

    def recorded(self, driver: Any, effect: str, claim_id: str, resources: list[str], /) -> set[str]: ...


class Outboxes(Protocol):
    def store(self, connection: Any, kind: str, keys: list[str], text: str | None, delay: float) -> None: ...

    def store_each(self, connection: Any, kind: str, payloads: dict[str, str]) -> None: ...

    def remove(self, connection: Any, kind: str, key: str) -> str: ...

    def reference(self, connection: Any, kind: str, keys: list[str]) -> list[str]: ...

    def can_confirm(self, connection: Any, kind: str, keys: list[str]) -> bool: ...

    def confirm(self, connection: Any, kind: str, keys: list[str], seconds: float) -> list[str]: ...

    def remember(self, connection: Any, kind: str, keys: list[str], fate: str, reason: str | None) -> None: ...

    def has_fate(self, connection: Any, kind: str, key: str, /) -> bool: ...

    def was_moved(self, connection: Any, kind: str, key: str) -> bool: ...

    def restored(self, connection: Any, kind: str, reason: str) -> list[str]: ...

    def add_successors(self, connection: Any, kind: str, pairs: set[tuple[str, str]]) -> None: ...

    def is_installed(self, connection: Any) -> bool: ...

    def successors(self, connection: Any, kind: str, keys: list[str]) -> dict[str, list[str]]: ...

    def keys(self, connection: Any, kind: str) -> Iterator[str]: ...

    def has_row(self, connection: Any, kind: str, key: str) -> bool: ...

    def lock_sent(self, connection: Any, kind: str, keys: list[str]) -> list[str]: ...

    def begin_work(self, connection: Any, kind: str, keys: list[str]) -> list[str]: ...

    def lock_one(self, connection: Any, kind: str, key: str) -> bool: ...

    def begin_one(self, connection: Any, kind: str, key: str) -> None: ...


class Backend:
    """That of production."""

    # What stands in for Kafka and the coordinator, and for what leasectl installs in a database. None: the real one.
    cluster: Cluster | None = None
    gate: Gate | None = None
    outboxes: Outboxes | None = None
    basis: Callable[..., Any] | None = None

    enclosed: Sequence[object] = ()
    """Connections whose open transaction will be rolled back, so that their savepoints count as transactions."""
    may_share_transaction = False
    """Whether all work may be in one such transaction. Other threads would not see it, and it keeps its locks."""
    job_table, job_prefix = "leasehold_job", ""

    def now(self) -> datetime:
        """For calendars."""
        return datetime.now(UTC)

    def note_grant(self, attempt: Any, renewals: Any) -> None:
        """An attempt is being renewed."""

    def before_write(self, driver: Any) -> None:
        """Leased work may write on that connection."""

    def note_period(self, run: tuple[str, str], job: Any, basis: Any, database: Any) -> None:
        """A job has been granted a period."""

    def note_position(self) -> None:
        """A chunk's code has asked for its position."""

    def note_discard(self) -> None:
        """A period's output has been discarded."""

    def before_commit(self, part: Any, connection: Any) -> None:
        """A chunk has done its work."""

    def after_commit(self, part: Any) -> None:
        """A chunk has committed."""


current = Backend()
