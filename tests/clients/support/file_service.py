"""The file services of docs/cleanup-*.md, set up and run as printed, before a real store that can throttle.

A host is a process with the service and its worker. It reads `upload ACCOUNT NAME SIZE`, `trash KEY` and
`undelete KEY`, each also after `atomic`, and answers `ok` or with the exception.
"""

import contextlib
import json
import os
import subprocess
from pathlib import Path

from applications import python_environment
from java_client import JAVA, ROOT
from kafka import JVM_QUICK, jars
from leasectl import Leasectl
from maven import snippets
from outboxes import app_on
from processes import run
from shops import mysql_shop, postgresql_shop
from spring_builds import OPTIONAL, compile_java, join, libraries, starter
from throttle import Throttle
from waiting import eventually

HOSTS = Path(__file__).resolve().parents[1] / "outbox/hosts"
IMPORTS = """java.time java.util leasehold leasehold.spring org.springframework.jdbc.core org.springframework.stereotype
org.springframework.transaction.support org.springframework.util software.amazon.awssdk.core.sync
software.amazon.awssdk.services.s3"""
# The worker deletes a row with its object, so only this shows that it took a file that was not in the trash.
WITNESS = {
    "postgresql": "CREATE RULE lost AS ON DELETE TO {} WHERE OLD.live DO ALSO INSERT INTO lost VALUES (OLD.id)",
    "mysql": "CREATE TRIGGER lost BEFORE DELETE ON {} FOR EACH ROW"
    " INSERT INTO lost SELECT OLD.id FROM DUAL WHERE OLD.live",
}
ACCOUNTS, QUOTA = (1, 2), 1000


def django(shop, folder, environment):
    """Creates the tables, and returns a host's command and the prefix of the tables' names."""
    (folder / "files").mkdir()
    for name, text in zip(("models", "service"), snippets("cleanup-django.md", "python"), strict=True):
        (folder / f"files/{name}.py").write_text(text)
    settings = {key.upper(): value for key, value in shop.login.items()}
    settings |= {"ENGINE": f"django.db.backends.{shop.dialect}", "NAME": shop.login["database"]}
    path = join([ROOT / "clients/python/src", folder, os.environ["PYTHONPATH"]])
    environment |= {"DATABASE": json.dumps(settings), "PYTHONPATH": path}
    command = [python_environment() / "bin/python", "-B", HOSTS / "host.py"]
    run([*command, "migrate"], env=environment)
    return command, "files_"


def spring(shop, folder, environment):
    for statement in snippets("cleanup-spring.md", "sql")[0].splitlines():
        shop.query(statement)
    imports = "".join(f"import {name}.*;" for name in IMPORTS.split())
    (folder / "Page.java").write_text(f"package shop; {imports} {snippets('cleanup-spring.md', 'java')[0]}")
    needed = starter() + [jar for jar in libraries(4) if not OPTIONAL.search(jar.name) and "batch" not in jar.name]
    needed += sorted(Path(jars(name="s3")).glob("*.jar"))
    classes = compile_java("files", [HOSTS / "Host.java", folder / "Page.java"], needed)
    environment |= {"SPRING_DATASOURCE_URL": shop.jdbc_url, "LOGGING_LEVEL_ROOT": "WARN"}
    return [*JAVA, *JVM_QUICK, "-cp", join([classes, *needed]), "shop.Host"], ""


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


class Site:
    def __init__(self, framework, place, app, store, folder):
        self.place, self.app, self.store = place, app, store
        shop = (mysql_shop if app.is_mysql else postgresql_shop)(app.database)
        *setup, forward = snippets(f"cleanup-{framework.__name__}.md", "text")[0].splitlines()
        for line in setup:
            Leasectl.of(place)(*line.replace("URL", app.url).split()[1:]).check(0)
        assert forward == "leasectl outbox forward --app-database URL"
        store.create_bucket(Bucket="files")
        self.throttle = Throttle(store.meta.endpoint_url)
        app.ending.callback(self.throttle.close)
        self.environment = os.environ | place.environment()
        self.environment |= {"AWS_ENDPOINT_URL": self.throttle.url, "AWS_MAX_ATTEMPTS": "1"}
        self.command, prefix = framework(shop, folder, self.environment)
        self.files, self.accounts = f"{prefix}file", f"{prefix}account"
        self.log = app.ending.enter_context((folder / "hosts.log").open("a"))
        shop.query("CREATE TABLE lost (id text)")
        shop.query(WITNESS[shop.dialect].format(self.files))
        for account in ACCOUNTS:
            app.query(f"INSERT INTO {self.accounts} (id, used, quota) VALUES (%s, 0, %s)", account, QUOTA)

    def host(self):
        host = Host(self.command, self.environment, self.log)
        self.app.ending.callback(host.kill)
        return host

    def keys(self, where="true"):
        return sorted(key for (key,) in self.app.query(f"SELECT id FROM {self.files} WHERE {where}"))

    def objects(self):
        pages = self.store.get_paginator("list_objects_v2").paginate(Bucket="files")
        return {one["Key"]: one["Size"] for page in pages for one in page.get("Contents", [])}

    def end_delay(self, key):
        """As if its day or its month had passed."""
        self.app.make_due(f"kind = 'files' AND name = '{key}' AND serial IS NULL")

    def settle(self):
        """Lets all delays pass. Then the rows, the objects and the quotas must agree."""

        def is_empty():
            for key in self.app.keys("serial IS NULL"):
                self.end_delay(key)
            return not self.app.keys()

        eventually(is_empty, 300, "the outbox is empty", every=0.2)
        assert self.app.query("SELECT id FROM lost") == [] and self.keys("live IS NULL") == []
        assert self.objects() == dict(self.app.query(f"SELECT id, size FROM {self.files}"))
        total = f"SELECT coalesce(sum(size), 0) FROM {self.files} WHERE account_id = a.id"
        assert self.app.query(f"SELECT id, used FROM {self.accounts} a WHERE used <> ({total})") == []


@contextlib.contextmanager
def site_of(framework, server, request):
    """With a coordinator of its own, because the pages name the kind."""
    place, store, folder = map(request.getfixturevalue, ("small_place", "store", "folder"))
    place.coordinator().start()
    with app_on(server, request) as app:
        yield Site(framework, place, app, store, folder)
