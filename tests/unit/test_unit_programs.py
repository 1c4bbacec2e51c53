"""Runs the cmocka programs of this folder, as `ctest` does after a plain build."""

from pathlib import Path

import pytest

from processes import run

pytestmark = [pytest.mark.default, pytest.mark.early]


@pytest.mark.parametrize("program", sorted(source.stem for source in Path(__file__).parent.glob("test_*.c")))
def test_program(build, program):
    print(run([f"{build}/tests/unit/{program}"], cwd=f"{build}/tests/unit"))
