"""An application that exists before Leasehold: its tables, an ordinary owner, a restricted login, and a set-up file."""

import contextlib
import pathlib
import re
import secrets
import subprocess

import psycopg2.extensions

from leasectl import PERMISSION, YES, Leasectl
from mysql_guard import run_client
from outboxes import App, app_on
from pages import snippet
from postgres import Database, GivenPostgres, program_folder

TABLES = {
    "contract": "id int PRIMARY KEY, rate int, memo varchar(100)",
    "share": "id int PRIMARY KEY, contract_id int, pct int, FOREIGN KEY (contract_id) REFERENCES contract (id)",
    "bonus": "id int PRIMARY KEY, contract_id int, pct int, FOREIGN KEY (contract_id) REFERENCES contract (id)",
    "payout": "period varchar(20), contract_id int, amount int, FOREIGN KEY (contract_id) REFERENCES contract (id)",
    "statement": "id int PRIMARY KEY, fence bigint",
    "document": "id int PRIMARY KEY, path varchar(200)",
}
FILE = """\
[application]
name = {name}
login = {login}

[guard contract]
child = share
leave_open = payout, bonus

[transfers transfers-{tag}]
rate = 25/s

[files files-{tag}]
"""


class AsLogin:
    """A MySQL database as one account sees it."""

    def __init__(self, database, user, password):
        self.database, self.name, self.account = database, database.name, {"user": user, "password": password}

    def url(self):
        return self.database.url(**self.account)

    def connect(self, **options):
        return self.database.connect(**self.account | options)


class Application:
    """`admin`, `owner` and `user` are one database under three logins. Only the first may create roles or grant."""

    def __init__(self, admin, folder):
        self.admin, self.is_mysql, self.folder = admin, admin.is_mysql, pathlib.Path(folder)
        self.tag, self.password = secrets.token_hex(3), secrets.token_hex(12)
        self.name, self.login, self.owner_login = f"shop-{self.tag}", f"app_{self.tag}", f"owner_{self.tag}"
        self.transfers, self.files = f"transfers-{self.tag}", f"files-{self.tag}"
        self.owner, self.user = self.add_login(self.owner_login), self.add_login(self.login)
        database = admin.database.name
        if self.is_mysql:
            admin.query(f"GRANT ALL ON `{database}`.* TO {self.owner_login}")
        else:
            admin.database.query(f"ALTER DATABASE {database} OWNER TO {self.owner_login}")
        for table, columns in TABLES.items():
            self.owner.query(f"CREATE TABLE {table} ({columns})")
            admin.query(f"GRANT SELECT, INSERT, UPDATE, DELETE ON {table} TO {self.login}")
        self.owner.query("INSERT INTO contract VALUES (1, 70, ''), (2, 80, ''), (3, 90, '')")
        self.file = self.folder / f"{self.name}.ini"
        self.write(FILE)

    def add_login(self, name):
        database = self.admin.database
        if self.is_mysql:
            self.admin.query(f"CREATE USER {name} IDENTIFIED BY %s", self.password)
            app = App(AsLogin(database, name, self.password), True)
        else:
            self.admin.query(f"CREATE ROLE {name} LOGIN PASSWORD %s", self.password)
            database.server.logins.append(name)
            conninfo = psycopg2.extensions.make_dsn(database.conninfo, user=name, password=self.password)
            app = App(Database(GivenPostgres(conninfo), database.name), False)
        self.admin.ending.enter_context(app.ending)
        return app

    def write(self, text):
        self.file.write_text(text.format(name=self.name, login=self.login, tag=self.tag), encoding="utf-8")

    def edit(self, old, new):
        text = self.file.read_text(encoding="utf-8")
        assert old in text
        self.file.write_text(text.replace(old, new), encoding="utf-8")

    def apply(self, place, *words, by=None, **settings):
        ctl = Leasectl.of(place, app_database=(by or self.owner).url, **settings)
        return ctl("apply", self.file, "--scripts", self.folder, "-o", "json", *words)

    @property
    def script(self):
        return self.folder / f"{self.name}-database.sql"

    def run_as_administrator(self, sql):
        """With the command that the script names."""
        if self.is_mysql:
            run_client(self.admin.database.server, "mysql", self.admin.database.name, given=sql)
            return
        words = [f"{program_folder()}/psql", "-X", "-v", "ON_ERROR_STOP=1", "-f", "-", self.admin.url]
        done = subprocess.run(words, input=sql, capture_output=True, encoding="utf-8", check=False, timeout=120)
        assert done.returncode == 0, done.stderr

    def set_up(self, place, **settings):
        """On MySQL, the owner needs the administrator."""
        self.apply(place, **settings).check(PERMISSION if self.is_mysql else YES)
        if self.is_mysql:
            self.run_as_administrator(self.script.read_text(encoding="utf-8"))
        return self


def file_of(*pages, login=None):
    """The set-up file of a reader who has followed these pages. Without `login`, the application is the owner."""
    first, *more = (snippet(page, "file") for page in pages)
    text = "\n".join([first, *(re.sub(r"\[application\].*?\n\n", "", one, flags=re.S) for one in more)])
    return text.replace("login = shop_app\n", f"login = {login}\n" if login else "")


def apply_pages(place, url, *pages):
    """Applies that file as an administrator, without the rate, which would only slow a test down."""
    path = pathlib.Path(place.folder, "leasehold.ini")
    path.write_text(file_of(*pages).replace("rate = 25/s", ""), encoding="utf-8")
    place.ctl("apply", path, app_database=url)


def states(done):
    return {(row["step"], row["subject"]): row["state"] for row in done.json}


def other_than_in_place(done):
    return {step: state for step, state in states(done).items() if state != "in_place"}


@contextlib.contextmanager
def application_on(server, request, folder):
    with app_on(server, request) as admin:
        yield Application(admin, folder)
