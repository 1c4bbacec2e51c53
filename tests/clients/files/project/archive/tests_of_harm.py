"""A registered model behaves as an unregistered one does."""

import asyncio
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

import django
from django.core import checks
from django.db import connection, models, transaction
from django.db.models import signals
from django.db.models.fields.files import FieldFile, ImageFieldFile
from django.test import SimpleTestCase, TestCase, TransactionTestCase, override_settings
from django.test.utils import CaptureQueriesContext

import leasehold
from archive.models import Comment, Document, Link, Scan
from archive.tests import TABLE, Stage, on_a_server, query, stored, upload
from leasehold.django import _files, deleter, file_deleted
from leasehold.testing import Kit


def at_once(*transactions):
    """Each does its work and stays open until all have, so one that waits for another fails."""
    all_worked = threading.Barrier(len(transactions))

    def run(work):
        try:
            with transaction.atomic():
                work()
                all_worked.wait(20)
        finally:
            connection.close()

    with ThreadPoolExecutor() as threads:
        list(threads.map(run, transactions))


@on_a_server
class OnAServer(Stage, TransactionTestCase):
    @unittest.skipUnless(connection.vendor == "postgresql", "on MySQL, any update blocks a foreign key's check")
    def test_rows_that_are_saved_can_refer_to_each_other(self):
        one, other = (Document.objects.create(file=name) for name in "ab")

        def save(mine, theirs, name):
            mine.file = name
            mine.save()
            Comment.objects.create(document=theirs)

        for names in "ab", "cd":
            at_once(lambda names=names: save(one, other, names[0]), lambda names=names: save(other, one, names[1]))
        self.assertEqual(Comment.objects.count(), 4)

    def test_a_save_without_a_new_file_is_one_statement(self):
        document = Document.objects.create(file="a.pdf", preview=None)
        with self.assertNumQueries(1):
            document.save()
        document.file = "A.pdf"
        document.save()
        self.assertEqual(query(f"SELECT name FROM {TABLE}"), ["default:a.pdf"])

    def test_rows_with_the_same_file_do_not_wait_for_each_other(self):
        at_once(*[lambda: Document.objects.create(file="placeholder.png")] * 2)
        with override_settings(LEASEHOLD_FILES_KEEP=["placeholder.*"]):
            rows = [Document.objects.filter(id=row.id) for row in Document.objects.all()]
            at_once(lambda: rows[0].update(file="a"), lambda: rows[1].update(file="b"))
        self.assertEqual(query(f"SELECT name FROM {TABLE}"), [])

    def test_a_deletion_that_begins_before_the_commit_rolls_it_back(self):
        def begin():
            row = "'files', 'default:a', '2020-01-01', 1, true"
            query(f"INSERT INTO {TABLE} (kind, name, due_at, serial, has_begun) VALUES ({row})")

        with self.assertRaises(leasehold.TooLate), transaction.atomic():
            Document.objects.create(file="a")
            at_once(begin)
        query(f"DELETE FROM {TABLE}")
        with transaction.atomic():
            with self.assertRaises(KeyError), transaction.atomic():
                Document.objects.create(file="a")
                raise KeyError
            Document.objects.create(file="b").delete()
            at_once(begin)
        self.assertEqual(
            (Document.objects.count(), query(f"SELECT name FROM {TABLE}")), (0, ["default:a", "default:b"])
        )

    def test_10000_rows_with_files_take_a_few_statements(self):
        for prefix in "alone", "queued":
            with CaptureQueriesContext(connection) as statements:
                Scan.objects.bulk_create(Scan(file=f"{prefix}-{number}") for number in range(10000))
            self.assertLess(len(statements), 12)
            with transaction.atomic():
                leasehold.Outbox("files").enqueue(connection, "archive.scan.file:queued-9999", delay=60)
        Scan.objects.create(file="queued-9999")
        self.assertEqual(query(f"SELECT name FROM {TABLE}"), [])

    def test_a_missing_outbox_is_an_error_outside_migrations(self):
        self.assertFalse(_files._migrating.is_set())
        self.enterContext(mock.patch("leasehold._db.outbox.is_installed", return_value=False))
        for change, level in (_files.begin_migrations, "INFO"), (_files.end_migrations, "ERROR"):
            change(), _files._tell_of_no_outbox.cache_clear()
            with self.assertLogs("leasehold") as logged:
                Document.objects.create(file="a").delete()
            self.assertEqual({record.levelname for record in logged.records}, {level})

    def test_async_code_stores_and_drops_a_file(self):
        Document.objects.create(file=upload("a")).delete()

        async def view():
            document = Document()
            document.file.save("a", upload("a"), save=False)
            name = document.file.name
            document.file.delete(save=False)
            return name

        name = asyncio.run(view())
        self.assertEqual(
            (stored(), query(f"SELECT name FROM {TABLE}")), (["a", name], ["default:a", f"default:{name}"])
        )


class WithoutTheKit(TestCase):
    def test_a_test_cleans_up_its_own_file(self):
        document = Document.objects.create(file=upload("own"))
        name = document.file.name
        document.file.delete()
        self.assertNotIn(name, stored())


class WithoutADatabase(SimpleTestCase):
    def test_an_upload_is_named(self):
        self.assertEqual(Link._meta.get_field("file").generate_filename(Link(), "a.txt"), "a.txt")

    def warnings(self):
        found = {
            one.id.removeprefix("leasehold.")
            for one in checks.run_checks(databases=[])
            if one.id.startswith("leasehold")
        }
        return found - {"W001", "W002"}

    def test_an_untested_django_is_named(self):
        with mock.patch.object(django, "VERSION", (9, 0, 0, "final", 0)):
            self.assertEqual(self.warnings(), {"W004"})

    def test_a_default_that_a_function_picks_is_named(self):
        with mock.patch.object(Scan._meta.get_field("file"), "default", lambda: "one.png"):
            self.assertEqual(self.warnings(), {"W005"})
            with override_settings(LEASEHOLD_FILES_KEEP=["*.png"]):
                self.assertEqual(self.warnings(), set())

    @unittest.skipUnless(hasattr(models, "DB_CASCADE"), "Django 6.1 has added it")
    def test_a_cascade_in_the_database_is_named(self):
        with mock.patch.object(Scan.folder.field.remote_field, "on_delete", models.DB_CASCADE):
            self.assertEqual(self.warnings(), {"W008"})

    def levels(self, name):
        return [one.level for one in checks.run_checks(databases=[]) if one.id == f"leasehold.{name}"]

    def test_a_setting_for_another_field_silences_nothing(self):
        def tidy(instance, **_):
            instance.file.storage.delete(instance.file.name)

        signals.post_delete.connect(tidy, sender=Scan)
        self.addCleanup(signals.post_delete.disconnect, tidy, sender=Scan)
        field = Scan._meta.get_field("file")
        with mock.patch.multiple(field, default=lambda: "one.png", _get_default=lambda: "one.png", upload_to="scans"):
            with override_settings(LEASEHOLD_FILES_KEEP=["placeholders/*"], LEASEHOLD_FILES_ROUTE=["documents/*"]):
                self.assertEqual(self.levels("W005") + self.levels("W006"), [checks.WARNING] * 2)
            with override_settings(LEASEHOLD_FILES_KEEP=["one.png"], LEASEHOLD_FILES_ROUTE=["scans/*"]):
                self.assertEqual(self.warnings(), set())

    def test_an_installed_packages_model_needs_no_index(self):
        self.assertEqual(self.levels("W001"), [checks.WARNING])
        with mock.patch("archive.models.__file__", "/usr/lib/site-packages/archive/models.py"):
            self.assertEqual(self.levels("W001"), [])

    def test_a_check_is_silenced_with_a_reason(self):
        reasons = {"column_not_indexed archive.Link.file": "ten rows"}
        with override_settings(LEASEHOLD_SILENCED=reasons):
            self.assertEqual(self.levels("W001"), [])
        with (
            override_settings(LEASEHOLD_SILENCED=["column_not_indexed"]),
            self.assertRaisesRegex(Exception, "a reason"),
        ):
            checks.run_checks(databases=[])

    def test_an_open_question_keeps_the_worker_from_starting(self):
        with mock.patch.object(Scan._meta.get_field("file"), "default", lambda: "one.png"), Kit() as kit:
            with self.assertRaisesRegex(leasehold.LeaseError, '"default_not_kept archive.Scan.file": "REASON"'):
                kit.client.worker("files", deleter())
            with override_settings(LEASEHOLD_SILENCED={"default_not_kept archive.Scan.file": "it picks one file"}):
                kit.client.worker("files", deleter()).close()

    def test_django_cleanup_is_an_error(self):
        with mock.patch("django.apps.apps.is_installed", lambda name: name == "django_cleanup"):
            self.assertEqual(self.levels("W003"), [checks.ERROR])

    def test_a_receiver_that_deletes_is_named(self):
        def audit(instance, **_):
            instance.log.delete()

        def tidy(instance, **_):
            transaction.on_commit(lambda: instance.file.storage.delete(instance.file.name))

        for receiver, expected in (audit, set()), (tidy, {"W006"}):
            signals.post_delete.connect(receiver, sender=Scan)
            self.addCleanup(signals.post_delete.disconnect, receiver, sender=Scan)
            self.assertEqual(self.warnings(), expected)

    def test_files_with_thumbnails_are_named(self):
        field = Scan._meta.get_field("file")
        thumbnailed = type("Thumbnailed", (FieldFile,), {"delete": lambda _: None})
        with mock.patch.object(field, "attr_class", type("Picture", (ImageFieldFile, thumbnailed), {})):
            self.assertEqual(self.warnings(), {"W007"})
            file_deleted.connect(receiver := lambda **_: None)
            self.addCleanup(file_deleted.disconnect, receiver)
            self.assertEqual(self.warnings(), set())
