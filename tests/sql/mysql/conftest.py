"""The tests of this folder run on MariaDB, or on the MySQL that LEASE_TEST_MYSQL names."""

import contextlib

import pytest

from mysql_guard import SCHEMA, Shop


@pytest.fixture
def empty_shop(mysql_database, build):
    with contextlib.closing(Shop(mysql_database, build)) as shop:
        yield shop


@pytest.fixture
def bare_shop(empty_shop):
    """With tables, but no guard."""
    empty_shop.database.script(SCHEMA)
    return empty_shop


@pytest.fixture
def shop(bare_shop):
    bare_shop.guard()
    return bare_shop
