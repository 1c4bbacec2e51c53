"""The released versions, built from git history once into the cache. Each function defaults to 0.1.0.

old = release.view_of(place, release.V0_2_0)   # the same database, topics and key, with the released programs
old.ctl("migrate"); old.coordinator().start(); old.program("lease-worker")
"""

import copy
import subprocess
import sys
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from cache import cached
from optional import Missing, may_skip
from processes import run

if TYPE_CHECKING:
    from place import Place

V0_1_0 = "ea3b62276e1be43343d3094ed7dac3b120d252da"
V0_2_0 = "38dafd19750b8f24be6420ee6f1dd891b421d7ec"
V0_3_0 = "dfea9a8fb7bd55ac5c6b162de8c1690d4b0b71b1"
V0_4_0 = "94b0d43fb8c6b61a6b7cac58bceb7166d46d9f02"
V0_5_0 = "bb5b8d79d60e84319eeabc4be7d5ef7603a1784c"
V0_6_0 = "7273c78fc68d9b8854e159eb70ab5d8136ac1a4b"
V0_7_0 = "1a97e34b3e49b2532e608427305c3fdf38a1b127"
V0_8_0 = "66b592179f6c37349a58c707de601703c3051fbc"
V0_9_0 = "79ca8dd1bf36500dd35d9def62a1f77a52e22e01"
LATEST = V0_9_0
VERSIONS = {
    "0.1.0": V0_1_0,
    "0.2.0": V0_2_0,
    "0.3.0": V0_3_0,
    "0.4.0": V0_4_0,
    "0.5.0": V0_5_0,
    "0.6.0": V0_6_0,
    "0.7.0": V0_7_0,
    "0.8.0": V0_8_0,
    "0.9.0": V0_9_0,
}
ROOT = Path(__file__).resolve().parents[2]
TARGETS = ("lease-coordinator", "leasectl", "lease-worker", "lease-royalty", "worker_probe")


def since(first: str) -> list[object]:
    """The commits of that release and the later ones, as test parameters that are named by their versions."""
    versions = list(VERSIONS)
    return [pytest.param(VERSIONS[version], id=version) for version in versions[versions.index(first) :]]


def require_history(commit: str = V0_1_0) -> None:
    if subprocess.run(["git", "cat-file", "-e", commit], cwd=ROOT, capture_output=True, check=False).returncode:
        raise Missing(
            f"the released commit {commit[:7]} is not in {ROOT}: use a full git clone, or run `git fetch --unshallow`"
        )


def source(commit: str = V0_1_0) -> Path:
    """The released source tree, with its SQL scripts, examples and headers."""

    def fill(folder: Path) -> None:
        require_history(commit)
        folder.mkdir()
        archive = subprocess.check_output(["git", "archive", commit], cwd=ROOT)
        subprocess.run(["tar", "--extract", "--directory", folder], input=archive, check=True)

    return cached(f"release-{commit[:7]}-source", fill)


def build(commit: str = V0_1_0) -> Path:
    """The released build directory, laid out like build/."""

    def fill(folder: Path) -> None:
        # Unoptimized, because that compiles fastest. Crash points let a test stop a program at a known step.
        options = ["-DCMAKE_BUILD_TYPE=Debug", "-DCMAKE_C_FLAGS_DEBUG=-w", "-DLEASE_CRASH_POINTS=ON"]
        options.append("-DLEASE_SYSTEM_TESTS=ON")  # Since 0.8.0, worker_probe needs this.
        options.append("-DCMAKE_EXE_LINKER_FLAGS=-Wl,--enable-new-dtags")  # LD_LIBRARY_PATH can then replace a library.
        run(["cmake", "-S", source(commit), "-B", folder, "-G", "Ninja", *options])
        run(["cmake", "--build", folder, "--target", *TARGETS], limit=1800)

    return cached(f"release-{commit[:7]}-build", fill)


def benchmark_build(commit: str = LATEST) -> Path:
    """A release's programs and their benchmark drivers, compiled like build-release/."""

    def fill(folder: Path) -> None:
        run(
            [
                "cmake",
                "-S",
                source(commit),
                "-B",
                folder,
                "-G",
                "Ninja",
                "-DCMAKE_BUILD_TYPE=RelWithDebInfo",
                "-DCMAKE_C_FLAGS=-w",
                "-DLEASE_SYSTEM_TESTS=ON",
            ]
        )
        targets = ("lease-coordinator", "leasectl", "lease-bench", "bench-worker")
        run(["cmake", "--build", folder, "--target", *targets], limit=1800)

    return cached(f"release-{commit[:7]}-benchmark", fill)


def view_of(place: Place, commit: str = V0_1_0) -> Place:
    """`place` with the released programs. Closing `place` also ends the coordinators started through the view."""
    view = copy.copy(place)
    view.build = str(build(commit))
    return view


if __name__ == "__main__":
    try:
        for released in [LATEST] if "--latest" in sys.argv else VERSIONS.values():
            build(released)
    except RuntimeError as error:
        if not (isinstance(error, Missing) and may_skip()):  # otherwise the tests say so themselves
            raise SystemExit(f"dev: {error}") from error
