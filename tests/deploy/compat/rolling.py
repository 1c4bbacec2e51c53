"""Two coordinators of release 0.2.0 or later, and the documented rolling upgrade to the current version."""

import contextlib
from collections.abc import Callable, Iterator
from pathlib import Path

import release
from place import Place


class Rolling:
    """`old` and `new` are one place with either version's programs. Every timeout has its default."""

    def __init__(self, place: Place, commit: str) -> None:
        self.new, self.old = place, release.view_of(place, commit)
        self.database = place.database
        self.commit, self.released = commit, release.source(commit)
        self.old.prepare()
        self.load_gate(self.released)
        self.coordinators = [self.old.coordinator(session_timeout_ms=None).start(wait=False) for _ in range(2)]
        for coordinator in self.coordinators:
            coordinator.wait_ready()

    def load_gate(self, tree: Path) -> None:
        self.database.query((tree / "sql/gate/gate.sql").read_text(encoding="utf-8"))

    def upgrade(self, after_each_step: Callable[[str], object] = lambda _: None) -> None:
        self.new.prepare()
        after_each_step("migrated")
        for coordinator in self.coordinators:
            assert coordinator.child.is_running() and coordinator.stop(), coordinator.child.log_tail()
            self.new.coordinator(session_timeout_ms=None).start()
            after_each_step(f"replaced-{coordinator.name}")

    def lease(self, name: str, columns: str = "state") -> tuple[object, ...] | None:
        rows = self.database.query(f"SELECT {columns} FROM lease.leases WHERE lease = %s", (name,))
        return tuple(rows[0]) if rows else None

    def expired(self) -> list[tuple[str]]:
        return list(self.database.query("SELECT subject FROM lease.timeline WHERE event = 'lapsed'"))


@contextlib.contextmanager
def released_deployment(place: Place, commit: str = release.V0_2_0) -> Iterator[Rolling]:
    with contextlib.closing(place):
        yield Rolling(place, commit)
