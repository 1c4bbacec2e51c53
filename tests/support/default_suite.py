"""Runs one group of tests/default_suite.txt: `pytest --group=NAME FILE ...` keeps only the tests that it lists."""

import re
from pathlib import Path

import pytest

TESTS = Path(__file__).resolve().parents[1]
LIST = TESTS / "default_suite.txt"


def lines_of(group=None):
    """Yields a file's path and a pattern, which is None for all of its tests that are not marked slow."""
    current = None
    for line in LIST.read_text(encoding="utf-8").splitlines():
        words = line.partition("#")[0].split()
        if words and not line[0].isspace():
            current = words[0]
        elif words and group in (None, current):
            yield from ((TESTS / words[0], pattern) for pattern in words[1:] or [None])


def matches(item, pattern):
    if pattern is None:
        return not item.get_closest_marker("slow")
    return re.search(".*".join(map(re.escape, pattern.split("*"))), item.name)


def pytest_addoption(parser):
    parser.addoption("--group", help=f"run only the tests that this group of {LIST.name} lists")
    parser.addoption("--only-default", action="store_true", help=f"fail if {LIST.name} lacks one of the tests")


def pytest_collection_modifyitems(config, items):
    for item in items if config.option.only_default else ():
        if not any(item.path.resolve() == path and matches(item, pattern) for path, pattern in lines_of()):
            raise pytest.UsageError(f"{LIST.name} does not list {item.nodeid}")
    if not config.option.group:
        return
    listed = set()
    for path, pattern in lines_of(config.option.group):
        found = {item for item in items if item.path.resolve() == path and matches(item, pattern)}
        if not found:
            raise pytest.UsageError(f"{LIST.name}: no test of {path.name} matches {pattern or 'the line'}")
        listed |= found
    config.hook.pytest_deselected(items=[item for item in items if item not in listed])
    items[:] = [item for item in items if item in listed]
