"""The same cases with a server's outbox and, on SQLite, with the kit's."""

import io
import os
import shutil
import threading
import unicodedata
import unittest
from concurrent.futures import ThreadPoolExecutor

from django.core import checks, serializers
from django.core.files.base import ContentFile
from django.core.files.storage import default_storage
from django.core.management import CommandError, call_command
from django.db import connection, connections, transaction
from django.db.models import F, FileField, Value
from django.db.models.functions import Concat
from django.test import TestCase, TransactionTestCase, override_settings
from django.test.utils import CaptureQueriesContext

import leasehold.testing
from archive.models import Contract, Document, Draft, Folder, Link, Note, Scan
from leasehold.django import deleter, enqueue

IS_SERVER = connection.vendor != "sqlite"
TABLE = "leasehold_outbox" if connection.vendor == "mysql" else "lease_outbox.item"
on_a_server = unittest.skipUnless(IS_SERVER, "it reads the outbox's table")


def upload(name):
    return ContentFile(name.encode(), name)


def stored(folder="media"):
    top = os.path.join(os.environ["STORES"], folder)
    return sorted(os.path.relpath(f"{path}/{name}", top) for path, _, names in os.walk(top) for name in names)


def query(statement, alias="default"):
    with connections[alias].cursor() as cursor:
        cursor.execute(statement)
        rows = cursor.fetchall() if cursor.description else []
    return sorted(one.decode() if isinstance(one, bytes) else one for (one,) in rows)


class Stage:
    databases = ("default", "other")  # Django fails a test that reads the replica

    def setUp(self):
        shutil.rmtree(os.environ["STORES"], ignore_errors=True)
        self.kit = self.enterContext(leasehold.testing.Kit())
        if IS_SERVER:
            self.kit._backend.outboxes = None
            for alias in self.databases:
                query(f"DELETE FROM {TABLE}", alias)
                query("DELETE FROM " + ("lease_outbox.fate" if "." in TABLE else "leasehold_fate"), alias)

    def work(self, alias="default", delete=None):
        """Lets all delays pass and runs the worker. With `delete`, the items stay in progress."""
        kind, handler = "files" if alias == "default" else f"files-{alias}", deleter(alias)
        if delete:
            handler._engine.options.delete = delete
        if IS_SERVER:
            query(f"UPDATE {TABLE} SET serial = 1", alias)
            for key in query(f"SELECT name FROM {TABLE}", alias):
                self.kit._coordinator.apply(kind, "request", key, {"again": True, "verbatim": True})
        self.kit.work(kind, handler, batches=True)
        if IS_SERVER and not delete:
            query(f"DELETE FROM {TABLE}", alias)
        return handler.counts

    def assert_left(self, *names):
        self.work()
        self.assertEqual(stored(), sorted(names))


class InTestCase(Stage, TestCase):
    def test_replaced_and_cleared_files(self):
        one, other = (Document.objects.create(file=upload(name), preview=upload(f"{name}.png")) for name in "ab")
        one.file = upload("c")
        one.save()
        other.file, other.preview = "", None
        other.save()
        self.assertEqual(stored(), ["a", "a.png", "b", "b.png", "c"])
        self.assert_left("a.png", "c")

    def test_stale_and_deferred_instances(self):
        stale = Document.objects.create(file=upload("a"))
        Document.objects.only("title").get().file.save("b", upload("b"))
        stale.file.save("c", upload("c"))
        stale.file = "ignored"
        stale.save(update_fields=["title"])
        self.assert_left("c")
        Document.objects.defer("file").get().delete()
        self.assert_left()

    def test_deleting_a_field_file_waits_for_the_check(self):
        one = Document.objects.create(file=upload("a"), preview=upload("b"))
        Document.objects.create(file="a")
        one.file.delete()
        one.preview.delete()
        self.assertEqual((stored(), one.file.name, Document.objects.filter(file="").count()), (["a", "b"], None, 1))
        self.assert_left("a")

    def test_cascades_querysets_proxies_and_children(self):
        folder = Folder.objects.create()
        Document.objects.create(folder=folder, file=upload("a"))
        Contract.objects.create(folder=folder, file=upload("b"), signature=upload("c"))
        Scan.objects.create(folder=folder, file=upload("d"))
        Draft.objects.create(title="draft", file=upload("e"))
        parent = Contract.objects.create(file=upload("f"), signature=upload("g"))
        Contract.objects.create(title="child", file=upload("h"), signature=upload("i"))
        folder.delete()
        Draft.objects.filter(title="draft").delete()
        parent.delete(keep_parents=True)
        Contract.objects.filter(title="child", folder__id__isnull=True).delete()
        self.assert_left("f")
        self.assertEqual(stored("scans"), [])

    def test_shared_names_are_kept_until_the_last_reference(self):
        for name in "a", "b", "c", "d", "inner/e":
            Document.objects.create(file=default_storage.save(name, upload("x")))
        default_storage.save("none.png", upload("x"))
        keeper = Document.objects.create(title="keeper", file="a", preview="b")
        Document.objects.create(file="c", is_hidden=True)
        Link.objects.create(file="d", inner="e")
        Link.objects.create(inner="a")
        Document.objects.create(file="none.png", preview=None)
        Document.objects.filter(title=None).delete()
        self.assertEqual(self.work(), {"kept": 6})
        keeper.delete()
        self.assert_left("c", "d", "inner/e", "none.png")

    def test_storages_are_kept_apart(self):
        Document.objects.create(file=upload("a"), preview=upload("b"))
        Scan.objects.create(file=upload("a")).delete()
        note = Note.objects.create(file=upload("c"), kept=upload("d"))
        note.delete()
        self.assert_left("a", "b", "d")
        self.assertEqual((stored("scans"), note.file.storage.exists("c")), ([], False))

    def test_bulk_methods(self):
        names = [default_storage.save(name, upload("x")) for name in "abcdefg"]
        rows = [Document.objects.create(title=name, file=name) for name in names[:4]]
        Document.objects.filter(title="a").update(file=F("preview"))
        rows[1].file = "e"
        Document.objects.bulk_update(rows[1:3], ["file"])
        Contract.objects.create(file="g")
        Contract.objects.update(file="")
        unique = {"unique_fields": ["title"]} if connection.features.supports_update_conflicts_with_target else {}
        upsert = [Document(title="d", file="f"), Document(title="new", file="a")]
        Document.objects.bulk_create(upsert, update_conflicts=True, update_fields=["file"], **unique)
        self.assertEqual(self.work(), {"deleted": 3})
        self.assertEqual(stored(), ["a", "c", "e", "f"])

    def test_a_savepoint_takes_its_deletions_back(self):
        kept, gone = (Document.objects.create(file=upload(name)) for name in "ab")
        with transaction.atomic():
            with self.assertRaises(KeyError), transaction.atomic():
                kept.delete()
                raise KeyError
            gone.delete()
        self.assertEqual(self.work(), {"deleted": 1})
        self.assertEqual(stored(), ["a"])

    def test_names_are_compared_exactly(self):
        korean = [unicodedata.normalize(form, "계약서 100%25.pdf") for form in ("NFC", "NFD")]
        for name in "a.pdf", "A.pdf", "a.pdf ", "line\nbreak", *korean:
            Document.objects.create(title=name.encode().hex()[-40:], file=default_storage.save(name, upload("x")))
        for document in Document.objects.all():
            if document.file.name not in ("A.pdf", korean[0]):
                document.delete()
        self.assert_left("A.pdf", korean[0])

    def test_an_upload_avoids_a_name_in_the_outbox(self):
        name = "x" * 26 + ".pdf"
        Scan.objects.create(file=upload(name)).delete()
        waiting = Scan.objects.create(file=upload(name))
        Document.objects.create(file=upload("a.pdf")).delete()
        self.work(delete=lambda _: default_storage.delete("a.pdf") or 1 / 0)
        again = Document.objects.create(file=upload("a.pdf"))
        self.assertRegex(again.file.name, r"^a_\w{7}\.pdf$")
        self.assert_left(again.file.name)
        self.assertEqual(stored("scans"), [waiting.file.name])
        self.assertRegex(waiting.file.name, r"^x{18}_\w{7}\.pdf$")
        self.assertEqual(Document.objects.create(file=upload("a.pdf")).file.name, "a.pdf")

    def test_a_name_whose_deletion_has_begun_is_refused(self):
        Document.objects.create(file=upload("a")).delete()
        self.work(delete=lambda _: 1 / 0)
        with self.assertRaises(leasehold.TooLate), transaction.atomic():
            Document.objects.create(file="a")
        self.assertEqual(Document.objects.count(), 0)

    def test_a_mass_deletion_is_undone_by_its_rows(self):
        for name in "abc":
            Document.objects.create(file=upload(name))
        dump = serializers.serialize("json", Document.objects.all())
        Document.objects.filter(file="a").delete()
        self.work(delete=lambda _: default_storage.delete("a") or 1 / 0)
        Document.objects.all().delete()
        with self.assertLogs("leasehold", "ERROR") as logs:
            for row in serializers.deserialize("json", dump):
                row.save()
        self.assertIn("files/default:a, whose deletion has begun", logs.output[0])
        self.assert_left("b", "c")

    def test_each_database_has_its_outbox_and_all_are_checked(self):
        Document.objects.using("other").create(file=upload("a"), preview=upload("b")).delete()
        Document.objects.create(file="b")
        self.assertEqual((self.work(), self.work("other")), ({}, {"deleted": 1, "kept": 1}))
        self.assertEqual(stored(), ["b"])

    def test_bad_keys_fail_alone(self):
        Document.objects.create(file="../outside", preview=upload("a")).delete()
        with transaction.atomic():
            leasehold.Outbox("files").enqueue(connection, "archive.renamed.file:a")
        self.assertEqual(self.work(), {"deleted": 1, "failed": 2})
        self.assertEqual(self.kit.state("files", "default:../outside"), "dead")

    @override_settings(LEASEHOLD_FILES_KEEP=["shared/*"])
    def test_a_placeholder_outlives_its_last_row(self):
        Document.objects.create(file=upload("a"))
        Document.objects.update(file=default_storage.save("shared/가림.png", upload("x")))
        Document.objects.all().delete()
        with transaction.atomic():  # as an earlier release has queued it
            leasehold.Outbox("files").enqueue(connection, "default:shared/가림.png")
        self.assertEqual(self.work(), {"deleted": 1, "kept": 1})
        self.assertEqual(stored(), ["shared/가림.png"])

    def test_old_orphans_are_queued_by_name(self):
        names = [default_storage.save(name, upload("x")) for name in ("옛날%20사진.png", "옛날 사진.png", "used")]
        Document.objects.create(file="used")
        enqueue(Document, "file", iter([names[0], "used"]))
        self.assert_left("옛날 사진.png", "used")
        self.assertRaisesRegex(ValueError, "Note.kept is not registered", enqueue, Note, "kept", names)
        self.assertRaisesRegex(TypeError, "not one string", enqueue, Document, "file", "used")

    def test_a_key_with_a_bare_percent_sign_deletes_no_other_file(self):
        names = [default_storage.save(name, upload("x")) for name in ("a b", "a%20b")]
        with transaction.atomic():
            leasehold.Outbox("files").enqueue(connection, "default:a%20b")
        self.assert_left(*names)
        self.assertEqual(self.kit.state("files", "default:a%20b"), "dead")

    def test_system_checks(self):
        found = [(one.id, str(one.obj)) for one in checks.run_checks(databases=[]) if one.id.startswith("leasehold.W")]
        self.assertEqual(found, [("leasehold.W001", "archive.Link.file"), ("leasehold.W002", "None")][: 2 - IS_SERVER])

    @on_a_server
    def test_the_guard_is_installed(self):
        self.assertEqual(query("SELECT count(*) FROM contract"), [0])
        triggers = "SELECT count(*) FROM information_schema.triggers WHERE event_object_table = 'contract'"
        self.assertGreater(query(triggers + " AND trigger_schema = DATABASE()" * (connection.vendor == "mysql"))[0], 0)


class WithCommits(Stage, TransactionTestCase):
    def test_a_rollback_deletes_nothing(self):
        document = Document.objects.create(file=upload("a"))
        with self.assertRaises(KeyError), transaction.atomic():
            document.delete()
            raise KeyError
        self.assertEqual(self.work(), {})
        Document.objects.get().delete()
        self.assert_left()

    @on_a_server
    def test_a_cascade_over_50000_files_takes_ten_calls_in_its_transaction(self):
        folder = Folder.objects.create()
        Scan.objects.bulk_create((Scan(folder=folder, file="") for _ in range(50000)), 5000)
        query("UPDATE archive_scan SET file = CONCAT('계약서-', id)")
        with self.assertRaises(KeyError), transaction.atomic(), CaptureQueriesContext(connection) as statements:
            folder.delete()
            self.assertEqual(query(f"SELECT count(*) FROM {TABLE}"), [50000])
            raise KeyError
        self.assertEqual(sum("enqueue_all" in one["sql"] for one in statements), 10)
        self.assertLess(len(statements), 20)
        self.assertEqual(query(f"SELECT count(*) FROM {TABLE}"), [0])

    @on_a_server
    def test_a_mass_renaming_stores_each_successor_and_the_delay_in_a_few_statements(self):
        Document.objects.bulk_create(Document(file=f"계약서 {number}") for number in range(1200))
        with CaptureQueriesContext(connection) as statements:
            Document.objects.update(file=Concat(Value("new/"), "file", output_field=FileField()))
        self.assertLess(len(statements), 15)
        waiting = f"FROM {TABLE} WHERE due_at > CURRENT_TIMESTAMP + INTERVAL '6' DAY"
        self.assertEqual(query(f"SELECT count(*) {waiting}"), [1200])
        successors = leasehold._db.successors.read(connection, "files", ["default:계약서 7", "default:other"])
        self.assertEqual(successors, {"default:계약서 7": ["default:new/계약서 7"]})

    @on_a_server
    def test_rows_that_exchange_files_do_not_deadlock(self):
        names = "abcd"
        rows, start = [Document.objects.create(file=name) for name in names], threading.Barrier(len(names))

        def exchange(number):
            start.wait()
            try:
                for turn in range(1, 100):
                    rows[number].file = names[(number + turn) % len(names)]
                    rows[number].save()
            finally:
                connection.close()

        with ThreadPoolExecutor(4) as threads:
            list(threads.map(exchange, range(len(names))))

    @unittest.skipUnless(connection.vendor == "mysql", "only its columns have character sets")
    def test_a_column_that_cannot_hold_a_name_does_not_use_it(self):
        query("ALTER TABLE archive_link MODIFY file varchar(100) CHARSET latin1 NOT NULL")
        for name in "계약서", "a":
            Document.objects.create(file=upload(name)).delete()
        Link.objects.create(file="a")
        self.assert_left("a")

    @unittest.skipIf(IS_SERVER, "it has an outbox")
    def test_sqlite_without_the_kit_keeps_its_files(self):
        self.kit._backend.outboxes = None
        Document.objects.create(file=upload("a")).delete()
        self.assertEqual(stored(), ["a"])
        with self.assertRaisesRegex(CommandError, "can have no outbox"):
            call_command("delete_files", stdout=io.StringIO())
