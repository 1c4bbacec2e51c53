"""The Python client's tests without a server notice a changed decision or a removed refusal. See ../README.md."""

import hashlib
import json
import os
import sys
from collections import Counter
from pathlib import Path

import pytest

from cache import cached
from crew import SEED
from pages import ROOT
from processes import run

pytestmark = [pytest.mark.long, pytest.mark.alone, pytest.mark.timeout(7200)]

HERE = Path(__file__).resolve().parent
REQUIREMENTS = [HERE / "requirements.txt", ROOT / "tests/clients/attempts/requirements.txt"]
NOTICED = ("killed", "hung")
LEAST_SHARE = 0.88  # This counts all mutants, including those in code that runs only with a server.


def environment():
    def install(folder):
        run([sys.executable, "-m", "venv", folder])
        run([folder / "bin/pip", "install", "--quiet", "--requirement", REQUIREMENTS[0]])

    digest = hashlib.sha256(b"".join(map(Path.read_bytes, REQUIREMENTS))).hexdigest()[:12]
    return cached(f"mutation-{sys.implementation.cache_tag}-{digest}", install)


def try_mutants(scratch, patterns, sample):
    python = ["env", f"PYTHONPATH={HERE}", "PYTEST_ADDOPTS=", f"TMPDIR={scratch}", environment() / "bin/python", "-B"]
    pytest = ["-m", "pytest", "-q", "--tb=no", "-p", "no:cacheprovider", "-p", "no:django", "-p", "python_runner"]
    files = [f"--basetemp={scratch}/tests", f"--verdicts={scratch}/verdicts"]
    choice = [f"--mutants={patterns}", f"--sample={sample}", f"--sample-seed={SEED}"]
    run([*python, *pytest, *files, *choice], cwd=ROOT / "clients/python", limit=7000)
    return [json.loads(line) for line in (scratch / "verdicts").read_text(encoding="utf-8").splitlines()]


def share_noticed(mutants):
    return sum(mutant["verdict"] in NOTICED for mutant in mutants) / len(mutants)


def describe(mutants):
    lines = sorted("{verdict:<10}{name}  {change}".format(**one) for one in mutants if one["verdict"] != "killed")
    for engine in sorted({mutant["engine"] for mutant in mutants}):
        own = [mutant for mutant in mutants if mutant["engine"] == engine]
        counts = Counter(mutant["verdict"] for mutant in own)
        details = ", ".join(f"{count} {verdict}" for verdict, count in counts.most_common())
        lines.append(f"{engine}: {share_noticed(own):.0%} of {len(own)} mutants were noticed ({details})")
    return "\n".join([*lines, f"seed {SEED} (LEASE_TEST_SEED)\n"])


def test_mutants__are_noticed(tmp_path):
    patterns, sample = os.environ.get("LEASE_TEST_MUTANTS", ""), os.environ.get("LEASE_TEST_SAMPLE", "0")
    mutants = try_mutants(tmp_path, patterns, sample)
    assert mutants, f"no mutant matches {patterns}"
    report = describe(mutants)
    print(report)
    (ROOT / "build/python-mutants.txt").write_text(report, encoding="utf-8")
    assert [mutant for mutant in mutants if mutant["verdict"] == "broken"] == []
    is_whole_run = not patterns and sample == "0"
    if is_whole_run:  # A single module or a small sample can be far below the share of all mutants.
        assert share_noticed(mutants) >= LEAST_SHARE
