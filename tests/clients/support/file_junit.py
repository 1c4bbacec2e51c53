"""Runs the JUnit tests of tests/clients/files/java."""

from pathlib import Path

from spring_builds import kit, libraries, run_junit, starter

SOURCES = Path(__file__).resolve().parents[1] / "files/java"


def junit(boot, name, environment, source="OutboxTest", methods=()):
    sources = [SOURCES / f"{stem}.java" for stem in (source, "Misplaced")]
    tests = [f"{source}${name}#{method}" for method in methods] or [f"{source}${name}"]
    return run_junit(sources, starter() + kit() + libraries(boot), tests, environment)
