"""With LEASE_TEST_SPREAD set, runs each behavior on one server and framework, which differ from file to file.

A behavior is a test with its other parameters, so each client still runs it. If it skips itself there, the next
combination is tried. A test with pytest.mark.repeats is skipped, because another has its behavior on another server.
Entries that run one folder on several versions of a server have LEASE_TEST_SHARE, such as 0/3, and divide its files.
"""

import hashlib
import os
import re

import pytest

SERVERS = {"postgresql", "postgres", "mariadb", "mysql", "any_mysql", "any_mysql_server", "sqlite"}
FRAMEWORKS = {"django", "sqlalchemy", "driver", "psycopg", "psycopg2", "asyncpg", "pymysql", "MySQLdb"}
VERSIONS = {"boot", "django"}  # the names of parameters that give a framework's version
_passed = set()


def is_axis(name, word):
    return name in VERSIONS or word in SERVERS or word.partition("+")[0] in FRAMEWORKS


def split(item):
    """Returns its behavior, and the rank of its combination. SQLite comes last, because it lacks most features."""
    behavior, ranks = [item.path, item.originalname], {}
    for name, value in getattr(getattr(item, "callspec", None), "params", {}).items():
        words = re.split("[- ]", str(value)) if isinstance(value, str) or name in VERSIONS else [repr(value)]
        rest = [word for word in words if not is_axis(name, word)]
        behavior.append((name, *rest))
        for word in set(words) - set(rest):
            order = word == "sqlite", hashlib.sha256(f"{word} {rest} {item.path.name}".encode()).digest()
            ranks[word not in SERVERS, name] = order
    return tuple(behavior), [ranks[key] for key in sorted(ranks)]


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    share, shares = map(int, os.environ.get("LEASE_TEST_SHARE", "0/1").split("/"))
    files = sorted({item.path for item in items})[share::shares]
    items[:] = [item for item in items if item.path in files]
    best = {}
    for item in sorted(items, key=lambda one: split(one)[1]):
        best.setdefault(split(item)[0], item)
    chosen = set(best.values())
    items.sort(key=lambda one: (False, []) if one in chosen else (True, split(one)[1]))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    if item.get_closest_marker("repeats") or split(item)[0] in _passed:
        pytest.skip("its behavior runs on another server or framework")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    if (yield).get_result().passed and call.when == "call":
        _passed.add(split(item)[0])
