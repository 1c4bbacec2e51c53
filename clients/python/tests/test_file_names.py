"""The Deleter compares files and not strings, and keeps a file in doubt. The store is a real folder."""

import contextlib
import os
import unicodedata

import pytest
from file_site import DAY, PlainStore, words

import leasehold
from leasehold._files.alias_cache import AliasCache
from leasehold._files.aliases import Aliases
from leasehold._files.derived import DerivedFiles
from rule_tables import rows


@pytest.fixture
def site(site):
    return site.with_links()


@pytest.mark.parametrize(("name", "key", "keeps"), rows("paths", 3))
def test_path(site, name, key, keeps):
    site.use(name := name.replace("ROOT", str(site.root)))
    assert site.store.canonical_key(name) == key
    assert ("docs/a" not in site.report()) == (keeps == "yes")
    site.enqueue("docs/a"), site.enqueue("./docs//a"), site.work()
    assert site.store.exists("docs/a") == (keeps == "yes")


@pytest.mark.parametrize(("changes", "names", "stored", "result"), rows("successors", 4))
def test_successor(site, changes, names, stored, result):
    site.put("old")
    site.put_beside("old", stored)
    site.use(*words(names))
    for change in changes.split():
        site.rename(*change.split(">"))
    site.enqueue("old")
    if not stored.startswith("="):
        assert site.report()["old"].endswith("[successor_missing]") == (result == "doubt")
    site.work()
    assert site.store.exists("old") == (result != "-")
    line = site.report().get("old", "none").partition(":")[0]
    assert line == {"doubt": "queued", "kept": "none", "-": "quarantined"}[result]


@pytest.mark.parametrize(("changes", "names", "stored", "result"), rows("successors", 4))
def test_successor__keeps_an_orphan_and_its_thumbnail(site, changes, names, stored, result):
    site.put("old", "old.small")
    site.put_beside("old", stored)
    site.use(*words(names))
    for change in changes.split():
        site.rename(*change.split(">"))
    report = site.report()
    assert report["old.small"].startswith("derived") == (result != "-")
    if not stored.startswith("="):
        assert report.get("old", "").endswith("[successor_missing]") == (result == "doubt")


def test_successor__keeps_the_file_for_a_check_that_cannot_be_surveyed(site):
    site.deleter = site.new_deleter(lambda _, keys: {"./docs/a"}.intersection(keys))
    site.rename("docs/a", "./docs/a")
    site.enqueue("docs/a")
    site.work()
    assert site.kit._outboxes.fates["files", "docs/a"] == ("kept", "your check, as ./docs/a")


def test_name_without_a_file__is_in_no_doubt_and_promises_no_move(site):
    site.use("new")
    site.rename("old", "new")
    site.enqueue("old")
    assert "nothing would be removed" in site.report()["old"]
    site.work()
    assert site.kit._outboxes.fates["files", "old"] == ("quarantined", "the store did not have it")


def spelled(cell):
    return unicodedata.normalize("NFD", cell.replace("NFD:", "")) if "NFD:" in cell else cell


@pytest.mark.parametrize("row", rows("folding", 4), ids=" ".join)
def test_folding(site, row):
    file, second, name, keeps = map(spelled, row)
    site.put(file)
    site.put_beside(file, second)
    site.use(name)
    assert (file not in site.report()) == (keeps == "yes")
    site.enqueue(file)
    site.work()
    assert site.store.exists(file) == (keeps == "yes")


def test_folding__is_noticed_where_each_spelling_has_its_own_inode(site, monkeypatch):
    site.put("DOCS/a")
    assert site.store._folded_among(["docs/a"]) == []
    monkeypatch.setattr(os, "listdir", lambda _: ["docs"])
    assert site.store._folded_among(["docs/a", "other/a"]) == ["docs/a"]


def test_folding__keeps_a_placeholder_in_another_case(site):
    site.put("LOGO")
    site.put_beside("LOGO", "=logo")
    assert "LOGO" not in site.report()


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
    assert finding.type == "failed" and f"remain: {outside}" in finding.detail and outside.exists()
    assert "imported" not in site.files()


def test_link__to_the_root_or_to_a_folder_is_no_file(site):
    (site.root / "media").symlink_to(".")
    site.use("media/docs/a")
    site.delete("docs/a")
    assert site.fate("docs/a") == ("kept", "document.file, as media/docs/a")
    assert {"media", "current"}.isdisjoint(site.report())


def test_link__keeps_its_target_out_of_the_queue_and_protects_its_thumbnails(site):
    site.put("used", "docs/a", "docs/a.small")
    site.use("used")
    assert site.report(queue="docs/a", confirm=lambda _: False)["docs/a"].startswith("skipped: a link leads to it")
    site.enqueue("docs/link")
    assert site.report()["docs/a.small"].startswith("derived")
    assert site.report()["docs/a"] == "derived: a link that may come back leads to it"


@pytest.mark.parametrize("target", ["docs/a", "gone", "../db"])
def test_link__is_restored_alone_unless_its_target_is_only_in_the_quarantine(site, target):
    (site.root / "new").symlink_to(target)
    site.put("~docs/a")
    site.delete("new")
    assert [line.type for line in site.deleter.restore("files", ["new"])] == ["restored"]
    assert "~docs/a" in site.files()


def test_link__in_a_circle_is_erased(site):
    assert site.erase("circle").detail == "erased by ann: a leak" and "circle" not in site.files()


def test_link__that_a_rows_new_name_is_keeps_the_old_file_if_it_leads_nowhere(site):
    site.put("old")
    (site.root / "new").symlink_to("gone")
    site.use("new")
    site.rename("old", "new")
    site.enqueue("old")
    assert site.report()["old"].endswith("[successor_missing]")


def test_copy_of_an_earlier_release__is_found_under_the_rows_own_name(site):
    site.put("~current/b")
    site.use("current/b")
    site.delete("current/b")
    assert site.store.exists("docs/b")


@pytest.mark.parametrize("name", ["a\0/./b", "/", "./"])
def test_name_that_is_no_file__stays_as_it_is(site, name):
    assert site.store.canonical_key(name) == name


@pytest.mark.parametrize("base", [leasehold.FolderStore, PlainStore])
def test_store_with_its_own_keys__keeps_the_file_that_a_name_opens(site, base):
    class LowerCaseStore(base):
        def canonical_key(self, name):
            return name.lower()

    site.use_store(LowerCaseStore(site.root))
    site.put("scans/b", "Stray")
    site.use("Scans/b")
    lines = site.report(queue="")
    assert "scans/b" not in lines and lines["Stray"] == "skipped: the store opens another file under this name"
    site.delete("scans/b")
    assert site.fate("scans/b") == ("kept", "document.file, as Scans/b")


@pytest.mark.parametrize(
    ("refused", "quarantine", "outcome"), [("*", None, "deleted"), ("*", DAY, "failed"), ("new", None, "kept")]
)
def test_successor__that_the_store_will_not_look_for(site, refused, quarantine, outcome):
    site.use_store(PlainStore(site.root, ("exists", refused)), quarantine=quarantine)
    site.put("old")
    site.use("new")
    site.rename("old", "new")
    site.delete("old")
    assert (site.deleter.counts, "old" in site.files()) == ({outcome: 1}, outcome != "deleted")


@pytest.mark.parametrize(("names", "fate"), [(["OLD"], "kept"), ([], "quarantined")])
def test_successor__in_another_case_may_be_the_same_file_in_an_unknown_store(site, names, fate):
    site.use_store(PlainStore(site.root))
    site.put("old", "OLD")
    site.use(*names)
    site.rename("old", "OLD")
    site.delete("old")
    assert site.fate("old")[0] == fate


class Clock:
    now = 0

    def monotonic(self):
        return self.now

    def sleep(self, seconds):
        self.now += seconds


@pytest.mark.parametrize(
    ("quarantine", "takes", "asked_at", "not_before", "second_survey_at"),
    [
        (30 * DAY, 3, 900, 0, None),
        (30 * DAY, 3, 903, 0, 903),
        (30 * DAY, 60, DAY + 60, 0, DAY + 60),
        (60, 3, 63, 0, 63),  # A move and its purge share no survey.
        (None, 1, 50, 0, None),
        (None, 1, 50, 1, 50),
        (None, 1, 2, 1, 10),
        (None, 3, 4, 1, 13),
    ],
)
def test_survey(site, monkeypatch, quarantine, takes, asked_at, not_before, second_survey_at):
    clock, cache, surveys = Clock(), AliasCache(quarantine), []
    monkeypatch.setattr("leasehold._files.alias_cache.time", clock)

    def survey():
        surveys.append(clock.now)
        clock.sleep(takes)
        return Aliases(site.store)

    cache.recent(survey)
    clock.now = asked_at
    cache.recent(survey, not_before)
    assert surveys[1:] == ([second_survey_at] if second_survey_at else [])


def test_folding__asks_the_applications_own_check_for_the_usual_spellings(site):
    site.deleter = site.new_deleter(lambda _, keys: {"b"}.intersection(keys))
    site.put("B")
    site.put_beside("B", "=b")
    site.delete("B")
    assert site.fate("B") == ("kept", None)


def test_link__keeps_the_link_that_it_leads_through(site):
    site.use("second")
    site.delete("docs/link")
    assert (site.root / "second").exists()
