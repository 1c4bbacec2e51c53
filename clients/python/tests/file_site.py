"""An application with a real folder, a SQLite database and the test kit, for the tests of a Deleter."""

import fnmatch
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
        options = {"database": self.connect, "quarantine": DAY} | options
        return leasehold.Deleter(in_use or columns, self.store, **options)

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
            leasehold.FolderStore(self.root).put_probe(key)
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

    def delete(self, *keys):
        """Gives the keys to the worker as one bundle."""
        self.enqueue(*keys)
        self.kit.work("files", self.deleter, batches=True)

    def fate(self, key):
        """The outcome and the reason that `leasectl outbox` would show."""
        return self.kit._outboxes.fates.get(("files", key))

    def erase(self, key):
        return self.deleter.erase("files", key, actor="ann", reason="a leak")

    def use_store(self, store, **options):
        self.store = store
        self.deleter = self.new_deleter(**options)

    def report(self, **options):
        return {line.subject: f"{line.type}: {line.detail}" for line in self.deleter.report("files", **options)}


class PlainStore(leasehold.Store):
    """A store with only the required methods. `refused` has pairs of a method and a key's pattern."""

    def __init__(self, root, *refused):
        self._folder = leasehold.FolderStore(root)
        self.refused = refused

    def delete(self, key):
        self._call("delete", key)

    def exists(self, key):
        return self._call("exists", key)

    def move(self, source, target):
        self._call("move", source, target)

    def objects(self, folder):
        return self._call("objects", folder)

    def _call(self, method, key, *more):
        if any(method == its_method and fnmatch.fnmatchcase(key, pattern) for its_method, pattern in self.refused):
            raise PermissionError(f"{method} is refused")
        return getattr(self._folder, method)(key, *more)
