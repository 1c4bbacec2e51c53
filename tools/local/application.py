"""What `dev up` does for an application whose database outlives it: continues its fences, and applies its file."""

from __future__ import annotations

import contextlib
import os
import pathlib
import subprocess
from collections.abc import Iterator
from typing import TYPE_CHECKING

from processes import Child

if TYPE_CHECKING:
    from place import Place
    from postgres import Database

DIFFERS = 1
RESERVED = 10**9  # more fences than one run issues


@contextlib.contextmanager
def fences_continued(database: Database, record: pathlib.Path) -> Iterator[None]:
    """Begins a new database's fences after those of the last run. A run that is killed leaves a gap."""
    last = int(record.read_text(encoding="ascii") or 0) if record.exists() else 0
    if last > 0:
        database.query("SELECT setval('lease.fence', %s)", [last])
    record.write_text(str(last + RESERVED), encoding="ascii")
    yield
    record.write_text(str(database.value("SELECT last_fence FROM lease.installation")), encoding="ascii")


def set_up(place: Place, file: str, url: str) -> Child:
    """Applies the file, and returns the application's forwarder, started."""
    settings = place.environment(app_database=url, app_setup=file)

    def leasectl(*words: str, allowed: tuple[int, ...] = (0,), is_quiet: bool = False) -> None:
        output = subprocess.PIPE if is_quiet else None
        argv = [place.program("leasectl"), *words]
        done = subprocess.run(argv, env=os.environ | settings, stdout=output, stderr=output, text=True, check=False)
        if done.returncode not in allowed:
            raise RuntimeError(
                f"{done.stdout or ''}{done.stderr or ''}leasectl {words[0]} exited with {done.returncode}"
            )

    leasectl("apply", "--scripts", os.path.dirname(file), allowed=(0, DIFFERS), is_quiet=True)
    if place.postgres.is_throwaway:
        leasectl("adopt", "--actor", "dev", "--reason", "./dev up was started again", is_quiet=True)
    leasectl("apply", "--plan")
    settings["LEASE_FORWARDER_HTTP"] = "127.0.0.1:0"
    argv = [place.program("leasectl"), "outbox", "forward"]
    forwarder = Child("forwarder", argv, f"{place.folder}/forwarder.log", settings)
    forwarder.start()
    return forwarder
