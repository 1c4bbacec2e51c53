"""The code of the pages in docs/files/, set up and run as printed, before a real store that can throttle.

A host is a process with the application and its worker. It answers each call with `ok` or with the exception.

    Service   upload ACCOUNT NAME SIZE, trash ACCOUNT KEY, undelete ACCOUNT KEY; each also after `atomic`
    Archive   put ID NAME (an upload), link ID KEY (fails if the object is gone), drop ID, clear (drops all)
"""

import contextlib
import json
import os
import shutil
import subprocess
from pathlib import Path

from adopters import apply_pages
from applications import python_environment
from cache import cached
from folders import is_mark
from java_client import JAVA
from kafka import JVM_QUICK, jars
from outboxes import app_on
from pages import named_blocks, snippet
from processes import run
from python_client import compiled_client
from shops import mysql_shop, postgresql_shop
from spring_builds import OPTIONAL, compile_java, join, libraries, starter
from throttle import Throttle
from waiting import eventually

GONE = "DoesNotExist|EmptyResult"
HOSTS = Path(__file__).resolve().parents[1] / "files/hosts"
IMPORTS = """jakarta.persistence java.time java.util leasehold leasehold.spring org.springframework.dao
org.springframework.jdbc.core.simple org.springframework.stereotype org.springframework.transaction.annotation
org.springframework.transaction.support software.amazon.awssdk.core.sync software.amazon.awssdk.services.s3
software.amazon.awssdk.services.s3.model java.util.function org.springframework.context.annotation"""
STORAGES = "django-storages==1.14.6"
# The worker deletes a row with its object, so only this shows that it took a file that was not in the trash.
WITNESS = {
    "postgresql": "CREATE RULE lost AS ON DELETE TO {} WHERE OLD.live DO ALSO INSERT INTO lost VALUES (OLD.id)",
    "mysql": "CREATE TRIGGER lost BEFORE DELETE ON {} FOR EACH ROW"
    " INSERT INTO lost SELECT OLD.id FROM DUAL WHERE OLD.live",
}
WAITS = "coalesce(serial, 0) = 0"
IS_NO_PURGE = "position('leasehold.purge' IN coalesce(payload, '')) = 0"
ACCOUNTS, QUOTA = (1, 2), 1000


def lock_waits(app):
    """A query that has a row while a transaction waits for a lock. InnoDB answers from a cache if asked too often."""
    if app.is_mysql:
        return "SELECT 1 FROM information_schema.innodb_trx WHERE trx_state = 'LOCK WAIT'"
    return "SELECT 1 FROM pg_stat_activity WHERE wait_event_type = 'Lock' AND datname = current_database()"


def django(page, shop, folder, environment):
    """Creates the tables, and returns a host's command and the prefix of the tables' names."""
    settings = {key.upper(): value for key, value in shop.login.items()}
    settings |= {"ENGINE": f"django.db.backends.{shop.dialect}", "NAME": shop.login["database"]}
    pip = [python_environment() / "bin/pip", "install", "--quiet", "--no-deps", STORAGES, "--target"]
    storages = cached(STORAGES.replace("==", "-"), lambda target: run([*pip, target]))
    path = join([compiled_client(), storages, folder, HOSTS, os.environ["PYTHONPATH"]])
    environment |= {"DATABASE": json.dumps(settings), "PYTHONPATH": path, "DJANGO_SETTINGS_MODULE": "settings"}
    python = [python_environment() / "bin/python", "-B"]
    (folder / "files").mkdir()
    (folder / "files/__init__.py").touch()
    if page == "trash":
        (folder / "files/models.py").write_text(snippet("trash-django.md", "models"))
        (folder / "files/service.py").write_text(snippet("trash-django.md", "service"))
        run([*python, HOSTS / "host.py", "migrate"], env=environment)
        return [*python, HOSTS / "host.py"], "files_"
    environment["PAGE_SETTINGS"] = snippet("cleanup-django.md", "settings")
    shutil.copy(HOSTS / "document_model.py", folder / "files/models.py")
    shutil.copy(HOSTS / "document_tests.py", folder / "files/tests.py")
    run([*python, "-m", "django", "makemigrations", "files"], env=environment)
    (folder / "files/migrations/0002_outbox.py").write_text(
        snippet("files-django.md", "migration").replace("shop", "files")
    )
    run([*python, "-m", "django", "migrate"], env=environment)
    return [*python, HOSTS / "documents.py"], "files_"


def spring(page, shop, folder, environment):
    tables = snippet("trash-django.md", "tables") if page == "trash" else ""
    for statement in filter(str.strip, tables.split(";")):
        shop.query(statement)
    if page == "trash":
        return spring_host("Host", snippet("trash-django.md", "spring"), shop, folder, environment), ""
    return spring_host("Documents", snippet("cleanup-spring.md", "configuration"), shop, folder, environment), ""


def spring_host(main, code, shop, folder, environment):
    """Compiles a host with a page's code, and returns its command."""
    imports = "".join(f"import {name}.*;" for name in IMPORTS.split()) + "import java.sql.Connection;"
    (folder / "Page.java").write_text(f"package shop; {imports} {code}")
    needed = starter() + [jar for jar in libraries(4) if not OPTIONAL.search(jar.name) and "batch" not in jar.name]
    needed += sorted(Path(jars(name="s3")).glob("*.jar"))
    classes = compile_java("files", [HOSTS / f"{main}.java", HOSTS / "Calls.java", folder / "Page.java"], needed)
    environment |= {"SPRING_DATASOURCE_URL": shop.jdbc_url, "LOGGING_LEVEL_ROOT": "WARN"}
    environment |= {"SPRING_JPA_HIBERNATE_DDLAUTO": "update"}
    return [*JAVA, *JVM_QUICK, "-cp", join([classes, *needed]), f"shop.{main}"]


class Host:
    def __init__(self, command, environment, log):
        self.log, pipe = log, subprocess.PIPE
        command = ["setpriv", "--pdeathsig", "KILL", *command]
        self.process = subprocess.Popen(command, env=environment, stdin=pipe, stdout=pipe, stderr=log, text=True)
        self.signal = self.process.send_signal
        assert self._answer() == "ready", Path(log.name).read_text(encoding="utf-8")

    def _answer(self):
        for line in self.process.stdout:
            if line.startswith("answer "):
                return line.removeprefix("answer ").strip()
            print(line, end="", file=self.log, flush=True)
        return "killed"

    def call(self, line):
        with contextlib.suppress(BrokenPipeError):
            os.write(self.process.stdin.fileno(), f"{line}\n".encode())
        return self._answer()

    def kill(self):
        self.process.kill()
        self.process.wait()


class PrintedApplication:
    page = None

    def __init__(self, framework, place, app, store, folder):
        self.place, self.app, self.store = place, app, store
        self.shop = (mysql_shop if app.is_mysql else postgresql_shop)(app.database)
        is_migrated = (self.page, framework) == ("cleanup", django)  # whose migration installs the outbox
        if not is_migrated:
            apply_pages(place, app.url, "cleanup.md")
        store.create_bucket(Bucket="files")
        store.put_object(Bucket="files", Key="first", Body=b"x")  # asks for the bucket's seven volumes
        store.delete_object(Bucket="files", Key="first")
        self.throttle = Throttle(store.meta.endpoint_url)
        app.ending.callback(self.throttle.close)
        self.environment = os.environ | place.environment()
        self.environment |= {"AWS_ENDPOINT_URL": self.throttle.url, "AWS_MAX_ATTEMPTS": "1"}
        self.command, self.prefix = framework(self.page, self.shop, folder, self.environment)
        if is_migrated:
            apply_pages(place, app.url, "cleanup.md")
        self.log = app.ending.enter_context((folder / "hosts.log").open("a"))

    def host(self):
        host = Host(self.command, self.environment, self.log)
        self.app.ending.callback(host.kill)
        return host

    def objects(self):
        pages = self.store.get_paginator("list_objects_v2").paginate(Bucket="files")
        listed = (one for page in pages for one in page.get("Contents", []))
        return {one["Key"]: one["Size"] for one in listed if not is_mark(one["Key"])}

    def end_delay(self, key, condition="true"):
        """As if its day or its month had passed. A condition that matches many rows would lock them in any order."""
        self.app.make_due(f"kind = 'files' AND name = '{key}' AND {WAITS} AND {condition}")

    def end_delays(self, but=frozenset()):
        def is_empty():
            for key in self.app.keys(WAITS):
                self.end_delay(key)
            return but.issuperset(self.app.keys())

        eventually(is_empty, 300, "the outbox is empty", every=0.2)


class Service(PrintedApplication):
    page = "trash"

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.files, self.quotas = f"{self.prefix}file", f"{self.prefix}quota"
        self.shop.query("CREATE TABLE lost (id text)")
        self.shop.query(WITNESS[self.shop.dialect].format(self.files))
        for account in ACCOUNTS:
            self.app.query(f"INSERT INTO {self.prefix}account (id) VALUES (%s)", account)
            self.app.query(f"INSERT INTO {self.quotas} (account_id, used, allowed) VALUES (%s, 0, %s)", account, QUOTA)

    def keys(self, where="true"):
        return sorted(key for (key,) in self.app.query(f"SELECT id FROM {self.files} WHERE {where}"))

    def settle(self):
        """Lets all delays pass. Then the rows, the objects and the quotas must agree."""
        self.end_delays()
        assert self.app.query("SELECT id FROM lost") == [] and self.keys("NOT live") == []
        assert self.objects() == dict(self.app.query(f"SELECT id, size FROM {self.files}"))
        total = f"SELECT coalesce(sum(size), 0) FROM {self.files} WHERE account_id = q.account_id"
        assert self.app.query(f"SELECT account_id, used FROM {self.quotas} q WHERE used <> ({total})") == []


class Archive(PrintedApplication):
    page = "cleanup"

    def __init__(self, framework, *arguments):
        super().__init__(framework, *arguments)
        self.table = f"{self.prefix}document"
        self.key_prefix = "default:" if framework is django else ""
        self.framework = framework

    def run_page_command(self, words, **environment):
        """The manual's command line that has these words. Returns its findings."""
        pages = ("cleanup-operations.md", f"cleanup-{self.framework.__name__}.md", "cleanup.md")
        start = "python manage.py " if self.framework is django else "java -jar app.jar "
        lines = [line for page in pages for text in named_blocks(page).values() for line in text.splitlines()]
        line = next(line for line in lines if line.startswith(start) and words in line)
        line = line.replace("pictures/", "documents/")
        said = run([*self.command, *line.removeprefix(start).split()], env=self.environment | environment)
        return [line.split("\t") for line in said.splitlines() if line.count("\t") == 3]

    def rows(self):
        return dict(self.app.query(f"SELECT id, file FROM {self.table}"))

    def end_delays_of_files(self, but=frozenset()):
        """But not of their purges."""

        def only_purges_wait():
            for key in self.app.keys(f"{WAITS} AND {IS_NO_PURGE}"):
                self.end_delay(key, IS_NO_PURGE)
            return but.issuperset(self.app.keys(f"{IS_NO_PURGE} OR serial > 0"))

        eventually(only_purges_wait, 300, "only purges wait", every=0.2)

    def put_back(self, rows):
        """As from a backup, without the application."""
        for row in rows.items():
            self.app.query(f"INSERT INTO {self.table} (id, file, title) VALUES (%s, %s, '')", *row)


@contextlib.contextmanager
def site_of(kind, framework, server, request):
    """With a coordinator of its own, because the pages name the kind."""
    place, store, folder = map(request.getfixturevalue, ("small_place", "store", "folder"))
    place.coordinator().start()
    with app_on(server, request) as app:
        site = kind(framework, place, app, store, folder)
        # SeaweedFS warms up for 15 s. Until then it fails some concurrent uploads, and creates only the first volume.
        eventually((request.getfixturevalue("tmp_path") / "files_7.dat").exists, 120, "the store has warmed up")
        yield site
