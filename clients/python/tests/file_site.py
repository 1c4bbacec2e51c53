"""An application with a real folder, a SQLite database and the test kit, for the tests of a Deleter."""

import os
import sqlite3

import leasehold
from rule_tables import rows

DAY = 86400


def words(cell):
    return [] if cell == "-" else cell.split()


class FileSite:
    def __init__(self, folder, kit):
        self.kit = kit
        self.root = folder / "store"
        self.root.mkdir()
        self.store = leasehold.FolderStore(self.root)
        self.deleter = self.new_deleter()
        with self.connect() as connection:
            connection.execute("CREATE TABLE document (file text, body text)")

    def connect(self):
        connection = sqlite3.connect(self.root.parent / "db")
        connection.execute("PRAGMA synchronous = OFF")
        return connection

    def new_deleter(self, in_use=None, **options):
        columns = leasehold.Columns("document.file", leasehold.Column("document.body", contains=True), keep="logo*")
        return leasehold.Deleter(in_use or columns, self.store, database=self.connect, quarantine=DAY, **options)

    def with_links(self):
        """Adds the file and the links of paths.txt."""
        self.store.put_probe("docs/a")
        (self.root.parent / "volume").mkdir()
        for link, target in rows("paths", 2):
            (self.root / link).symlink_to(target.replace("ROOT", str(self.root)))
        return self

    def put(self, *files):
        """Each file is written as in reports.txt."""
        for file in files:
            name = file.lstrip("+~^")
            key = f".quarantine/{name}" if file[0] in "~^" else name
            self.store.put_probe(key)
            if file[0] != "+":
                os.utime(self.root / key, (0, 0))
            if file[0] == "^":
                self.deleter.restore("files", [name])

    def put_beside(self, file, other):
        """Adds another file, or after = a hard link to the first."""
        if other.startswith("="):
            os.link(self.root / file, self.root / other[1:])
        elif other != "-":
            self.put(other)

    def files(self):
        return sorted(key.replace(".quarantine/", "~") for key, _, _ in self.store.objects(""))

    def use(self, *names):
        with self.connect() as connection:
            for name in names:
                column = "body" if name.startswith("<") else "file"
                connection.execute(f"INSERT INTO document ({column}) VALUES (?)", [name])

    def rename(self, old, new):
        self.kit._outboxes.add_successors(None, "files", {(old, new)})

    def enqueue(self, *keys):
        with self.connect() as connection:
            leasehold.Outbox("files").enqueue_all(connection, keys)

    def work(self):
        self.kit.work("files", self.deleter)

    def report(self):
        return {line.subject: f"{line.type}: {line.detail}" for line in self.deleter.report("files")}
