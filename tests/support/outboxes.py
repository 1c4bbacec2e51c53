"""An application's database with an outbox, on either server, and its forwarders."""

import contextlib
import json
import re
import secrets
import subprocess
import urllib.error
import urllib.request

from mysql_guard import run_client
from postgres import program_folder
from processes import Child
from waiting import eventually

SERVERS = ["postgresql", "mariadb", "mysql"]
# Each opener loads the system's certificates, which costs more than a request.
OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Session:
    """One connection, in a transaction until `commit` or `rollback`."""

    def __init__(self, app):
        self.app, self.connection = app, app.database.connect()
        if app.is_mysql:
            self.connection.autocommit(False)
        else:
            self.connection.autocommit = False
        self.commit, self.rollback = self.connection.commit, self.connection.rollback

    def query(self, sql, *parameters):
        with self.connection.cursor() as cursor:
            cursor.execute(sql, parameters or None)
            rows = list(cursor.fetchall()) if cursor.description else []
            while self.app.is_mysql and cursor.nextset():
                rows += cursor.fetchall()
        return [tuple(value.decode() if isinstance(value, bytes) else value for value in row) for row in rows]

    def call(self, routine, *arguments):
        prefix = "CALL leasehold_outbox_" if self.app.is_mysql else "SELECT * FROM lease_outbox."
        rows = self.query(f"{prefix}{routine}({', '.join(['%s'] * len(arguments))})", *arguments)
        self.commit()
        return rows

    def enqueue(self, kind, key, payload=None, delay=None):
        payload = json.dumps(payload) if isinstance(payload, dict) else payload
        if self.app.is_mysql:
            self.query("CALL leasehold_enqueue(%s, %s, %s, %s)", kind, key, payload, delay)
        else:
            self.query("SELECT lease_outbox.enqueue(%s, %s, %s, %s * interval '1 s')", kind, key, payload, delay)
        return self

    def withdraw(self, kind, key):
        return self.ask("withdraw", kind, key)[0]

    def ask(self, routine, kind, keys, *more):
        """Calls one of the application's routines, with a key or a list of them."""
        prefix = "CALL leasehold_" if self.app.is_mysql else "SELECT lease_outbox."
        keys = json.dumps(keys) if self.app.is_mysql and isinstance(keys, list) else keys
        rows = self.query(f"{prefix}{routine}({', '.join(['%s'] * (2 + len(more)))})", kind, keys, *more)
        return [value for (value,) in rows]


class App:
    """`keeps_connection` is for PostgreSQL, where a new connection costs far more than a query."""

    def __init__(self, database, is_mysql, keeps_connection=False):
        self.database, self.is_mysql, self.keeps_connection = database, is_mysql, keeps_connection
        self.url = database.url() if is_mysql else database.uri()
        self.table = self.table_of(is_mysql)
        self.heartbeats = "leasehold_forwarder" if is_mysql else "lease_outbox.forwarder"
        self.ending = contextlib.ExitStack()

    @staticmethod
    def table_of(is_mysql):
        return "leasehold_outbox" if is_mysql else "lease_outbox.item"

    def session(self):
        session = Session(self)
        self.ending.callback(session.connection.close)
        return session

    def query(self, sql, *parameters):
        if self.keeps_connection:
            return self.database.query(sql, parameters or None)
        session = Session(self)
        with contextlib.closing(session.connection):
            rows = session.query(sql, *parameters)
            session.commit()
        return rows

    def keys(self, where="true"):
        return sorted(name for (name,) in self.query(f"SELECT name FROM {self.table} WHERE {where}"))

    def make_due(self, where="true"):
        self.query(f"UPDATE {self.table} SET due_at = '2020-01-01' WHERE {where}")

    def _postgresql(self, program, *options, given=""):
        words = [f"{program_folder()}/{program}", *options, self.url]
        return subprocess.run(words, input=given, capture_output=True, encoding="utf-8", check=True, timeout=120).stdout

    def dump(self):
        if self.is_mysql:
            return run_client(self.database.server, "mysqldump", "--routines", "--hex-blob", self.database.name)
        return self._postgresql("pg_dump", "--clean", "--if-exists")

    def load(self, dump):
        """Replaces what the dump has."""
        if self.is_mysql:
            run_client(self.database.server, "mysql", self.database.name, given=dump)
        else:
            self._postgresql("psql", "-X", "-vON_ERROR_STOP=1", given=dump)

    def forwarder(self, place, **settings):
        return self.ending.enter_context(forwarding(place, self.url, **settings))


@contextlib.contextmanager
def forwarding(place, url, **settings):
    """A started forwarder, with no access to the coordinator's database."""
    settings = {"app_database": url, "forwarder_http": "127.0.0.1:0", "database": None} | settings
    forwarder = Forwarder(place, place.environment(**settings))
    try:
        forwarder.start()
        yield forwarder
    finally:
        forwarder.kill()


class Forwarder(Child):
    def __init__(self, place, environment):
        log = f"{place.folder}/forwarder-{secrets.token_hex(3)}.log"
        super().__init__("forwarder", [*place.command("leasectl"), "outbox", "forward"], log, environment)

    def port(self):
        return eventually(lambda: re.findall(r"port=(\d+)", self.log_tail(10000)))[-1]

    def get(self, path):
        try:
            with OPENER.open(f"http://127.0.0.1:{self.port()}{path}", timeout=20) as reply:
                return reply.status, reply.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def metric(self, series):
        found = re.search(rf"^{re.escape(series)} (\S+)$", self.get("/metrics")[1], re.MULTILINE)
        return float(found[1]) if found else None


@contextlib.contextmanager
def app_on(server, request, leasectl=None):
    """With `leasectl`, the outbox is installed."""
    is_mysql = server != "postgresql"
    database = request.getfixturevalue(f"{server}_server" if is_mysql else "postgres").create_database("app")
    app = App(database, is_mysql, keeps_connection=not is_mysql)
    with app.ending:
        app.ending.callback(database.drop)
        if leasectl:
            leasectl("outbox", "install", "--app-database", app.url).check(0)
        yield app
