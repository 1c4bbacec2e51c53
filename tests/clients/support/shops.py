"""An application's database on any server: contracts with shares, and the payouts that runs write."""

import contextlib
import itertools
import sqlite3

import psycopg2.extensions
import pytest

from java_client import jdbc_url
from spring_builds import mysql_jdbc_url

SCHEMA = [
    "CREATE TABLE contract (id int PRIMARY KEY, rate int NOT NULL, memo varchar(40))",
    "CREATE TABLE share (id int PRIMARY KEY, contract_id int, payee varchar(40),"
    " FOREIGN KEY (contract_id) REFERENCES contract (id))",
    "CREATE TABLE album (id int PRIMARY KEY, price int)",
    "CREATE TABLE payout (contract_id int, rate int, fence bigint)",
]


class Shop:
    """`login` has the keywords of a driver's `connect`."""

    def __init__(self, dialect, login, connect, url=None, jdbc_url=None):
        self.dialect, self.login, self.connect, self.url, self.jdbc_url = dialect, login, connect, url, jdbc_url
        self._ids = itertools.count(10, 10)

    def query(self, statement):
        with contextlib.closing(self.connect()) as connection:
            return run_on(connection, statement)

    def create(self):
        for statement in SCHEMA:
            self.query(statement)
        return self

    def guard(self, place, *options):
        """The one command for the database, once for each guarded table."""
        where = [*options, "--app-database", self.url] if self.url else options
        place.ctl("guard", "add", "contract", "--type", "contract", "--columns", "rate", "--child", "share", *where)
        place.ctl("guard", "add", "album", "--type", "album", "--columns", "price", *where)
        return self

    def revoke(self, run):
        self.query(f"{'CALL' if self.dialect == 'mysql' else 'SELECT'} lease_guard.revoke_pin('{run}')")

    @contextlib.contextmanager
    def without_verify(self):
        """Meanwhile lease_guard.verify does nothing, as if no client called it."""
        head = "lease_guard.verify(p_fence bigint, p_claim_id text, p_compare boolean)"
        if self.dialect == "mysql":
            original = self.query("SHOW CREATE PROCEDURE lease_guard.verify")[0]
            drop = "DROP PROCEDURE lease_guard.verify"
            remove = [drop, f"CREATE PROCEDURE {head} BEGIN END"]
            restore = [drop, "USE lease_guard", f"SET sql_mode = '{original[1]}'", original[2]]
        else:
            empty = f"CREATE FUNCTION {head} RETURNS void LANGUAGE sql AS ''"
            remove = ["ALTER FUNCTION lease_guard.verify RENAME TO kept", empty]
            restore = ["DROP FUNCTION lease_guard.verify", "ALTER FUNCTION lease_guard.kept RENAME TO verify"]
        with contextlib.closing(self.connect()) as connection:
            for statement in remove:
                run_on(connection, statement)
            try:
                yield
            finally:
                for statement in restore:
                    run_on(connection, statement)

    def contract(self):
        """The id of a new contract at a rate of 70, with a share of the same id. The next id exists too."""
        first = next(self._ids)
        self.query(f"INSERT INTO contract (id, rate) VALUES ({first}, 70), ({first + 1}, 70)")
        self.query(f"INSERT INTO share VALUES ({first}, {first}, 'ann'), ({first + 1}, {first + 1}, 'ann')")
        return first

    def paid(self, contract):
        return [rate for (rate,) in self.query(f"SELECT rate FROM payout WHERE contract_id = {contract} ORDER BY 1")]


def run_on(connection, statement):
    with contextlib.closing(connection.cursor()) as cursor:
        cursor.execute(statement)
        return list(cursor.fetchall()) if cursor.description else []


def pay(contract):
    return f"INSERT INTO payout (contract_id, rate) SELECT id, rate FROM contract WHERE id = {contract}"


def edit(contract):
    return f"UPDATE contract SET rate = rate + 1 WHERE id = {contract}"


def postgresql_shop(database, is_separate=True):
    login = psycopg2.extensions.parse_dsn(database.conninfo)
    login |= {"database": login.pop("dbname"), "port": int(login["port"])}
    url = database.uri() if is_separate else None
    return Shop("postgresql", login, database.connect, url, jdbc_url(database.conninfo))


def mysql_shop(database):
    server = database.server
    login = {"host": "127.0.0.1", "port": server.port, "user": server.user, "password": server.password}
    return Shop(
        "mysql", login | {"database": database.name}, database.connect, database.url(), mysql_jdbc_url(database)
    )


@contextlib.contextmanager
def shop_on(server, request):
    """`server` is postgresql, coordinator (its own database), mariadb, mysql or sqlite."""
    if server == "coordinator":
        yield postgresql_shop(request.getfixturevalue("place").database, is_separate=False).create()
    elif server == "sqlite":
        path = str(request.getfixturevalue("tmp_path_factory").mktemp("shop") / "shop.db")
        shop = Shop("sqlite", {"database": path}, lambda: sqlite3.connect(path, isolation_level=None))
        shop.query("PRAGMA journal_mode = WAL")  # or a reader would block edits
        yield shop.create()
    else:
        database = request.getfixturevalue(
            "postgres" if server == "postgresql" else f"{server}_server"
        ).create_database()
        try:
            yield (postgresql_shop if server == "postgresql" else mysql_shop)(database).create()
        finally:
            database.drop()


def plain_shop_fixture(*servers):
    """Returns a fixture with one shop for a file's tests, on each of the servers in turn."""

    @pytest.fixture(scope="module", params=servers if len(servers) > 1 else None)
    def plain_shop(request):
        with shop_on(getattr(request, "param", servers[0]), request) as shop:
            yield shop

    return plain_shop


def guarded_shop_fixture(*servers):
    """As plain_shop_fixture, with a guard on the contracts."""

    @pytest.fixture(scope="module", params=servers)
    def guarded_shop(request, place):
        with shop_on(request.param, request) as shop:
            yield shop.guard(place)

    return guarded_shop
