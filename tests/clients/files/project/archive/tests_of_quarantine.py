"""The quarantine and the commands, with the kit's outbox and each sort of storage."""

import io
import os
import re
import shutil
import tempfile
import unittest
from pathlib import Path
from unittest import mock

from django.conf import settings
from django.core import checks
from django.core.files.storage import default_storage
from django.core.management import CommandError, call_command
from django.db import connection
from django.test import TransactionTestCase, modify_settings, override_settings

import leasehold.testing
from archive.models import Comment, Document, Link, Note, Passport, Scan
from archive.tests import IS_SERVER, query, stored, upload
from leasehold.django import _files, deleter, file_deleted, register


def command(*words):
    call_command(*words, stdout=(out := io.StringIO()), stderr=io.StringIO())
    return [
        tuple(line.split("\t")[:2]) for line in out.getvalue().splitlines() if not line.startswith(("total", "folder"))
    ]


@override_settings(LEASEHOLD_FILES_QUARANTINE=86400)
class Quarantine(TransactionTestCase):
    databases = ("default", "other")

    def setUp(self):
        shutil.rmtree(os.environ["STORES"], ignore_errors=True)
        for folder in "media", "scans", "notes":
            os.makedirs(os.path.join(os.environ["STORES"], folder))
        notes = Note._meta.get_field("file").storage
        for name in notes.listdir("")[1]:
            notes.delete(name)
        self.kit = self.enterContext(leasehold.testing.Kit())

    def work(self):
        self.kit.work("files", handler := deleter(), batches=True)
        return handler.counts

    def test_a_reverted_row_gets_its_file_back(self):
        deleted = []
        file_deleted.connect(receiver := lambda storage, name, **_: deleted.append((name, storage.exists(name))))
        self.addCleanup(file_deleted.disconnect, receiver)
        for model in Document, Scan, Note:
            storage = model._meta.get_field("file").storage
            row = model.objects.create(file=(first := storage.save(f"{model.__name__} 100%.txt", upload("첫째"))))
            row.file.save("second", upload("second"))
            self.assertEqual((self.work(), storage.exists(first)), ({"quarantined": 1}, False))
            model.objects.update(file=first)
            self.assertEqual((self.work(), deleted), ({"quarantined": 1, "restored": 1}, []))
            self.assertEqual((self.work(), deleted.pop()), ({"deleted": 1}, ("second", False)))
            self.assertEqual(list(deleter()._engine.options.store.objects(".quarantine/")), [])
            with storage.open(first) as content:
                self.assertEqual(content.read().decode(), "첫째")
            storage.delete(first)

    def test_the_report_and_the_restore(self):
        Document.objects.create(file=upload("used.pdf"), preview=None)
        Link.objects.create(inner=default_storage.save("inner/linked.pdf", upload("x")).removeprefix("inner/"))
        Scan.objects.create(file="lost.pdf"), Scan.objects.create(file=upload("scan.pdf"))
        Document.objects.create(
            file=default_storage.save("in text.pdf", upload("x")), preview=upload("named.png")
        ).delete()
        Comment.objects.create(document=Document.objects.get(), text='<a href="/media/in%20text.pdf">')
        self.work()
        os.utime(default_storage.path(default_storage.save("old/100%.pdf", upload("x"))), (0, 0))
        found = command("report_files", "--queue", "old/")
        columns = [subject.partition(".")[2] for its_type, subject in found if its_type == "column"]
        self.assertEqual(columns[:1], ["archive_comment.text"] * IS_SERVER)
        self.assertEqual(
            sorted(one for one in found if one[0] != "column"),
            [
                ("missing", "archive.scan.file:lost.pdf"),
                ("orphan", "default:old/100%25.pdf"),
                ("quarantined", "default:in text.pdf"),
                ("quarantined", "default:named.png"),
            ],
        )
        with override_settings(LEASEHOLD_FILES_COLUMNS=[leasehold.Column("archive_comment.text", contains=True)]):
            restored = command("restore_files", "default:named.png")
            self.assertEqual(restored, [("restored", "default:named.png"), ("restored", "default:in text.pdf")])
            self.assertEqual(self.work(), {"quarantined": 1})
        self.assertEqual(
            [re.sub("~/|/[0-9a-f]{32}$", "", name) for name in stored()],
            [".quarantine/old/100%.pdf", "in text.pdf", "inner/linked.pdf", "named.png", "used.pdf"],
        )
        self.assertRaisesRegex(CommandError, "1 of 1 files", command, "restore_files", "default:unknown")

    def test_the_report_suggests_upload_folders_and_leaves_static_files_out(self):
        static = ["static/app.css", "assets/admin.js", "logo.0123456789ab.svg.gz", "staticfiles.json"]
        for name in "papers/2024/a.pdf", "papers/b.pdf", "backup/c.pdf", "staging/papers/d.pdf", *static:
            os.utime(default_storage.path(default_storage.save(name, upload("x"))), (0, 0))
        Document.objects.create(file=upload("used.pdf"), preview=None)
        self.enterContext(mock.patch.object(Document._meta.get_field("file"), "upload_to", "papers/%Y/"))
        Path(sources := self.enterContext(tempfile.TemporaryDirectory()), "logo.svg").touch()
        self.enterContext(modify_settings(INSTALLED_APPS={"append": "django.contrib.staticfiles"}))
        places = {
            "STATIC_ROOT": default_storage.path(""),
            "STATICFILES_DIRS": [sources, default_storage.path("assets")],
        }
        self.enterContext(override_settings(STATIC_URL="/static/", **places))

        def report(answer, *words):
            terminal = mock.Mock(isatty=lambda: True, readline=lambda: answer)
            with mock.patch("sys.stdin", terminal):
                call_command("report_files", "--queue", "", *words, stdout=(out := io.StringIO()), stderr=terminal)
            said = "".join(call.args[0] for call in terminal.write.call_args_list)
            return [line.split("\t") for line in out.getvalue().splitlines()], said

        lines, said = report("no\n")
        folders = {name: "your application uploads" in text for sort, name, _, text in lines if sort == "folder"}
        self.assertEqual(folders, {"backup/": False, "papers/": True, "staging/": False})
        self.assertRegex(said, r"(?s)read all 9 objects.*folder\tbackup/.*Queue 2 files")
        self.assertEqual((lines[-1][-1], self.work()), ("0", {}))
        self.assertNotIn("Queue", report("no\n", "--noinput")[1])
        self.assertEqual((report("yes\n")[0][-1][-1], self.work()), ("0", {"quarantined": 2}))
        kept = [*static, "used.pdf", "backup/c.pdf", "staging/papers/d.pdf"]
        self.assertEqual([name for name in stored() if "quarantine" not in name], sorted(kept))
        call_command("report_files", stdout=io.StringIO(), stderr=(progress := io.StringIO()))
        self.assertEqual(progress.getvalue(), "")

    def test_a_field_that_picks_its_storage_by_row(self):
        rows = [Passport.objects.create(file=upload(name), is_private=name != "open") for name in ("open", "a", "b")]
        vault = rows[1].file.storage
        self.assertEqual((command("report_files"), stored()), ([], ["open"]))
        Passport.objects.exclude(file="b").delete()
        self.assertEqual((self.work(), vault.exists("a"), vault.exists("b")), ({"quarantined": 2}, False, True))
        Passport.objects.create(file="a", is_private=True)
        self.assertEqual((self.work(), vault.exists("a"), stored()), ({"restored": 1, "deleted": 1}, True, []))
        with mock.patch.dict(_files.picked, clear=True):
            self.assertIn("leasehold.I002", [one.id for one in checks.run_checks(databases=[])])

    def test_the_quarantine_is_the_default(self):
        with override_settings():
            del settings.LEASEHOLD_FILES_QUARANTINE
            Document.objects.create(file=upload("a.png")).delete()
            self.assertEqual(self.work(), {"quarantined": 1})

    def test_erase(self):
        Document.objects.create(file=upload("leak.png"), preview=upload("held.png"))
        Document.objects.update(preview=None), self.work()
        who = "--actor", "ann", "--reason", "it has leaked"
        self.assertRaisesRegex(CommandError, "must begin with 'default:'", command, "erase_files", "leak.png", *who)
        self.assertRaisesRegex(CommandError, "1 of 1 erasures", command, "erase_files", "default:Leak.png", *who)
        found = command("erase_files", "default:leak.png", "default:held.png", *who)
        self.assertEqual((found, stored()), ([("erased", "default:leak.png"), ("erased", "default:held.png")], []))

    @unittest.skipUnless(connection.vendor == "postgresql", "MySQL hides a database that the login may not use")
    @override_settings(LEASEHOLD_FILES_QUARANTINE=None)
    def test_an_unreadable_schema_stops_the_deletions(self):
        role = f"worker_{os.getpid()}"
        query(f"CREATE ROLE {role}; GRANT ALL ON ALL TABLES IN SCHEMA public TO {role}")
        query(f"GRANT CREATE ON SCHEMA public TO {role}")  # for the kit's table
        query("CREATE SCHEMA secret; CREATE TABLE secret.archive_document (file text)")
        self.addCleanup(query, f"RESET ROLE; DROP SCHEMA secret CASCADE; DROP OWNED BY {role}; DROP ROLE {role}")
        self.enterContext(mock.patch.dict(connection.settings_dict["OPTIONS"], options=f"-c role={role}"))
        Document.objects.create(file=upload("used")), Document.objects.create(file=upload("unused")).delete()
        query(f"SET ROLE {role}")
        self.assertRaisesRegex(CommandError, "no file is deleted, because secret", command, "report_files")
        with override_settings(LEASEHOLD_FILES_IGNORE=["secret.*"]):
            self.assertEqual((self.work(), stored()), ({"deleted": 1}, ["used"]))
            self.assertEqual(command("report_files"), [("missing", "default:none.png")])

    @override_settings(LEASEHOLD_FILES_ROUTE=["documents/*"], LEASEHOLD_FILES_QUARANTINE=None)
    def test_a_library_s_deletion_is_queued(self):
        register(Document)
        names = [default_storage.save(name, upload("x")) for name in ("documents/shared", "documents/own", "cache")]
        Document.objects.create(file=names[0])
        for name in names:
            default_storage.delete(name)
        self.assertEqual(stored(), sorted(names[:2]))
        self.assertEqual((self.work(), stored()), ({"kept": 1, "deleted": 1}, names[:1]))
        scans = Scan._meta.get_field("file").storage
        self.assertEqual({scans.save("documents/a", upload(text)) for text in ("old", "new")}, {"documents/a"})
        self.assertEqual(self.work(), {})
