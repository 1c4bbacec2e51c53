"""The markers select what they say, and all test files can share a process."""

import collections
import os
import shutil
import subprocess
import sys

import pytest

from release import ROOT

TESTS = """
import pytest
@pytest.mark.default_for("postgresql")
@pytest.mark.parametrize("server", ["postgresql", "mysql"])
def test_pay(server): pass
@pytest.mark.default
def test_seal(): pass
@pytest.mark.long
def test_soak(): pass
def test_refund(): pass
"""
LOGGING_TESTS = """
import os, time, pytest
pytestmark = {marks}
@pytest.mark.parametrize("step", range(4))
def test_step(step):
    time.sleep(0.1)
    with open("steps", "a") as log: print(__name__, os.getpid(), file=log)
"""


def run_pytest(folder, *words):
    shutil.copy(ROOT / "pytest.ini", folder)
    command = [sys.executable, "-B", "-m", "pytest", "-q", "-p", "selection", ".", *words]
    environment = {"PYTHONPATH": f"{ROOT}/tests/support:{ROOT}/tools/local"}
    environment |= {name: os.environ[name] for name in ("PATH", "LEASE_TEST_BIN")}
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True, timeout=120)


@pytest.mark.default_for("default")
@pytest.mark.parametrize("suite", ["default", "slow", "long"])
def test_each_test__is_in_one_suite(tmp_path, suite):
    expected = {"default": ["pay[postgresql]", "seal"], "slow": ["pay[mysql]", "refund"], "long": ["soak"]}
    (tmp_path / "test_a.py").write_text(TESTS)
    lines = run_pytest(tmp_path, "--collect-only", "-m", suite).stdout.splitlines()
    assert [line.removeprefix("test_a.py::test_") for line in lines if "::" in line] == expected[suite]


def test_variant_that_does_not_exist__is_an_error(tmp_path):
    (tmp_path / "test_a.py").write_text(TESTS.replace('default_for("postgresql")', 'default_for("renamed")'))
    done = run_pytest(tmp_path, "-m", "default")
    assert done.returncode != 0 and "default_for names test_pay[renamed]" in done.stdout


def test_file__stays_in_one_worker_and_can_run_alone(tmp_path):
    (tmp_path / "test_a.py").write_text(LOGGING_TESTS.format(marks="pytest.mark.alone"))
    (tmp_path / "test_b.py").write_text(LOGGING_TESTS.format(marks="[]"))
    assert run_pytest(tmp_path, "-n", "2").returncode == 0
    steps = (tmp_path / "steps").read_text().splitlines()
    assert steps == [steps[0]] * 4 + [steps[-1]] * 4


def test_early_file__starts_before_one_with_more_tests(tmp_path):
    (tmp_path / "test_a.py").write_text(LOGGING_TESTS.format(marks="[]"))
    (tmp_path / "test_b.py").write_text(LOGGING_TESTS.format(marks="pytest.mark.early").replace("range(4)", "[0]"))
    assert run_pytest(tmp_path, "-n", "1").returncode == 0
    assert (tmp_path / "steps").read_text().startswith("test_b ")


@pytest.mark.default
def test_modules_on_the_tests_path__have_different_names():
    """pytest puts the folder of each test file on the path, so a second module of the same name would be hidden."""
    folders = {path.parent for path in (ROOT / "tests").rglob("test_*.py")}
    folders |= {ROOT / "tools/local", ROOT / "tests/support", ROOT / "tests/clients/support"}
    modules = {path.resolve() for folder in folders for path in folder.glob("*.py")}
    counts = collections.Counter(module.name for module in modules)
    assert [name for name, count in counts.items() if count > 1] == ["conftest.py"]


def test_lone_surrogate__reaches_the_report_of_a_worker(tmp_path):
    (tmp_path / "test_a.py").write_text("import logging\ndef test_it(): logging.error(chr(0xD800)); assert False\n")
    done = run_pytest(tmp_path, "-n", "1")
    assert done.returncode == 1 and r"\ud800" in done.stdout, done.stdout


@pytest.mark.parametrize("workers", ["0", "2"])
def test_failed_preparation__ends_the_run_with_its_message(tmp_path, workers):
    (tmp_path / "test_a.py").write_text('import pytest\n@pytest.mark.needs("tea")\ndef test_it(): pass\n')
    done = run_pytest(tmp_path, "-p", "preparations", "-n", workers)
    said = done.stdout + done.stderr
    assert done.returncode == pytest.ExitCode.INTERRUPTED and "there is nothing to prepare for tea" in said, said
    assert "INTERNALERROR" not in said and "passed" not in said
