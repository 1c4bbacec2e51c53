"""Runs the cmocka programs of this folder, as `ctest` does after a plain build."""

from pathlib import Path

import pytest

from processes import run

pytestmark = pytest.mark.early

PROGRAMS = sorted(source.stem for source in Path(__file__).parent.glob("test_*.c"))
WAITING = {"test_http", "test_kafka", "test_worker"}  # They spend most of their time on waiting for deadlines.


@pytest.mark.default_for(*sorted(set(PROGRAMS) - WAITING))
@pytest.mark.parametrize("program", PROGRAMS)
def test_program(build, program):
    print(run([f"{build}/tests/unit/{program}"], cwd=f"{build}/tests/unit"))


@pytest.mark.default
@pytest.mark.repeats
def test_worker_without_its_waits(build):
    print(run([f"{build}/tests/unit/test_worker", "test_link__*"], cwd=f"{build}/tests/unit"))
