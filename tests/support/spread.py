"""With --spread, runs each behavior on one server and framework. The files take turns with them.

A behavior is a test with its other parameters, so each client still runs it. If it skips itself there, the next
combination is tried. A test with pytest.mark.repeats is skipped, because another has its behavior on another server.
"""

import os
import re

import pytest

SERVERS = {"postgresql", "postgres", "mariadb", "mysql", "any_mysql", "any_mysql_server", "sqlite"}
FRAMEWORKS = {"django", "sqlalchemy", "driver", "psycopg", "psycopg2", "asyncpg", "pymysql", "MySQLdb"}
VERSIONS = {"batch", "boot", "django", "kafka_of"}  # the names of parameters that give a framework's version
_passed = set()  # All tests of a file run in one process.


def is_axis(name, word):
    return name in VERSIONS or word in SERVERS or word.partition("+")[0] in FRAMEWORKS


def split(item):
    """Returns its behavior, its servers and its frameworks."""
    behavior, axes = [item.path, item.originalname], set()
    for name, value in getattr(getattr(item, "callspec", None), "params", {}).items():
        words = re.split("[- ]", str(value)) if isinstance(value, str) or name in VERSIONS else [repr(value)]
        behavior.append((name, *(word for word in words if not is_axis(name, word))))
        axes.update(word for word in words if is_axis(name, word))
    return tuple(behavior), tuple(sorted(axes & SERVERS)), tuple(sorted(axes - SERVERS))


def ranks_of(variants, turn):
    """Ranks the variants of one behavior. SQLite comes last, because it lacks most features."""
    servers = sorted({server for server, _ in variants.values()})
    frameworks = sorted({framework for _, framework in variants.values()})
    return {
        item: (
            "sqlite" in server,
            (servers.index(server) - turn) % len(servers),
            (frameworks.index(framework) - turn // len(servers)) % len(frameworks),
        )
        for item, (server, framework) in variants.items()
    }


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(items):
    first_turn = int(os.environ.get("LEASE_TEST_SEED", "0"))
    turns = {path: turn for turn, path in enumerate(sorted({item.path for item in items}), first_turn)}
    behaviors = {}
    for item in items:
        behavior, *combination = split(item)
        behaviors.setdefault(behavior, {})[item] = combination
    reserves = {}
    for (path, *_), variants in behaviors.items():
        ranks = ranks_of(variants, turns[path])
        del ranks[min(ranks, key=ranks.get)]
        reserves |= ranks
    items.sort(key=lambda item: (item.path, reserves.get(item, ())))


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    if item.get_closest_marker("repeats") or split(item)[0] in _passed:
        pytest.skip("its behavior runs on another server or framework")


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    if (yield).get_result().passed and call.when == "call":
        _passed.add(split(item)[0])
