"""What the report's lines tell an operator. reports.txt has the rules for which lines there are."""

import contextlib
import os
import weakref

import pytest
from file_site import PlainStore

import leasehold
from leasehold._files.spool import Spool


def test_line__says_what_will_become_of_its_file(site):
    site.put("kept", "due", "~purged", "~forgotten", "~wanted", "~needed", "both", "~both", "named", "leaving")
    site.use("kept", "wanted", "needed", "both", "x/named", "x/leaving")
    site.enqueue("kept", "due", "purged", "wanted", "leaving")
    expected = {
        "kept": "queued: would be kept: in use by document.file",
        "due": "queued: would be quarantined",
        "purged": "quarantined: waits for its purge",
        "forgotten": "quarantined: no purge is queued",
        "wanted": "quarantined: in use by document.file: restore it",
        "needed": "quarantined: in use by document.file: restore it",
        "both": "quarantined: no purge is queued",
    }
    lines = site.report()
    assert {key: lines[key] for key in expected} == expected
    assert lines["named"].endswith("so it is not queued") and lines["leaving"].endswith("and restore it")


def test_applications_own_check__is_asked_for_a_thousand_keys_at_most(site):
    def in_use(_, keys):
        assert len(keys) <= 1000
        return {"kept"}.intersection(keys)

    site.deleter = site.new_deleter(in_use, quarantine=None)
    site.put("kept", "due")
    site.enqueue("kept", "due", *map(str, range(1000)))
    lines = site.report()
    assert (lines["kept"], lines["due"]) == ("queued: would be kept: in use", "queued: would be deleted")


def test_totals_and_folders__count_files_and_bytes(site):
    site.put("used", "top", "docs/used", "docs/used.small", "docs/a", "~docs/b", "backup/c")
    site.use("used", "docs/used")
    size = (site.root / "used").stat().st_size
    lines = list(site.deleter.report("files"))
    totals = {line.subject: (int(line.detail), line.size / size) for line in lines if line.type == "total"}
    counts = {"used": 2, "queued": 0, "quarantined": 1, "orphan": 3, "derived": 1, "missing": 0}
    assert totals == {name: (count, count) for name, count in counts.items()}
    folders = [line for line in lines if line.type == "folder"]
    assert [(line.subject, line.size / size) for line in folders] == [("(top)", 1), ("backup/", 1), ("docs/", 2)]
    assert [line.subject for line in folders if "your application uploads" in line.detail] == ["docs/"]
    assert "backup/" not in site.report(queue="docs/")


def test_large_store__is_reported_in_pages_with_progress_and_a_limit_of_folders(site, monkeypatch):
    for limit in ("report._PROGRESS_EVERY", "report._KEYS_PER_CHECK", "orphans._FOLDERS_MAX"):
        monkeypatch.setattr(f"leasehold._files.{limit}", 2)
    site.put("a/1", "b/2", "c/3", "d/4", "e/5")
    progress, questions = [], []
    site.deleter = site.new_deleter(lambda _, keys: questions.append(len(keys)) or [])
    assert site.report(progress=progress.append)["(others)"].startswith("folder: orphans to queue: 3,")
    assert "read 4 objects" in progress and questions == [2, 2, 1]


def test_thumbnail_of_a_file_that_is_wanted_back__is_no_orphan(site):
    site.put("~a", "a.small")
    site.use("a")
    site.enqueue("a")
    assert site.report()["a.small"].startswith("derived")


def test_name_with_a_line_break__is_not_queued_and_is_printed_on_one_line(site):
    site.put("used", "a\nb")
    site.use("used")
    lines = list(map(str, site.deleter.report("files", queue="", confirm=pytest.fail)))
    assert "skipped\ta\\u000ab\t\tthe outbox cannot hold its key" in lines


def test_listed_files__cost_no_further_call_of_the_store(site):
    site.use_store(PlainStore(site.root, ("exists", "*")))
    site.put("old", "new")
    site.use("new")
    site.rename("old", "new")
    site.enqueue("old")
    lines = site.report()
    assert (lines["old"], lines["missing"]) == ("queued: would be quarantined", "total: 0")


def test_file_that_a_subclass_does_not_list__is_no_orphan(site):
    class Uploads(leasehold.FolderStore):
        def objects(self, folder):
            return super().objects(folder or "docs/")

    site.use_store(Uploads(site.root))
    site.put("docs/a", "backup/b")
    assert site.report().keys() & {"docs/a", "backup/b"} == {"docs/a"}


def test_unreadable_folder__is_named_unless_it_is_the_whole_store(site, monkeypatch):
    """No permission keeps root out, so the test raises the error itself."""

    def scandir(path, original=os.scandir):
        if path == locked:
            raise PermissionError("denied")
        return original(path)

    site.put("a", "private/b")
    monkeypatch.setattr(os, "scandir", scandir)
    locked = site.root / "private"
    assert site.report()["private/"].startswith("unreadable")
    locked = site.root
    with pytest.raises(leasehold.LeaseError, match="the store cannot be listed"):
        site.report()


def test_link_that_leaves_the_store__is_named_as_not_listed(site):
    lines = site.with_links().report()
    assert [subject for subject, line in lines.items() if line.startswith("unreadable")] == ["volume/"]


def test_folder_of_a_field__is_told_from_the_folder_around_it(site):
    class Fields(leasehold.Columns):
        def _upload_folders(self):
            return {"media/scans/"}

    site.deleter = site.new_deleter(Fields("document.file"))
    site.put("media/used", "media/a", "media/scans/b")
    site.use("media/used")
    lines = site.report()
    assert "your application uploads" in lines["media/scans/"] and "no field is known" in lines["media/"]


def test_orphan__is_queued_despite_a_leading_dot_or_a_namesake_in_another_folder(site):
    site.put("docs/a.pdf", "old/a.pdf", ".upload", "old/used", "top")
    site.use("docs/a.pdf", "old/used", "top")
    assert site.report(queue="")["newly queued"] == "total: 2"


def test_names__do_not_stay_in_memory():
    class Name(str):
        """A plain string can have no weak reference."""

    in_memory = weakref.WeakSet()
    with contextlib.ExitStack() as open_files:
        spool = Spool(open_files)
        for name in map(Name, range(1000)):
            in_memory.add(name)
            spool.add(name)
        assert len(in_memory) < 100 and len(list(spool)) == 1000
