"""MariaDB and MySQL servers, which each worker starts for itself on first use, and restores after each file."""

import contextlib
import functools
import os

import pytest

from mysql import MARIADB, MYSQL, MysqlServer, rows_of
from system import temporary_folder
from waiting import eventually

__all__ = ["any_mysql_server", "mariadb_server", "mysql_database", "mysql_server", "server_of_flavor"]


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


def accounts_of(server):
    """Includes the roles, whose host is empty on MariaDB."""
    return set(server.query("SELECT user, host FROM mysql.user"))


@contextlib.contextmanager
def restored_afterwards(server):
    """Drops the databases and accounts that were added meanwhile, and resets the global variables."""
    databases, accounts = set(server.query("SHOW DATABASES")), accounts_of(server)
    variables = set(server.query("SHOW GLOBAL VARIABLES"))
    yield server
    server.disconnect_all()
    for name, value in variables - set(server.query("SHOW GLOBAL VARIABLES")):
        if name != "gtid_executed":  # From MySQL 9.5 on, every commit raises it by default.
            server.query(f"SET GLOBAL {name} = %s", [int(value) if value.isdigit() else value])
    with contextlib.closing(server.connect(init_command="SET foreign_key_checks = 0")) as connection:
        for (name,) in set(server.query("SHOW DATABASES")) - databases:
            rows_of(connection, f"DROP DATABASE `{name.replace('`', '``')}`")
    for user, host in accounts_of(server) - accounts:
        if host:
            server.query("DROP USER %s@%s", (user, host))
        else:
            server.query("DROP ROLE %s", (user,))


@pytest.fixture(scope="session")
def server_of_flavor():
    with contextlib.ExitStack() as servers:
        yield functools.cache(lambda flavor: servers.enter_context(running_server(flavor)))


@pytest.fixture(scope="module")
def mariadb_server(server_of_flavor):
    with restored_afterwards(server_of_flavor(MARIADB)) as server:
        yield server


@pytest.fixture(scope="module")
def mysql_server(server_of_flavor):
    """From conda-forge, so a test that uses it is skipped without a conda client."""
    with restored_afterwards(server_of_flavor(MYSQL if chosen_flavor() == MARIADB else chosen_flavor())) as server:
        yield server


@pytest.fixture(scope="module")
def any_mysql_server(request):
    return request.getfixturevalue("mariadb_server" if chosen_flavor() == MARIADB else "mysql_server")


@pytest.fixture
def mysql_database(any_mysql_server):
    database = any_mysql_server.create_database()
    yield database
    database.drop()
