"""Offers the shared fixtures to every test."""

import os
import random

import selection
import skips
import spread
from fixtures import *  # noqa: F403
from mysql_fixtures import *  # noqa: F403
from store_fixtures import *  # noqa: F403


def pytest_addoption(parser):
    seed = int(os.environ.get("LEASE_TEST_SEED", "0")) or random.SystemRandom().randrange(1, 10**6)
    parser.addoption("--seed", type=int, default=seed, help="the seed of the random messages in checks/messages")
    parser.addoption("--count", type=int, default=4000, help="the number of those messages")
    parser.addoption("--print-transitions", action="store_true", help="print the rows of sql/transitions.txt")


def pytest_configure(config):
    config.pluginmanager.register(selection)
    config.pluginmanager.register(skips)
    if os.environ.get("LEASE_TEST_SPREAD"):
        config.pluginmanager.register(spread)
