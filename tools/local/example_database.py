"""An example application's database, on a throwaway server of its own: an owner, and a login that only edits rows."""

import abc
import secrets
import subprocess
from pathlib import Path
from typing import Any

from mysql import MysqlDatabase, MysqlServer
from postgres import Database, Postgres

NAME, OWNER, LOGIN = "shop", "shop_owner", "shop_app"
ROWS = "SELECT, INSERT, UPDATE, DELETE"


class ShopDatabase(abc.ABC):
    """Both logins have `password`. `admin` is the database under the server's administrator."""

    scheme: str
    server: Any
    admin: Any

    def __init__(self) -> None:
        self.password = secrets.token_hex(16)

    def url(self, login: str) -> str:
        return f"{self.scheme}://{login}:{self.password}@127.0.0.1:{self.server.port}/{NAME}"

    @abc.abstractmethod
    def start(self) -> None:
        """Starts the server, and creates the empty database and the logins."""

    @abc.abstractmethod
    def grant_tables(self) -> None:
        """Lets the application's login edit the tables that exist now."""

    @abc.abstractmethod
    def run_as_administrator(self, script: Path) -> None:
        """Runs the script that `leasectl apply` has left."""


class OnPostgresql(ShopDatabase):
    scheme = "postgresql"

    def __init__(self, folder: Path) -> None:
        super().__init__()
        self.server = Postgres(folder)
        self.admin = Database(self.server, NAME)

    def start(self) -> None:
        self.server.start()
        for login in (OWNER, LOGIN):
            self.server.query(f"CREATE ROLE {login} LOGIN PASSWORD %s", [self.password])
        self.server.query(f"CREATE DATABASE {NAME} OWNER {OWNER}")

    def grant_tables(self) -> None:
        self.admin.query(f"GRANT {ROWS} ON ALL TABLES IN SCHEMA public TO {LOGIN}")
        self.admin.query(f"GRANT USAGE ON ALL SEQUENCES IN SCHEMA public TO {LOGIN}")

    def run_as_administrator(self, script: Path) -> None:
        raise RuntimeError(f"on PostgreSQL, the owner should need no administrator:\n{script.read_text()}")


class OnMariadb(ShopDatabase):
    scheme = "mysql"
    # With these, a job sees which tables its chunks use.
    OPTIONS = ("--performance-schema=ON", "--performance-schema-instrument=wait/lock/metadata/sql/mdl=ON")

    def __init__(self, folder: Path) -> None:
        super().__init__()
        self.server = MysqlServer(folder, options=self.OPTIONS)
        self.admin = MysqlDatabase(self.server, NAME)

    def start(self) -> None:
        self.server.start()
        self.server.query(f"CREATE DATABASE {NAME} CHARACTER SET utf8mb4")
        for login in (OWNER, LOGIN):
            self.server.query(f"CREATE USER {login} IDENTIFIED BY %s", [self.password])
        self.server.query(f"GRANT ALL ON {NAME}.* TO {OWNER}")

    def grant_tables(self) -> None:
        for (table,) in self.admin.query("SHOW TABLES"):
            self.admin.query(f"GRANT {ROWS} ON `{table}` TO {LOGIN}")
        for table in ("metadata_locks", "threads"):  # `leasectl apply` leaves these two to the administrator
            self.admin.query(f"GRANT SELECT ON performance_schema.{table} TO {LOGIN}")

    def run_as_administrator(self, script: Path) -> None:
        server = self.server
        login = [f"--socket={server.folder}/socket", f"--user={server.user}", f"--password={server.password}"]
        argv = [server.client_program(), "--no-defaults", *login, NAME]
        done = subprocess.run(argv, input=script.read_bytes(), capture_output=True, timeout=120, check=False)
        if done.returncode:
            raise RuntimeError(f"{script.name} failed:\n{done.stderr.decode()}")
