"""An application with a table `document` and a folder of files, for the tests of a plain Deleter."""

import os
import re
import secrets

from frameworks import leasehold, stack_of
from shops import mysql_shop, postgresql_shop
from waiting import eventually

DAY = 86400


def without_token(key):
    """A hidden place in the quarantine becomes .quarantine/KEY."""
    return re.sub(r"^\.quarantine/~/(.*)/[0-9a-f]{32}$", r".quarantine/\1", key)


def is_mark(key):
    """Whether the object only says which database owns the store."""
    return ".quarantine/~/.leasehold-owner/" in key


def among_tenants(app):
    """Creates the table `document` in four schemas, each with a row for its own file. Returns the name and password of
    a login that may read those of the application, `tenant_…` and `backup_…`, but not that of `secret_…`."""
    login, password = f"worker_{(suffix := secrets.token_hex(3))}", secrets.token_hex(8)
    own = app.database.name if app.is_mysql else "public"
    if app.is_mysql:  # through a role, which the catalog must take into account
        app.query(f"CREATE ROLE {(role := f'reader_{suffix}')}")
        app.query(f"CREATE USER {login} IDENTIFIED BY '{password}'"), app.query(f"GRANT {role} TO {login}")
        app.query(f"SET DEFAULT ROLE {role} {'FOR' if app.database.server.is_mariadb else 'TO'} {login}")
        app.ending.callback(app.query, f"DROP ROLE {role}"), app.ending.callback(app.query, f"DROP USER {login}")
    else:
        app.query(f"CREATE ROLE {(role := login)} LOGIN PASSWORD '{password}'")
        app.ending.callback(app.query, f"DROP OWNED BY {role}; DROP ROLE {role}")
    for name, rights in ("own", "ALL"), ("tenant", "SELECT"), ("backup", "SELECT"), ("secret", "INSERT"):
        schema = own if name == "own" else f"{name}_{suffix}"
        if name != "own":
            app.query(f"CREATE SCHEMA {schema}")
            app.ending.callback(app.query, f"DROP SCHEMA {schema}{' CASCADE' * (not app.is_mysql)}")
        app.query(f"CREATE TABLE {schema}.document (id bigint, file varchar(200))")
        app.query(f"INSERT INTO {schema}.document VALUES (1, '{name}.png'), (2, 'own.png')")
        app.query(f"GRANT {rights} ON {schema}.{'*' if app.is_mysql else 'document'} TO {role}")
        if not app.is_mysql:
            app.query(f"GRANT ALL ON SCHEMA {schema} TO {role}")
    return login, password


class Folder:
    def __init__(self, app, path):
        self.app, self.path, self.kind = app, path, f"files-{secrets.token_hex(3)}"
        self.shop = (mysql_shop if app.is_mysql else postgresql_shop)(app.database)
        self.outbox, self.store = leasehold.Outbox(self.kind), leasehold.FolderStore(path)
        if app.is_mysql:
            app.query("ALTER DATABASE CHARACTER SET utf8mb4")
        app.query("CREATE TABLE document (file varchar(200))")

    def connect(self):
        return stack_of(self.shop, "driver").thing.connection

    def deleter(self, *columns, keep=(), **options):
        in_use = leasehold.Columns("document.file", *columns, keep=keep)
        return leasehold.Deleter(in_use, self.store, **{"database": self.connect, "quarantine": 30 * DAY} | options)

    def put(self, *names, is_old=True):
        for name in names:
            (self.path / name).parent.mkdir(parents=True, exist_ok=True)
            (self.path / name).write_text(name)
            if is_old:
                os.utime(self.path / name, (0, 0))

    def use(self, *names):
        for name in names:
            self.app.query("INSERT INTO document VALUES (%s)", name)

    def files(self):
        paths = (
            path.relative_to(self.path) for path in self.path.rglob("*") if path.is_file() and not is_mark(str(path))
        )
        return sorted(without_token(str(path)) for path in paths)

    def call(self, method, *arguments, **options):
        """One of the outbox's, in a transaction."""
        with stack_of(self.shop, "driver") as stack:
            result = getattr(self.outbox, method)(stack.connection, *arguments, **options)
            stack.connection.commit()
            return result

    def wait_for(self, *waiting):
        """Until these are the outbox's only keys, and none of them is sent or due."""
        sent, now = ("is_sent", "UTC_TIMESTAMP(6)") if self.app.is_mysql else ("serial IS NOT NULL", "now()")

        def is_quiet():
            return not self.app.keys(f"{sent} OR due_at <= {now}") and self.app.keys() == sorted(waiting)

        eventually(is_quiet, 90, f"only {waiting} wait", every=0.1)
