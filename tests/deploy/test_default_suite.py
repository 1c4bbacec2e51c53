# ctest: LABEL dev TIMEOUT 120
"""The list of the default suite selects what it says, and no test falls between the suites."""

import json
import shutil
import subprocess
import sys

import pytest

import default_suite
from processes import run

TESTS = """
import pytest
@pytest.mark.parametrize("server", ["postgresql", pytest.param("mysql", marks=pytest.mark.slow)])
def test_pay(server): pass
def test_refund(): pass
"""


def collect(folder, lines):
    (folder / "support").mkdir()
    shutil.copy(default_suite.__file__, folder / "support")
    (folder / "test_a.py").write_text(TESTS)
    (folder / "default_suite.txt").write_text(f"other 1\n  test_a.py refund\n# why\nmine 1\n{lines}\n")
    command = [sys.executable, "-B", "-m", "pytest", "-q", "--collect-only", "-p", "default_suite", "--group=mine"]
    return subprocess.run(command, cwd=folder, env={"PYTHONPATH": "support"}, capture_output=True, text=True)


@pytest.mark.parametrize(
    ("lines", "expected"),
    [
        ("  test_a.py", ["test_pay[postgresql]", "test_refund"]),
        ("  test_a.py pay*mysql", ["test_pay[mysql]"]),
        ("  test_a.py\n  test_a.py mysql", ["test_pay[postgresql]", "test_pay[mysql]", "test_refund"]),
    ],
)
def test_group__runs_what_it_lists(tmp_path, lines, expected):
    said = collect(tmp_path, lines).stdout.splitlines()
    assert [line.removeprefix("test_a.py::") for line in said if line.startswith("test_a.py::")] == expected


def test_pattern_that_matches_nothing__fails_the_group(tmp_path):
    done = collect(tmp_path, "  test_a.py pay renamed")
    assert done.returncode != 0 and "no test of test_a.py matches renamed" in done.stderr


def test_every_entry__is_in_a_suite(build):
    entries = json.loads(run(["ctest", "--test-dir", build, "--show-only=json-v1"]))["tests"]
    labels = {
        one["name"]: next(set(found["value"]) for found in one["properties"] if found["name"] == "LABELS")
        for one in entries
    }
    listed = {word for one in entries if "default" in labels[one["name"]] for word in one["command"]}
    others = [one for one in entries if not labels[one["name"]] & {"default", "slow", "long"}]
    assert others and [one["name"] for one in others if one["command"][-1] not in listed] == []
