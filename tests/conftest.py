"""Offers the shared fixtures to every test."""

import os

import skips
import spread
from default_suite import pytest_addoption, pytest_collection_modifyitems  # noqa: F401
from fixtures import *  # noqa: F403
from mysql_fixtures import *  # noqa: F403
from store_fixtures import *  # noqa: F403


def pytest_configure(config):
    config.pluginmanager.register(skips)
    if os.environ.get("LEASE_TEST_SPREAD"):
        config.pluginmanager.register(spread)
