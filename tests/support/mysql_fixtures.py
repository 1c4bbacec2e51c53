"""MariaDB and MySQL servers, which each test process starts for itself on first use."""

import contextlib
import os
import tempfile

import pytest

from mysql import MARIADB, MYSQL, MysqlServer

__all__ = ["any_mysql_server", "mariadb_server", "mysql_database", "mysql_server"]


def chosen_flavor():
    """LEASE_TEST_MYSQL is `mariadb` or a version of MySQL."""
    return os.environ.get("LEASE_TEST_MYSQL") or MARIADB


@contextlib.contextmanager
def running_server(flavor, *options):
    with tempfile.TemporaryDirectory(prefix="mysql-") as folder:
        server = MysqlServer(folder, flavor, options)
        try:
            yield server.start()
        finally:
            server.kill()


@pytest.fixture(scope="session")
def mariadb_server():
    with running_server(MARIADB) as server:
        yield server


@pytest.fixture(scope="session")
def mysql_server():
    """From conda-forge, so only for tests with the labels `mysql` and `slow`."""
    with running_server(MYSQL if chosen_flavor() == MARIADB else chosen_flavor()) as server:
        yield server


@pytest.fixture(scope="session")
def any_mysql_server(request):
    return request.getfixturevalue("mariadb_server" if chosen_flavor() == MARIADB else "mysql_server")


@pytest.fixture
def mysql_database(any_mysql_server):
    database = any_mysql_server.create_database()
    yield database
    database.drop()
