"""An application with a table `document` and a folder of files, for the tests of a plain Deleter."""

import os
import secrets

from frameworks import leasehold, stack_of
from shops import mysql_shop, postgresql_shop
from waiting import eventually

DAY = 86400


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
        return sorted(str(path.relative_to(self.path)) for path in self.path.rglob("*") if path.is_file())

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
