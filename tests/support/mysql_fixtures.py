"""MariaDB and MySQL servers, which each test process starts for itself on first use."""

import contextlib
import os

import pytest

from mysql import MARIADB, MYSQL, MysqlServer
from system import temporary_folder
from waiting import eventually

__all__ = ["any_mysql_server", "mariadb_server", "mysql_database", "mysql_server"]


def chosen_flavor():
    """LEASE_TEST_MYSQL is `mariadb` or a version of MySQL."""
    return os.environ.get("LEASE_TEST_MYSQL") or MARIADB


@contextlib.contextmanager
def running_server(flavor, *options):
    with temporary_folder(in_memory=True) as folder:
        server = MysqlServer(folder, flavor, options)
        try:
            yield server.start()
        finally:
            server.kill()


def follow(replica, primary):
    if replica.is_mariadb:
        replica.query(
            "CHANGE MASTER TO MASTER_HOST = '127.0.0.1', MASTER_PORT = %s, MASTER_USER = %s, MASTER_PASSWORD = %s",
            (primary.port, primary.user, primary.password),
        )
    else:
        replica.query(
            "CHANGE REPLICATION SOURCE TO SOURCE_HOST = '127.0.0.1', SOURCE_PORT = %s, SOURCE_USER = %s,"
            " SOURCE_PASSWORD = %s, GET_SOURCE_PUBLIC_KEY = 1",
            (primary.port, primary.user, primary.password),
        )
    replica.query("START REPLICA")


def catch_up(replica, primary):
    marker = primary.create_database("marker").name
    eventually(lambda: replica.query("SHOW DATABASES LIKE %s", (marker,)), 120, "the replica has caught up")


@pytest.fixture(scope="session")
def mariadb_server():
    with running_server(MARIADB) as server:
        yield server


@pytest.fixture(scope="session")
def mysql_server():
    """From conda-forge, so a test that uses it is skipped without a conda client."""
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
