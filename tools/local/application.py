"""What `dev up` does for an application whose database outlives it: continues its fences, and applies its file."""

import contextlib
import functools
import json
import os
import pathlib
import re
import subprocess
import time
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from processes import Child

if TYPE_CHECKING:
    from place import Place
    from postgres import Database

DIFFERS, NEEDS_SCRIPT = 1, 77
PAUSE_S = 3
RESERVED = 10**9  # more fences than one run issues
TAKEN_AS_INTACT = (
    "dev: an earlier Leasehold has served this database, which now counts as intact. If it is from a backup, "
    "run 'leasectl recover --backup-from TIME --actor NAME --reason TEXT' before you start the application"
)


@contextlib.contextmanager
def fences_continued(database: Database, record: pathlib.Path) -> Iterator[None]:
    """Begins a new database's fences after those of the last run. A run that is killed leaves a gap."""
    last = int(record.read_text(encoding="ascii") or 0) if record.exists() else 0
    if last > 0:
        database.query("SELECT setval('lease.fence', %s)", [last])
    record.write_text(str(last + RESERVED), encoding="ascii")
    yield
    record.write_text(str(database.value("SELECT last_fence FROM lease.installation")), encoding="ascii")


def leasectl(
    place: Place, file: str, url: str, *words: str, allowed: tuple[int, ...] = (0,)
) -> subprocess.CompletedProcess[str]:
    argv, settings = [place.program("leasectl"), *words], place.environment(app_database=url, app_setup=file)
    done = subprocess.run(argv, env=os.environ | settings, capture_output=True, text=True, check=False)
    if done.returncode not in allowed:
        raise RuntimeError(f"{done.stdout}{done.stderr}leasectl {words[0]} exited with {done.returncode}")
    return done


def apply(
    place: Place, file: str, url: str, scripts: str, administrator: Callable[[pathlib.Path], None] | None = None
) -> None:
    """Applies the file. If that leaves a script in `scripts`, `administrator` runs it, or else we wait for a person."""
    ctl = functools.partial(leasectl, place, file, url)

    def plan() -> list[dict[str, str]]:
        """A look can fail while the script runs."""
        done = ctl("apply", "--plan", "-o", "json", allowed=tuple(range(100)))
        return list(json.loads(done.stdout)) if done.returncode == 0 else [{"state": "missing"}]

    words = ("apply", "--scripts", scripts)
    if (done := ctl(*words, allowed=(0, DIFFERS, NEEDS_SCRIPT))).returncode != NEEDS_SCRIPT:
        return
    if administrator:
        administrator(next(pathlib.Path(scripts).glob("*-database.sql")))
    else:
        said = done.stdout + done.stderr.replace(" Then run this command again, to confirm it", "")
        if place.postgres.is_throwaway:  # set_up adopts the database afterwards, so the person need not
            said = re.sub(r"(?m)^(leasectl: )?fences .*\n", "", said)
        print(f"{said}waiting until that is done; Ctrl-C stops", flush=True)
        while any(step["state"] in ("missing", "outdated") for step in plan()):
            time.sleep(PAUSE_S)
    ctl(*words, allowed=(0, DIFFERS))


def forward(place: Place, file: str, url: str) -> Child:
    """The application's forwarder, started."""
    settings = place.environment(app_database=url, app_setup=file, forwarder_http="127.0.0.1:0")
    argv = [place.program("leasectl"), "outbox", "forward"]
    forwarder = Child("forwarder", argv, f"{place.folder}/forwarder.log", settings)
    forwarder.start()
    return forwarder


def set_up(place: Place, file: str, url: str) -> Child:
    """Applies the file, and returns the application's forwarder, started."""
    apply(place, file, url, os.path.dirname(file))
    if place.postgres.is_throwaway:
        recovery = ("recover", "--intact", "--actor", "dev", "--reason", "./dev up was started again")
        if leasectl(place, file, url, *recovery, allowed=(0, 1)).returncode:
            leasectl(place, file, url, *recovery, allowed=(0, 1))  # The second run resumes the transfers.
            print(TAKEN_AS_INTACT, flush=True)
    done = leasectl(place, file, url, "apply", "--plan")
    print(f"after applying {file}:\n{done.stdout}{done.stderr}", flush=True)
    return forward(place, file, url)


def keep_running(forwarder: Child) -> None:
    """Starts it again after a pause, as a deployment would."""
    if not forwarder.is_running():
        print(
            f"dev: the forwarder exited with {forwarder.returncode()}, and starts again:\n{forwarder.log_tail(3)}",
            flush=True,
        )
        time.sleep(PAUSE_S)
        forwarder.start()
