"""Offers the shared fixtures to every test, and registers the plugins of tests/support."""

import gc
import os
import random
import sys

import preparations
import selection
import shared_servers
import skips
import spread
from fixtures import *  # noqa: F403
from mysql_fixtures import *  # noqa: F403
from store_fixtures import *  # noqa: F403


def pytest_addoption(parser):
    parser.addoption("--seed", type=int, default=os.environ.get("LEASE_TEST_SEED"), help="the seed of the random tests")
    parser.addoption("--spread", action="store_true", help="run each behavior on only one server and framework")
    parser.addoption("--count", type=int, default=4000, help="the number of random messages in checks/messages")
    parser.addoption("--print-transitions", action="store_true", help="print the rows of sql/transitions.txt")


def pytest_configure(config):
    # The default suite must give the same answer twice. The other tests search.
    if config.option.seed is None:
        config.option.seed = 1 if selection.is_default_suite(config) else random.SystemRandom().randrange(1, 10**6)
    os.environ["LEASE_TEST_SEED"] = str(config.option.seed)
    for plugin in (preparations, selection, shared_servers, skips):
        config.pluginmanager.register(plugin)
    if config.option.spread:
        config.pluginmanager.register(spread)


def pytest_collection():
    """The programs that the tests start write no bytecode. pytest does, because it rewrites thousands of assertions."""
    sys.dont_write_bytecode = False
    gc.set_threshold(30_000)  # By default, the garbage collector would take a tenth of a worker's time.


def pytest_terminal_summary(terminalreporter, config):
    if not config.option.collectonly:
        terminalreporter.write_line(f"to repeat the random tests, add --seed {config.option.seed}")
