"""Replays the corpus of each fuzz target, and searches for new crashes."""

import sys
from pathlib import Path

import pytest

from processes import run

HERE = Path(__file__).resolve().parent


@pytest.mark.default
@pytest.mark.parametrize("target", sorted(source.stem.removeprefix("fuzz_") for source in HERE.glob("fuzz_*.c")))
def test_corpus__crashes_nothing(build, target):
    run([f"{build}/tests/checks/fuzz/replay_{target}", HERE / "corpus" / target])


@pytest.mark.long
@pytest.mark.early
@pytest.mark.needs("fuzzers")
def test_search__finds_no_crash():
    """It lasts LEASE_TEST_FUZZ_SECONDS, and uses what the other tests leave of the processors."""
    options = ["--build", HERE.parents[2] / "build-fuzz", "--short", "--fresh", "--idle"]
    print(run([sys.executable, HERE / "run.py", *options], limit=1800))
