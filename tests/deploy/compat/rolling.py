"""Two coordinators of release 0.2.0 or later, and the documented upgrade to the current version."""

import contextlib
from collections.abc import Callable, Iterator
from pathlib import Path

import release
from leasectl import TEMPORARY, YES, Leasectl
from place import Place
from waiting import eventually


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
        """The latest release has a rolling upgrade. An older one is stopped first."""
        if self.commit != release.LATEST:
            self._upgrade_with_a_stop()
            return
        self.new.prepare()
        after_each_step("migrated")
        for coordinator in self.coordinators:
            assert coordinator.child.is_running() and coordinator.stop(), coordinator.child.log_tail()
            self.new.coordinator(session_timeout_ms=None).start()
            after_each_step(f"replaced-{coordinator.name}")

    def _upgrade_with_a_stop(self) -> None:
        migrate = Leasectl.of(self.new)
        assert "stop all coordinators" in migrate("migrate").check(TEMPORARY).err
        for coordinator in self.coordinators:
            assert coordinator.stop(), coordinator.child.log_tail()
        eventually(lambda: migrate("migrate").code == YES, 60, "the coordinators' sessions have ended")
        self.new.prepare()
        self.new.coordinator(session_timeout_ms=None).start()

    def lease(self, name: str, columns: str = "state") -> tuple[object, ...] | None:
        rows = self.database.query(f"SELECT {columns} FROM lease.leases WHERE lease = %s", (name,))
        return tuple(rows[0]) if rows else None

    def expired(self) -> list[tuple[str]]:
        return list(self.database.query("SELECT subject FROM lease.timeline WHERE event = 'lapsed'"))


@contextlib.contextmanager
def released_deployment(place: Place, commit: str = release.LATEST) -> Iterator[Rolling]:
    with contextlib.closing(place):
        yield Rolling(place, commit)
