"""pytest runs the tests without `dev` and its variables."""

import os
import re
import subprocess
import sys

import pytest

from release import ROOT

WITHOUT_SERVERS = "tests/dev/test_selection.py::test_modules_on_the_tests_path__have_different_names"
WITH_DATABASE = "tests/sql/test_schema_file.py"


def run_pytest(*words):
    """Only the build is named, so that no compiler runs beside the other tests."""
    environment = {name: os.environ[name] for name in ("PATH", "HOME", "LEASE_TEST_BIN")}
    if "LEASE_CACHE" in os.environ:
        environment["LEASE_CACHE"] = os.environ["LEASE_CACHE"]
    command = [sys.executable, "-B", "-m", "pytest", "-q", "-s", *words]
    done = subprocess.run(command, cwd=ROOT, env=environment, capture_output=True, text=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


@pytest.mark.parametrize(
    ("words", "servers"),
    [
        ([WITHOUT_SERVERS], []),
        ([WITH_DATABASE, "--collect-only", "-n", "2"], []),
        ([WITH_DATABASE], ["PostgreSQL"]),
        ([WITH_DATABASE, "-n", "2"], ["PostgreSQL", "Kafka"]),
    ],
    ids=["none", "listing", "database", "workers"],
)
def test_servers__start_once_and_only_if_needed(words, servers):
    said = run_pytest(*words)
    assert re.findall(r"(PostgreSQL|Kafka) [\d.]+, throwaway", said) == servers
    assert not any(map(os.path.exists, re.findall(r"in memory, in (\S+);", said)))
    assert "leftover" not in said


def test_seed__is_fixed_for_the_default_suite_and_new_for_the_others():
    def seed(*words):
        return re.search(r"--seed (\d+)", run_pytest(WITHOUT_SERVERS, *words))[1]

    assert seed("-m", "default") == "1"
    assert seed("-m", "default", "--seed", "9") == "9"
    assert seed() != seed()


def test_whole_tree__is_collected_in_one_process():
    assert WITHOUT_SERVERS in run_pytest("--collect-only")
