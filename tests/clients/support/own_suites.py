"""Runs the tests that each client keeps in its own folder, and that need no server."""

from applications import python_environment
from java_client import ROOT
from processes import run
from spring_builds import MODULES, kit, libraries, run_junit, starter

JAVA_TESTS = MODULES / "tests/src/test/java/leasehold"


def python_command():
    """For the folder clients/python."""
    python = ["env", "PYTHONPATH=", "PYTEST_ADDOPTS=", python_environment() / "bin/python", "-B"]
    return [*python, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--tb=short"]


def run_python():
    return run(python_command(), cwd=ROOT / "clients/python")


def run_java(*selection, environment=None):
    """Without Maven, whose start takes longer than the tests. Each name is a class, or CLASS#METHOD."""
    classes = [f"leasehold.{name}" for name in selection or sorted(one.stem for one in JAVA_TESTS.glob("*Test.java"))]
    environment = {"JAVA_TOOL_OPTIONS": f"-Dleasehold.root={ROOT}", "LC_ALL": "C.UTF-8"} | (environment or {})
    return run_junit(sorted(JAVA_TESTS.rglob("*.java")), starter() + kit() + libraries(3), classes, environment)
