"""The search of file_histories.py, with the real outbox, forwarder, coordinator and storage classes.

LEASE_TEST_SEED gives other names and histories.
"""

import contextlib
import json
import os
import subprocess
from pathlib import Path
from urllib.parse import unquote

import pytest

from applications import python_environment
from emulators import emulated, programs
from file_histories import Search
from file_service import HOSTS, IS_NO_PURGE, WAITS, spring_host
from folders import is_mark
from outboxes import app_on
from pages import snippet
from python_client import compiled_client
from shops import mysql_shop, postgresql_shop
from spring_builds import join
from waiting import eventually


class SearchedApplication:
    """An application, to which a call is a line of JSON. `root` is its folder, or None for a bucket."""

    def __init__(self, app, host, root):
        self.app, self.host, self.root = app, host, root

    def call(self, *words):
        print(json.dumps(list(map(str, words))), file=self.host.stdin, flush=True)
        for line in self.host.stdout:
            if line.startswith("answer "):
                return json.loads(line.removeprefix("answer "))
            print(line, end="")
        raise AssertionError(f"the application has ended at {words}")

    def let_pass(self, is_month):
        """The worker runs only meanwhile, so that a seed decides the order."""
        self.app.make_due(f"{WAITS} AND {'NOT ' if is_month else ''}{IS_NO_PURGE}")
        self.call("work")
        self.wait_until_idle()
        self.call("rest")

    def wait_until_idle(self):
        now = "UTC_TIMESTAMP(6)" if self.app.is_mysql else "now()"
        is_open = f"NOT {WAITS} OR due_at < {now} + INTERVAL '1' HOUR"
        eventually(lambda: not self.app.keys(is_open), 120, "no item is due", every=0.1)

    def name_of(self, key):
        return unquote(key.removeprefix("default:")) if key.startswith("default:") else key

    def queued(self):
        return set(map(self.name_of, self.app.keys()))

    def stored(self):
        return [key for key in self.objects() if not is_mark(key)]

    def objects(self):
        if not self.root:
            return self.call("list")
        return [
            str(Path(folder, name).relative_to(self.root)) for folder, _, names in os.walk(self.root) for name in names
        ]


def django(shop, _folder, environment):
    settings = {key.upper(): value for key, value in shop.login.items()}
    settings |= {"ENGINE": f"django.db.backends.{shop.dialect}", "NAME": shop.login["database"]}
    cloud = programs().parent.glob("lib/*/site-packages") if "ADDRESS" in environment else ()
    environment |= {"DATABASE": json.dumps(settings), "PYTHONPATH": join([compiled_client(), *cloud])}
    environment["PAGE_SETTINGS"] = snippet("cleanup-django.md", "settings")
    return [python_environment() / "bin/python", "-B", HOSTS / "histories.py"]


def spring(shop, folder, environment):
    return spring_host("Histories", "", shop, folder, environment)


@pytest.fixture
def site(request, small_place, tmp_path, client, store, server):
    small_place.coordinator().start()
    small_place.ctl("kind", "add", "files", "--mode", "pool", "--bundle", "100")
    with app_on(server, request) as app, contextlib.ExitStack() as ending:
        if app.is_mysql:
            app.query("ALTER DATABASE CHARACTER SET utf8mb4")
        app.query("CREATE TABLE document (id bigint PRIMARY KEY, file varchar(1200))")
        small_place.ctl("outbox", "install", app_database=app.url)
        app.forwarder(small_place)
        root = tmp_path / "store" if store == "folder" else None
        environment = os.environ | small_place.environment() | {"LC_ALL": "C.UTF-8", "STORE": str(root or "")}
        environment |= {} if root else ending.enter_context(emulated("s3", tmp_path))
        command = client((mysql_shop if app.is_mysql else postgresql_shop)(app.database), tmp_path, environment)
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "encoding": "utf-8"}
        host = ending.enter_context(subprocess.Popen(command, env=environment, **pipes))
        ending.callback(host.kill)
        yield SearchedApplication(app, host, root)


def search(site, count, rounds):
    seed = os.environ.get("LEASE_TEST_SEED", "1")
    print(f"LEASE_TEST_SEED={seed}")
    (found := Search(site, seed, count)).run(rounds)
    assert found.seen["gone"] and found.seen["derived"] and found.seen["orphan"], found.seen


@pytest.mark.default_for("django-folder-postgresql")
@pytest.mark.parametrize(
    ("client", "store", "server"), [(django, "folder", "postgresql"), (spring, "folder", "postgresql")]
)
def test_sample(site):
    search(site, 40, 3)


@pytest.mark.parametrize("client", [django, spring])
@pytest.mark.parametrize(("store", "server"), [("folder", "any_mysql"), ("s3", "postgresql")])
def test_histories(site):
    search(site, 300 if site.root else 50, 8)


@pytest.mark.parametrize(("client", "store", "server"), [(spring, "s3", "postgresql")])
def test_erasure__leaves_no_version_in_the_pages_bucket(site):
    site.call("keep versions"), site.call("put", "leak", "text"), site.call("put", "leak.2", "text")
    site.call("set", 1, "leak"), site.call("drop", 1), site.let_pass(is_month=False)
    assert site.call("erase", "leak") == "erased"
    assert [key for key in site.call("versions") if "leak" in key] == ["leak.2"]


ON_FOLDERS = pytest.mark.parametrize(
    ("client", "store", "server"),
    [(client, "folder", server) for client in (django, spring) for server in ("postgresql", "any_mysql")],
)


@ON_FOLDERS
def test_renamed_row__keeps_a_shared_file_until_the_advice_is_followed(site, small_place):
    def problems():
        rows = small_place.ctl_json("stuck", app_database=site.app.url, ok=(0, 1))
        return [row for row in rows if row["problem"] == "successor_missing"]

    def fates():
        rows = small_place.ctl_json("outbox", "fate", "files", app_database=site.app.url)
        return {site.name_of(row["key"]): f"{row['fate']}: {row.get('since_then')}" for row in rows}

    for row, name in enumerate(["계약서", "draft"], 1):
        site.call("put", name, name)
        site.call("set", row, name)
        site.call("set", row, f"new {name}")
        site.call("set", 9, name)
        site.call("drop", 9)
    site.let_pass(is_month=False)
    assert sorted(site.stored()) == ["draft", "계약서"]
    (problem,) = problems()
    assert "(2)" in problem["detail"] and "new draft" in problem["detail"]
    assert fates() == dict.fromkeys(["draft", "계약서"], "kept: a repair shows only after the next check")

    (site.root / "계약서").rename(site.root / "new 계약서")
    site.call("set", 2, "draft")
    site.app.query(problem["choices"][1]["command"])
    site.call("work")
    site.wait_until_idle()
    assert problems() == []
    assert fates() == {"draft": "kept: it is used again, or no longer queued", "계약서": "quarantined: None"}
    site.call("drop", 2)
    assert fates()["draft"] == "kept: it was queued again"


@pytest.mark.parametrize(
    ("client", "store", "server"), [(client, "folder", "any_mysql") for client in (django, spring)]
)
def test_renamed_row__stays_in_doubt_beside_a_name_that_only_the_collation_matches(site, small_place):
    for row, name in enumerate(["draft", "DRAFT"], 1):
        site.call("put", name, name)
        site.call("set", row, name)
    site.call("set", 1, "final")
    site.let_pass(is_month=False)
    assert site.queued() == {"draft"}
    problems = small_place.ctl_json("stuck", app_database=site.app.url, ok=(0, 1))
    assert "successor_missing" in [row["problem"] for row in problems]


def start_worker_with_a_lasting_survey(site, row):
    """Drops the row, and delays the survey for its file by half a second. The worker then reuses it for 25 s."""
    app = site.app
    site.call("drop", row)
    site.call("work")
    session = app.session()
    session.query("LOCK TABLES document WRITE" if app.is_mysql else "LOCK TABLE document")
    app.make_due(f"{WAITS} AND {IS_NO_PURGE}")
    waiting = "information_schema.processlist WHERE INSTR(state, 'metadata lock')"
    if not app.is_mysql:
        waiting = "pg_locks WHERE NOT granted AND relation = 'document'::regclass"
    eventually(lambda: app.query(f"SELECT 1 FROM {waiting}"), 60, "the survey waits")
    session.query("SELECT SLEEP(0.5)" if app.is_mysql else "SELECT pg_sleep(0.5)")
    session.query("UNLOCK TABLES" if app.is_mysql else "COMMIT")
    site.wait_until_idle()


@ON_FOLDERS
def test_name_that_is_newer_than_the_survey__keeps_its_file(site):
    for row, name in enumerate("abcd", 1):
        site.call("put", name, name)
        site.call("set", row, name)
    start_worker_with_a_lasting_survey(site, 1)
    assert site.call("read", "a") is None
    site.call("set", 10, "./a")
    site.wait_until_idle()
    assert site.call("read", "a") == "a"

    site.call("rest")
    site.call("no quarantine")
    start_worker_with_a_lasting_survey(site, 2)
    (site.root / "link").symlink_to("d")
    site.call("insert", 12, "././c")
    site.call("insert", 13, "link")
    site.call("drop", 3)
    site.call("drop", 4)
    site.app.make_due(WAITS)
    site.wait_until_idle()
    assert sorted(site.stored()) == ["a", "c", "d", "link"]
