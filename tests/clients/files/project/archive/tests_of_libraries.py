"""Other code deletes a registered field's files, or a storage has rules of its own for names."""

import os
import shutil
from unittest import mock

from django.core.files.base import ContentFile
from django.core.files.storage import FileSystemStorage, default_storage
from django.db import IntegrityError, transaction
from django.db.models import signals
from django.test import TransactionTestCase, override_settings

import leasehold.testing
from archive.models import Document, Link, Scan
from leasehold.django import _direct, deleter


def put(*names):
    for name in names:
        default_storage.save(name, ContentFile(b"text"))


def stored():
    return sorted(default_storage.listdir("")[1])


def forget_picture(name):
    """A library's helper, with a storage of its own."""
    for file in f"{name}.thumb", name:
        FileSystemStorage().delete(file)


class Libraries(TransactionTestCase):
    databases = ("default", "other")

    def setUp(self):
        shutil.rmtree(os.environ["STORES"], ignore_errors=True)
        self.kit = self.enterContext(leasehold.testing.Kit())
        _direct._told.clear()

    def work(self):
        self.kit.work("files", handler := deleter(), batches=True)
        return handler.counts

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
