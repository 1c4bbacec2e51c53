"""The benchmarks still run. This file is not in their folder, so that their modules stay off the tests' path."""

import sys

from processes import run
from release import ROOT

PARTS = ("throughput", "latency", "size", "covered", "hot", "line", "bulk")


def test_small_run__succeeds(postgres, kafka):
    print(run([sys.executable, ROOT / "tests/bench/bench.py", "--smoke", "--only", *PARTS]))
