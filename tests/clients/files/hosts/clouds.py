"""A model in a cloud's storage, for test_cloud_storages.py. The emulator is at ADDRESS."""

import contextlib
import importlib
import io
import os
import unittest
import urllib.error
import urllib.request
from unittest import mock

import django
from django.conf import settings
from django.core.files.base import ContentFile
from django.core.files.storage import default_storage, storages
from django.core.management import CommandError, call_command
from django.db import connection, models

import leasehold.testing

CLOUD, ADDRESS = os.environ["CLOUD"], os.environ["ADDRESS"]
ROOT = f"{os.environ['LOCATION']}/".lstrip("/")
AZURE = f"DefaultEndpointsProtocol=http;AccountName=shop;AccountKey=c2VjcmV0;BlobEndpoint={ADDRESS}/shop"
BACKEND, OPTIONS = {
    "s3": ("s3.S3Storage", {"endpoint_url": ADDRESS, "access_key": "x", "secret_key": "x", "region_name": "us-east-1"}),
    "google": ("gcloud.GoogleCloudStorage", {"project_id": "shop"}),
    "azure": ("azure_storage.AzureStorage", {"connection_string": AZURE}),
}[CLOUD]
if CLOUD == "google":
    OPTIONS["credentials"] = importlib.import_module("google.auth.credentials").AnonymousCredentials()
OPTIONS |= {"azure_container" if CLOUD == "azure" else "bucket_name": "files", "location": os.environ["LOCATION"]}
ACLS = {"default": "public-read", "private": "private"}
settings.configure(
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "file:clouds?mode=memory&cache=shared"}},
    INSTALLED_APPS=["leasehold.django", "__main__"],
    LEASEHOLD_FILES_QUARANTINE=86400,
    DEFAULT_AUTO_FIELD="django.db.models.BigAutoField",
    STORAGES={
        name: {
            "BACKEND": f"storages.backends.{BACKEND}",
            "OPTIONS": OPTIONS | ({"default_acl": acl} if CLOUD == "s3" else {}),
        }
        for name, acl in ACLS.items()
    },
)
django.setup()
NAME = "documents/계약서 1+1.pdf"
on_s3 = unittest.skipUnless(CLOUD == "s3", "only this emulator refuses a stranger")


@leasehold.django.register
class Member(models.Model):
    avatar = models.FileField(blank=True)
    passport = models.FileField(blank=True, storage=storages["private"])


def store():
    return leasehold.django.deleter()._engine.options.store


def stored():
    return sorted(key.partition(":")[2] for key, _, _ in store().objects(""))


def command(*words):
    call_command(*words, stdout=(out := io.StringIO()))
    return [line.split("\t")[:2] for line in out.getvalue().splitlines() if not line.startswith(("total", "folder"))]


def is_public(name):
    try:
        return urllib.request.urlopen(f"{ADDRESS}/files/{ROOT}{urllib.parse.quote(name)}").status == 200
    except urllib.error.HTTPError:
        return False


def erase(name):
    return leasehold.django.deleter().erase("files", f"default:{name}", actor="ann", reason="a test")


@contextlib.contextmanager
def answering(decide):
    """Adds what the emulator of S3 lacks: `decide` gets each request, and can return the status of a refusal."""

    def answer(request, **_):
        status, body = decide(request), mock.Mock(stream=lambda: [b""])
        return status and importlib.import_module("botocore.awsrequest").AWSResponse(request.url, status, {}, body)

    events = default_storage.bucket.meta.client.meta.events
    events.register("before-send.s3", answer)
    try:
        yield
    finally:
        events.unregister("before-send.s3", answer)


class Files(unittest.TestCase):
    def setUp(self):
        self.kit = self.enterContext(leasehold.testing.Kit())
        connection.cursor().execute(f"DELETE FROM {Member._meta.db_table}")
        for name in stored():
            store().delete(f"default:{name}")

    def work(self):
        self.kit.work("files", handler := leasehold.django.deleter(), batches=True)
        return handler.counts

    def drop(self, name, field="avatar"):
        storage = Member._meta.get_field(field).storage
        Member.objects.create(**{field: storage.save(name, ContentFile(b"text"))}).delete()

    def test_a_file_is_hidden_restored_and_purged(self):
        self.drop(NAME), self.drop("other.png"), default_storage.save(".quarantine/old.png", ContentFile(b"old"))
        self.assertEqual(self.work(), {"quarantined": 2})
        self.kit._outboxes.fates["files", "default:old.png"] = "quarantined", None  # as release 0.6.0 has left it
        self.assertRegex("\n".join(stored()), r"(?m)^\.quarantine/~/documents/계약서 1\+1.pdf/[0-9a-f]{32}$")
        self.assertIn(["quarantined", f"default:{NAME}"], command("report_files"))
        with mock.patch.object(settings, "LEASEHOLD_FILES_KEEP", ["documents/*", "old.png"], create=True):
            self.assertEqual([line[0] for line in command("restore_files")], ["restored"] * 2)
        self.assertEqual((self.work()["deleted"], stored()), (1, [NAME, "old.png"]))
        self.assertEqual([default_storage.open(name).read() for name in stored()], [b"text", b"old"])
        if CLOUD == "azure":
            blob = default_storage.client.get_blob_client(ROOT + NAME)
            self.assertEqual(blob.get_blob_properties().content_settings.content_type, "application/pdf")

    def test_the_store_records_its_owner(self):
        owners = leasehold.django.deleter()._engine._owners
        production, staging = (leasehold._files.owners.Applicant(place * 16, "kafka/", bool) for place in "ab")
        owners.require("default:", production, may_mark=True)
        with self.assertRaisesRegex(leasehold.LeaseError, "belongs to another"):
            owners.require("default:", staging, may_mark=True)
        owners.claim("default:", staging.place, share=False)
        owners.require("default:", staging, may_mark=True)
        marks = owners._read_marks("default:")
        owners._quarantine.delete(marks)
        self.assertEqual((len(marks), stored()), (1, []))

    def test_the_probe_passes_and_a_file_is_erased(self):
        Member.objects.create(avatar=default_storage.save(NAME, ContentFile(b"text")))
        engine = leasehold.django.deleter()._engine
        with self.assertNoLogs("leasehold"):
            engine._store_check.require("default:", [f"default:{NAME}"], leasehold._files.store_check.NoEvidence())
            engine._store_check._probe("default:", "default:top.png")  # where Azure drops the dot of its name
        self.assertEqual((stored(), engine.quarantine._can_hide), ([NAME], {"default:": True}))
        command("erase_files", f"default:{NAME}", "--actor", "ann", "--reason", "a test")
        self.assertEqual(stored(), [])
        self.assertEqual("soft-deleted" in erase(NAME).detail, CLOUD == "google")
        self.assertNotIn("does not list", erase(NAME).detail)

    def test_a_file_stays_for_each_name_that_opens_it(self):
        for number, form in enumerate(["./{}/a.txt", "{}//a.txt", "{}\\a.txt", "x/../{}/a.txt"]):
            Member.objects.create(avatar=form.format(number))
            self.drop(f"{number}/a.txt")
        self.assertEqual((self.work(), command("report_files")), ({"kept": 4}, []))
        self.assertEqual({member.avatar.read() for member in Member.objects.all()}, {b"text"})
        Member.objects.all().delete()
        self.assertEqual((self.work(), self.work(), stored()), ({"quarantined": 4}, {"deleted": 4}, []))

    def test_the_applications_own_quarantine_folder_is_left_alone(self):
        own = [default_storage.save(f"quarantine/{name}", ContentFile(b"own")) for name in ("a", "b", "c", "d")]
        Member.objects.create(avatar=own[0], passport="d")
        self.drop("a"), self.drop("b"), Member.objects.create(avatar="c", passport="d").delete()
        self.work(), self.work(), erase("b")
        self.assertEqual(stored(), own)

    def test_what_an_earlier_release_has_quarantined_is_purged(self):
        self.drop("a"), self.work()
        store().delete(f"default:{stored()[0]}")
        default_storage.save(".quarantine/a", ContentFile(b"text"))
        self.assertEqual((self.work(), stored()), ({"deleted": 1}, []))

    @on_s3
    def test_versions_are_erased_or_named(self):
        def versions():
            found = default_storage.bucket.object_versions.all()
            return [version.key for version in found if version.size and "leak" in version.key]

        default_storage.bucket.Versioning().enable()
        self.addCleanup(default_storage.bucket.Versioning().suspend)
        default_storage.save("leak.2", ContentFile(b"other"))
        self.drop("leak"), self.work(), self.work()
        with answering(lambda request: 403 if "versionId" in request.url else None), self.assertLogs("leasehold"):
            self.assertRegex(str(erase("leak")), r"^failed.*~/leak/.*default:leak \(version .*\[copies_remain]")
        self.assertEqual((erase("leak").type, versions()), ("erased", [f"{ROOT}leak.2"]))

    @on_s3
    def test_an_erasure_says_that_it_may_not_list_versions(self):
        self.drop("a")
        with answering(lambda request: 403 if "?versions" in request.url else None):
            self.assertRegex(str(erase("a")), "^erased.*any old versions remain")

    @on_s3
    def test_a_file_with_the_customers_key_is_moved_and_erased(self):
        def require_key(request):
            needs_key, ending = "secret" in request.url, "server-side-encryption-customer-key"
            headers = {"HEAD": [f"x-amz-{ending}"], "PUT": [f"x-amz-{ending}", f"x-amz-copy-source-{ending}"]}
            return (
                400 if any((name in request.headers) != needs_key for name in headers.get(request.method, ())) else None
            )

        key = {"SSECustomerAlgorithm": "AES256", "SSECustomerKey": "k" * 32}
        for storage in default_storage, storages["private"]:
            self.drop("older")
            with mock.patch.dict(storage.object_parameters, key):
                Member.objects.create(passport=storage.save("secret", ContentFile(b"text"))).delete()
                with answering(require_key):
                    self.assertEqual(self.work(), {"quarantined": 2})
                    command("restore_files", "default:secret")
                    self.assertEqual((erase("secret").type, erase("older").type, stored()), ("erased", "erased", []))

    @on_s3
    def test_a_file_comes_back_with_its_access(self):
        self.drop("face.png"), self.drop("passport.pdf", "passport")
        self.assertEqual((self.work(), [is_public(name) for name in stored()]), ({"quarantined": 2}, [False, False]))
        storages["private"].save(".quarantine/old.pdf", ContentFile(b"old"))
        command("restore_files", "default:face.png", "default:passport.pdf", "default:old.pdf")
        self.assertEqual([name for name in stored() if is_public(name)], ["face.png"])
        face = default_storage.bucket.Object(f"{ROOT}face.png")
        self.assertEqual((face.content_type, face.metadata), ("image/png", {}))

    @on_s3
    def test_a_copy_that_is_not_confirmed_leaves_the_file(self):
        self.drop("a.png")
        with mock.patch.object(default_storage.bucket.meta.client, "copy_object", return_value={}):
            with self.assertRaisesRegex(OSError, "has not confirmed the copy"):
                store().move("default:a.png", "default:b.png")
        self.assertEqual(stored(), ["a.png"])

    @on_s3
    def test_a_public_file_comes_back_private_once_such_acls_are_blocked(self):
        self.drop("face.png"), self.work()
        with answering(lambda request: 403 if "x-amz-acl" in request.headers else None), self.assertLogs("leasehold"):
            command("restore_files", "default:face.png")
        self.assertEqual((stored(), is_public("face.png")), (["face.png"], False))

    @on_s3
    def test_a_download_keeps_its_korean_name(self):
        self.drop("a.pdf")
        default_storage.bucket.put_object(Key=f"{ROOT}a.pdf", ContentDisposition='attachment; filename="계약서.pdf"')
        before = default_storage.bucket.Object(f"{ROOT}a.pdf").content_disposition
        self.work(), command("restore_files", "default:a.pdf")
        self.assertEqual(default_storage.bucket.Object(f"{ROOT}a.pdf").content_disposition, before)

    @on_s3
    def test_an_archived_file_is_named_and_stops_no_other(self):
        self.drop("a.png"), self.drop("b.png")
        default_storage.bucket.put_object(Key=f"{ROOT}a.png", Body=b"text", StorageClass="DEEP_ARCHIVE")
        with self.assertLogs("leasehold") as logged:
            self.assertEqual(self.work(), {"quarantined": 1, "failed": 1})
        self.assertIn("[file_archived]", "".join(logged.output))

    @unittest.skipUnless(CLOUD == "azure", "it has its own tiers")
    def test_an_archived_blob_stops_no_other_restore(self):
        self.drop("a.png"), self.drop("b.png"), self.work()
        default_storage.client.get_blob_client(f"{ROOT}{stored()[0]}").set_standard_blob_tier("Archive")
        with self.assertRaises(CommandError):
            call_command("restore_files", "default:a.png", "default:b.png", stdout=(out := io.StringIO()))
        self.assertRegex(out.getvalue(), r"failed.*\[file_archived].*\nrestored")

    @unittest.skipUnless(CLOUD == "google", "its emulator keeps no ACL, so this reads the requests")
    def test_a_copy_gets_its_acl_in_the_same_call(self):
        acl = [{"entity": "allUsers", "role": "READER"}, {"entity": "user-shop", "role": "OWNER"}]
        self.drop("face.png")
        link = default_storage.client._connection
        with mock.patch.object(link, "api_request", wraps=link.api_request) as requests:
            with mock.patch("leasehold.django._remote_stores.GoogleStore._acl_of", return_value=acl):
                self.work()
            (copy,) = default_storage.bucket.list_blobs()
            (sent,) = (call.kwargs["data"] for call in requests.call_args_list if "/rewriteTo/" in call.kwargs["path"])
            copy.metadata = sent["metadata"]  # which the emulator ignores in a copy
            copy.patch()
            command("restore_files", "default:face.png")
        copies = [call.kwargs["data"] for call in requests.call_args_list if "/rewriteTo/" in call.kwargs["path"]]
        self.assertEqual(
            [(one["acl"], one["contentType"]) for one in copies], [(acl[1:], "image/png"), (acl, "image/png")]
        )


if CLOUD == "azure":
    default_storage.client.create_container()
elif CLOUD == "google":
    default_storage.client.create_bucket("files")
else:
    default_storage.bucket.create()
with connection.schema_editor() as editor:
    editor.create_model(Member)
unittest.main()
