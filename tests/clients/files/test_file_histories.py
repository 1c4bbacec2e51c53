# ctest: LABEL clients,histories,slow TIMEOUT 1800 TAKES 240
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
from java_client import ROOT
from outboxes import app_on
from pages import snippet
from shops import mysql_shop, postgresql_shop
from spring_builds import join
from waiting import eventually


class Site:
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
        is_open = f"NOT {WAITS} OR due_at < CURRENT_TIMESTAMP + INTERVAL '2' DAY"
        eventually(lambda: not self.app.keys(is_open), 120, "no item is due", every=0.1)
        self.call("rest")

    def name_of(self, key):
        return unquote(key.removeprefix("default:")) if key.startswith("default:") else key

    def queued(self):
        return set(map(self.name_of, self.app.keys()))

    def stored(self):
        if not self.root:
            return self.call("list")
        return [
            str(Path(folder, name).relative_to(self.root)) for folder, _, names in os.walk(self.root) for name in names
        ]


def django(shop, _folder, environment):
    settings = {key.upper(): value for key, value in shop.login.items()}
    settings |= {"ENGINE": f"django.db.backends.{shop.dialect}", "NAME": shop.login["database"]}
    cloud = programs().parent.glob("lib/*/site-packages") if "ADDRESS" in environment else ()
    environment |= {"DATABASE": json.dumps(settings), "PYTHONPATH": join([ROOT / "clients/python/src", *cloud])}
    environment["PAGE_SETTINGS"] = snippet("cleanup-django.md", "settings")
    return [python_environment() / "bin/python", "-B", HOSTS / "histories.py"]


def spring(shop, folder, environment):
    page = snippet("cleanup-spring.md", "configuration")
    return spring_host("Histories", page[page.index("record Bucket") :], shop, folder, environment)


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
        yield Site(app, host, root)


def search(site, count, rounds):
    seed = os.environ.get("LEASE_TEST_SEED", "1")
    print(f"LEASE_TEST_SEED={seed}")
    (found := Search(site, seed, count)).run(rounds)
    assert found.seen["gone"] and found.seen["derived"] and found.seen["orphan"], found.seen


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
