"""The released version, built from git history once into the cache.

old = release.view_of(place)   # the same database, topics and key, with the released programs
old.ctl("migrate"); old.coordinator().start(); old.program("lease-worker")
"""

import copy
import subprocess
from pathlib import Path
from typing import TYPE_CHECKING

from cache import cached
from processes import run

if TYPE_CHECKING:
    from place import Place

COMMIT = "ea3b62276e1be43343d3094ed7dac3b120d252da"
ROOT = Path(__file__).resolve().parents[2]
TARGETS = ("lease-coordinator", "leasectl", "lease-worker", "lease-royalty", "worker_probe")


def require_history() -> None:
    if subprocess.run(["git", "cat-file", "-e", COMMIT], cwd=ROOT, capture_output=True, check=False).returncode:
        raise RuntimeError(
            f"the released commit {COMMIT[:7]} is not in {ROOT}: use a full git clone, or run `git fetch --unshallow`"
        )


def _export(folder: Path) -> None:
    require_history()
    folder.mkdir()
    archive = subprocess.check_output(["git", "archive", COMMIT], cwd=ROOT)
    subprocess.run(["tar", "--extract", "--directory", folder], input=archive, check=True)


def _compile(folder: Path) -> None:
    # Unoptimized, because that compiles fastest. Crash points let a test stop a program at a known step.
    options = ["-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_C_FLAGS_DEBUG=-w", "-DLEASE_CRASH_POINTS=ON"]
    run(["cmake", "-S", source(), "-B", folder, "-G", "Ninja", *options])
    run(["cmake", "--build", folder, "--target", *TARGETS], limit=1800)


def source() -> Path:
    """The released source tree, with its SQL scripts, examples and headers."""
    return cached(f"release-{COMMIT[:7]}-source", _export)


def build() -> Path:
    """The released build directory, laid out like build/."""
    return cached(f"release-{COMMIT[:7]}-build", _compile)


def benchmark_build() -> Path:
    """The released programs and their benchmark drivers, compiled like build-release/."""

    def fill(folder: Path) -> None:
        run(
            [
                "cmake",
                "-S",
                source(),
                "-B",
                folder,
                "-G",
                "Ninja",
                "-DCMAKE_BUILD_TYPE=RelWithDebInfo",
                "-DCMAKE_C_FLAGS=-w",
            ]
        )
        targets = ("lease-coordinator", "leasectl", "lease-bench", "bench-worker")
        run(["cmake", "--build", folder, "--target", *targets], limit=1800)

    return cached(f"release-{COMMIT[:7]}-benchmark", fill)


def view_of(place: "Place") -> "Place":
    """`place` with the released programs. Closing `place` also ends the coordinators started through the view."""
    view = copy.copy(place)
    view.build = str(build())
    return view


if __name__ == "__main__":
    try:
        build()
    except RuntimeError as error:
        raise SystemExit(f"dev: {error}") from error
