"""Runs the tests that each client keeps in its own folder, and that need no server."""

from applications import python_environment
from java_client import ROOT
from processes import run
from spring_builds import MODULES, kit, libraries, run_junit, starter
from system import temporary_folder

JAVA_TESTS = MODULES / "tests/src/test/java/leasehold"
# Each report on files makes filters of 48 MB. In a smaller young generation, they would cause full collections.
JAVA_OPTIONS = [f"-Dleasehold.root={ROOT}", "-Xms256m", "-Xmn160m"]


def python_command():
    """For the folder clients/python."""
    python = ["env", "PYTHONPATH=", "PYTEST_ADDOPTS=", "PYTHONDONTWRITEBYTECODE=", python_environment() / "bin/python"]
    return [*python, "-m", "pytest", "-q", "-p", "no:cacheprovider", "--tb=short"]


def run_python():
    """Most tests write a SQLite file, so their folder is in memory."""
    with temporary_folder(in_memory=True) as folder:
        # The client's own requirements do not include pytest-django.
        options = ["-p", "no:django", f"--basetemp={folder}/tests"]
        return run([*python_command(), *options], cwd=ROOT / "clients/python")


def java_classpath():
    return starter() + kit() + libraries(3)


def java_test_classes():
    paths = [source.relative_to(JAVA_TESTS.parent) for source in sorted(JAVA_TESTS.rglob("*Test.java"))]
    return [".".join(path.with_suffix("").parts) for path in paths]


def run_java(*selection, environment=None, patched=()):
    """Without Maven, whose start takes longer than the tests. Each name is a class, or CLASS#METHOD."""
    classes = [f"leasehold.{name}" for name in selection] or java_test_classes()
    environment = {"JAVA_TOOL_OPTIONS": " ".join(JAVA_OPTIONS), "LC_ALL": "C.UTF-8"} | (environment or {})
    return run_junit(sorted(JAVA_TESTS.rglob("*.java")), java_classpath(), classes, environment, patched=patched)
