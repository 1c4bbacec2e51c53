"""The Deleter compares files and not strings, and keeps a file in doubt. The store is a real folder."""

import contextlib
import functools
import itertools
import os
import sqlite3

import pytest

import leasehold
import leasehold.testing
from leasehold._files.alias_cache import AliasCache
from leasehold._files.aliases import Aliases
from leasehold._files.derived import DerivedFiles
from rule_tables import rows


class Site:
    def __init__(self, folder, kit):
        self.root, self.kit = folder / "store", kit
        self.store, self.connect = leasehold.FolderStore(self.root), functools.partial(sqlite3.connect, folder / "db")
        self.deleter = leasehold.Deleter(
            leasehold.Columns("document.file"), self.store, database=self.connect, quarantine=86400
        )
        with self.connect() as connection:
            connection.execute("CREATE TABLE document (file text)")
        self.store.put_probe("docs/a")
        (folder / "volume").mkdir()
        for link, target in rows("paths", 2):
            (self.root / link).symlink_to(target.replace("ROOT", str(self.root)))

    def use(self, name):
        with self.connect() as connection:
            connection.execute("INSERT INTO document VALUES (?)", [name])

    def enqueue(self, key, payload=None):
        with self.connect() as connection:
            leasehold.Outbox("files").enqueue(connection, key, payload)

    def work(self):
        self.kit.work("files", self.deleter)

    def report(self):
        return {line.subject: f"{line.type}: {line.detail}" for line in self.deleter.report("files")}


@pytest.fixture
def site(tmp_path):
    with leasehold.testing.Kit() as kit:
        yield Site(tmp_path, kit)


@pytest.mark.parametrize(("name", "key", "keeps"), rows("paths", 3))
def test_path(site, name, key, keeps):
    site.use(name := name.replace("ROOT", str(site.root)))
    assert site.store.canonical_key(name) == key
    assert ("docs/a" not in site.report()) == (keeps == "yes")
    site.enqueue("docs/a"), site.enqueue("./docs//a"), site.work()
    assert site.store.exists("docs/a") == (keeps == "yes")


@pytest.mark.parametrize(("names", "present", "stored", "finding"), rows("successors", 4))
def test_successor(site, names, present, stored, finding):
    site.store.put_probe("old"), site.use(present)
    if stored.startswith("="):
        os.link(site.root / "old", site.root / stored[1:])
    elif stored != "-":
        site.store.put_probe(stored)
    for key, successor in itertools.pairwise(["old", *names.split()]):
        site.enqueue(key, {"leasehold.successor": successor})
    if stored == "-":
        assert site.report()["old"].endswith("quarantined" if finding == "-" else f"[{finding}]")
    site.work()
    assert site.store.exists("old") == (finding != "-")
    assert site.report()["old"].startswith("quarantined" if finding == "-" else "queued")


@pytest.mark.parametrize(("used", "name", "answer"), rows("derived", 3))
def test_derived(site, used, name, answer):
    site.store.put_probe(used), site.store.put_probe(name), site.use(used)
    assert site.report()[name].startswith("derived" if answer == "yes" else "orphan")


def test_originals__are_found_among_more_than_stay_in_memory():
    with contextlib.ExitStack() as open_files:
        derived = DerivedFiles(open_files)
        for number in range(2500):
            derived.add_original(f"{number}.png")
        found = derived.originals_of(["7.s.png", "2499.s.png", "2500.s.png"])
        assert found == {"7.s.png": "7.png", "2499.s.png": "2499.png"}


def test_report__compares_more_files_than_stay_in_memory(site, monkeypatch):
    monkeypatch.setattr("leasehold._files.inventory._PARTITIONS", 1)
    names = [f"many/{number}" for number in range(120)]
    for name in names:
        site.store.put_probe(name)
    site.use(names[0])
    assert site.report().keys() & set(names) == set(names[1:])


def test_link__is_restored_and_erased_with_its_file(site):
    site.enqueue("docs/a"), site.enqueue("docs/link"), site.work()
    assert [line.type for line in site.deleter.restore("files", ["./current/link"])] == ["restored"]
    assert (site.root / "docs/link").exists()
    finding = site.deleter.erase("files", "./current/link", actor="ann", reason="a leak")
    assert finding.type == "erased" and finding.detail.endswith(": docs/a")
    assert not list((site.root / "docs").iterdir())
    site.use("absolute")
    assert site.report()["absolute"].startswith("missing")


def test_erasure__names_a_target_outside_the_store(site):
    (outside := site.root.parent / "volume/scan").touch()
    (site.root / "imported").symlink_to(outside)
    finding = site.deleter.erase("files", "imported", actor="ann", reason="a leak")
    assert finding.type == "failed" and str(outside) in finding.detail and outside.exists()


def test_survey__serves_many_bundles_but_not_a_move_and_its_purge(site, monkeypatch):
    monkeypatch.setattr("leasehold._files.alias_cache.time", type("Clock", (), {"monotonic": itertools.count().__next__}))
    take = functools.partial(Aliases, site.store)
    month, instant = AliasCache(30 * 86400), AliasCache(0)
    assert month.recent(take) is month.recent(take) and instant.recent(take) is not instant.recent(take)
