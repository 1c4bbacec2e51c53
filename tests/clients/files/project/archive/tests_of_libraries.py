"""Other code deletes a registered field's files, or a storage has rules of its own for names."""

import gzip
import io
import itertools
import os
import shutil
from pathlib import Path
from unittest import mock

from django.core.files.base import ContentFile
from django.core.files.storage import FileSystemStorage, default_storage
from django.core.signals import request_finished
from django.db import IntegrityError, transaction
from django.db.models import signals
from django.test import TransactionTestCase, override_settings

import leasehold.testing
from archive.models import VAULT, Document, Link, Passport, Scan
from leasehold.django import _direct, _moves, _recent, deleter


def put(*names):
    for name in names:
        default_storage.save(name, ContentFile(b"text"))


def stored():
    return sorted(default_storage.listdir("")[1])


def forget_picture(name):
    """A library's helper, with a storage of its own."""
    for file in f"{name}.thumb", name:
        FileSystemStorage().delete(file)


class WithKit(TransactionTestCase):
    databases = ("default", "other")

    def setUp(self):
        shutil.rmtree(os.environ["STORES"], ignore_errors=True)
        self.kit = self.enterContext(leasehold.testing.Kit())
        _direct._told.clear()
        _recent.reset()

    def work(self):
        self.kit.work("files", handler := deleter(), batches=True)
        return handler.counts


class Libraries(WithKit):
    def tidy_after_deletions(self):
        def tidy(instance, **_):
            forget_picture(instance.file.name)

        signals.post_delete.connect(tidy, sender=Document)
        self.addCleanup(signals.post_delete.disconnect, tidy, sender=Document)

    @override_settings(LEASEHOLD_FILES_INTERCEPT=True)
    def test_a_direct_deletion_is_queued_and_thumbnails_go_at_once(self):
        names = ["after", "before", "own", "rolled back", "shared"]
        put(*names, *(f"{name}.thumb" for name in names))
        rows = {name: Document.objects.create(file=name) for name in [*names, "shared"]}
        rows["after"].delete(), forget_picture("after"), forget_picture("./before")
        self.tidy_after_deletions()
        rows["own"].delete(), rows["shared"].delete()
        with transaction.atomic():
            rows["rolled back"].delete(), transaction.set_rollback(True)
        self.assertEqual(stored(), names)
        self.work()
        self.assertEqual(stored(), ["before", "rolled back", "shared"])

    @override_settings(LEASEHOLD_FILES_INTERCEPT=True)
    def test_a_direct_deletion_keeps_a_file_in_doubt(self):
        put("draft", "none.png", "used"), forget_picture("none.png")  # a field's default
        Document.objects.create(file="draft", preview="used", title="taken")
        Document.objects.update(file="final"), forget_picture("draft")
        with self.assertLogs("leasehold", "WARNING"):
            with transaction.atomic():
                self.assertRaises(IntegrityError, Document.objects.create, title="taken")
                forget_picture("used")
            self.work()
        self.assertEqual(stored(), ["draft", "none.png", "used"])

    def test_without_the_setting_it_is_reported_once_and_the_fate_tells(self):
        put("a", "b", "cache"), self.tidy_after_deletions()
        rows = [Document.objects.create(file=name) for name in "aba"]
        with self.assertLogs("leasehold", "WARNING") as logged:
            default_storage.delete("cache"), rows[0].delete(), rows[1].delete(), self.work()
        self.assertEqual((stored(), len(logged.output)), ([], 2))
        self.assertRegex("".join(logged.output), r"(?s):a is a registered.*forget_picture.*\[file_lost]")
        self.assertEqual(self.kit._outboxes.fates["files", "default:a"][0], "deleted")

    @override_settings(LEASEHOLD_FILES_INTERCEPT=True)
    def test_a_folder_can_be_deleted_after_its_files(self):
        put("members/7/a", "members/7/other")
        Document.objects.create(file="members/7/a")
        default_storage.delete("members/7/a")
        self.assertRaises(OSError, default_storage.delete, "members/7")
        default_storage.delete("members/7/other"), default_storage.delete("members/7")
        self.assertTrue(default_storage.exists("members/7/a"))

    @override_settings(LEASEHOLD_FILES_QUARANTINE=60)
    def test_a_purge_leaves_only_the_folders_that_may_be_the_administrators(self):
        put("uploads/1/2/a", "docs/named/b")
        Document.objects.create(file="uploads/1/2/a", preview="docs/named/b").delete()
        root = Path(default_storage.location)
        with mock.patch.object(Document.file.field, "upload_to", "docs/named"):
            self.work()
            self.assertTrue((root / "uploads/1/2").exists())
            self.work()
        folders = {str(path.relative_to(root)) for path in root.rglob("*")}
        self.assertEqual(folders, {".quarantine", ".quarantine/~", "docs", "docs/named", "uploads"})

    def test_an_upload_survives_the_removal_of_its_folder(self):
        def open_after_the_removal(path, *arguments):
            removal.stop()
            os.rmdir(os.path.dirname(path))
            return os.open(path, *arguments)

        (removal := mock.patch("os.open", open_after_the_removal)).start()
        put("uploads/1/a")
        self.assertEqual(contents(), {"a": "text"})

    def test_a_storage_that_ignores_case_keeps_the_file(self):
        def path(storage, name):
            return os.path.join(storage.location, name.lower())

        put("a", "b")
        with mock.patch.object(FileSystemStorage, "path", path):
            Document.objects.create(file="A")
            Document.objects.create(file="a", preview="B").delete()
            self.assertEqual((self.work(), stored()), ({"kept": 1, "deleted": 1}, ["a"]))

    def test_another_storages_spelling_or_link_keeps_the_file(self):
        put("inner/a", "b")
        os.makedirs(scans := Scan.file.field.storage.location)
        os.symlink(default_storage.path("b"), f"{scans}/link")
        Link.objects.create(inner="./a"), Scan.objects.create(file="link")
        self.assertEqual({line.type for line in deleter().report("files")} - {"column", "unsearched"}, {"total"})
        Document.objects.create(file="inner/a", preview="b").delete()
        self.assertEqual(self.work(), {"kept": 2})


def contents(storage=default_storage):
    """The text of each file, with the quarantine's under "~"."""
    root = Path(storage.location)
    files = (path for path in root.rglob("*") if path.is_file())
    return {"~" if ".quarantine" in path.parts else path.name: path.read_text() for path in files}


def rewrite(name, text="new"):
    default_storage.delete(name)
    return default_storage.save(name, ContentFile(text))


@override_settings(LEASEHOLD_FILES_INTERCEPT=True)
class LibrariesThatRewrite(WithKit):
    def setUp(self):
        super().setUp()
        put("a")
        self.row = Document.objects.create(file="a")

    def test_each_row_gets_the_new_content(self):
        Document.objects.create(file="a")
        self.assertEqual([rewrite("a", "second"), rewrite("a")], ["a", "a"])
        self.work()
        self.assertEqual(contents(), {"a": "new"})

    @override_settings(LEASEHOLD_FILES_QUARANTINE=60)
    def test_the_quarantine_has_the_old_content_until_its_purge(self):
        rewrite("a")
        self.assertEqual(contents(), {"a": "new", "~": "text"})
        self.work()
        self.assertEqual(contents(), {"a": "new"})

    def test_a_rollback_or_a_failure_brings_the_old_content_back(self):
        with transaction.atomic():
            rewrite("a", "outer")
            with transaction.atomic():
                rewrite("a", "inner")
                transaction.set_rollback(True)
            self.assertEqual(contents()["a"], "outer")
            transaction.set_rollback(True)
        with mock.patch.object(ContentFile, "chunks", side_effect=OSError):
            self.assertRaises(OSError, rewrite, "a")
        self.assertEqual(contents(), {"a": "text"})

    def test_an_upload_takes_the_name_only_from_its_own_row(self):
        default_storage.delete("a")
        self.row.file.save("a", ContentFile("new"), save=False)
        other = Document.objects.create(file="a")
        default_storage.delete("a")
        other.file.save("a", ContentFile("other"))
        self.assertEqual(contents(), {"a": "new", other.file.name: "other"})
        self.assertNotEqual(other.file.name, "a")

    def test_a_row_that_has_gone_does_not_change_a_shared_file(self):
        Document.objects.create(file="a").delete()
        rewrite("a")
        Document.objects.create(file="a")
        default_storage.delete("a")
        self.row.delete()
        default_storage.save("a", ContentFile("new"))
        self.assertEqual(contents()["a"], "text")

    def test_a_storage_that_overwrites_keeps_a_shared_file(self):
        scans = Scan.file.field.storage
        scans.save("a", ContentFile("text"))
        Scan.objects.create(file="a"), Scan.objects.create(file="a").delete()
        scans.delete("a")
        saved = scans.save(name="a", content=ContentFile("new"))
        self.assertEqual((contents(scans)["a"], contents(scans)[saved]), ("text", "new"))

    def test_a_stream_that_cannot_rewind_is_saved_whole(self):
        download = io.BytesIO(gzip.compress(b"unpacked"))
        with mock.patch.object(gzip._PaddedFile, "seek", side_effect=io.UnsupportedOperation):
            default_storage.save("stream", gzip.GzipFile(fileobj=download))
        self.assertEqual(contents()["stream"], "unpacked")

    def test_a_deletion_of_an_earlier_request_or_a_rollback_allows_no_rewrite(self):
        default_storage.delete("a")
        request_finished.send(None)
        with transaction.atomic():
            default_storage.delete("a")
            transaction.set_rollback(True)
        self.assertNotEqual(default_storage.save("a", ContentFile("new")), "a")


def make_private(row, new_name, order=("copy", "delete", "save")):
    old_name = row.file.name
    row.is_private, row.file = True, new_name
    steps = {
        "copy": lambda: VAULT.save(new_name, ContentFile("text")),
        "delete": lambda: default_storage.delete(old_name),
        "save": row.save,
    }
    for step in order:
        steps[step]()


def public_passport(name):
    put(name)
    return Passport.objects.create(file=name, is_private=False)


@override_settings(LEASEHOLD_FILES_INTERCEPT=True, LEASEHOLD_FILES_QUARANTINE=60)
class LibrariesThatMove(WithKit):
    def test_a_row_gets_the_original_back_from_the_quarantine(self):
        make_private(public_passport("a"), "b")
        self.assertEqual(contents(), {"~": "text"})
        Document.objects.create(file="a")
        self.work()
        self.assertEqual(contents(), {"a": "text"})

    def test_a_restored_file_stays_private(self):
        make_private(row := public_passport("a"), "a")
        row.delete(), self.work()
        Passport.objects.create(file="a", is_private=True)
        self.work()
        self.assertEqual((contents(), contents(VAULT)), ({}, {"a": "text"}))

    def test_the_worker_moves_what_this_process_may_not(self):
        with mock.patch("shutil.move", side_effect=PermissionError), self.assertLogs("leasehold", "WARNING"):
            make_private(public_passport("a"), "b")
        self.kit._outboxes.tick()
        self.assertEqual(self.kit._outboxes._sent, {("files", "archive.passport.file:a")})

    @override_settings(LEASEHOLD_FILES_QUARANTINE=None)
    def test_without_a_quarantine_the_original_is_deleted(self):
        make_private(public_passport("a"), "b")
        self.assertEqual(contents(), {})

    def test_the_original_goes_at_once_in_each_order(self):
        for number, order in enumerate(itertools.permutations(["copy", "delete", "save"])):
            for old_name, new_name in (f"same{number}",) * 2, (f"old{number}", f"new{number}"):
                _recent.reset()
                make_private(public_passport(old_name), new_name, order)
                self.assertEqual(stored(), [], order)
        self.work()
        self.assertEqual(len(contents(VAULT)), 12)

    def test_the_original_goes_with_its_row(self):
        row = public_passport("a")
        VAULT.save("a", ContentFile("text")), default_storage.delete("a"), row.delete()
        self.assertEqual(stored(), [])

    def test_the_original_goes_after_a_fields_own_deletion_unless_it_is_needed(self):
        rows = {name: public_passport(name) for name in ("moved", "rolled back", "shared")}
        put("none.png")
        Passport.objects.create(file="shared", is_private=False)
        VAULT.save("copy", ContentFile("text"))
        rows["moved"].file.delete(), rows["shared"].file.delete()
        with transaction.atomic():
            rows["rolled back"].file.delete(), transaction.set_rollback(True)
        Document.objects.create().preview.delete()  # a field's default
        self.assertEqual(stored(), ["none.png", "rolled back", "shared"])

    def test_several_files_may_be_deleted_before_their_copies_are_saved(self):
        for name in "ab":
            default_storage.save(name, ContentFile(name))
            Passport.objects.create(file=name, is_private=False)
            default_storage.delete(name)
        Passport.objects.update(is_private=True)
        for name in "ab":
            VAULT.save(name, ContentFile(name))
        self.assertEqual(stored(), [])

    def test_the_original_stays_while_it_is_needed(self):
        rows = {name: public_passport(name) for name in ("no copy", "respelled", "rolled back", "shared")}
        Passport.objects.create(file="shared", is_private=False)
        Link.objects.create(file="./respelled")
        make_private(rows["no copy"], "no copy", order=["delete", "save"])
        _recent.reset()
        make_private(rows["respelled"], "respelled")
        make_private(rows["shared"], "shared")
        with transaction.atomic():
            make_private(rows["rolled back"], "other")
            transaction.set_rollback(True)
        self.assertEqual(stored(), list(rows))

    def test_a_move_does_not_walk_through_a_large_storage(self):
        put(*(f"{folder}/a" for folder in range(100)))
        row = public_passport("moved")
        with mock.patch.object(_moves, "_SURVEYED_FILES_MAX", 3), mock.patch("os.scandir", wraps=os.scandir) as scan:
            make_private(row, "moved")
        self.assertEqual(stored(), [])
        self.assertLess(scan.call_count, 50)
