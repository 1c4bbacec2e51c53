"""The Django application of test_file_histories.py, with the settings of cleanup-django.md."""

import json
import os
import sys

import django
from django.conf import settings
from django.core.exceptions import SuspiciousOperation
from django.core.files.base import ContentFile
from django.core.files.storage import InMemoryStorage, default_storage
from django.core.signals import request_finished
from django.db import close_old_connections, connection, models, transaction

import leasehold.django

exec(os.environ["PAGE_SETTINGS"], page := {"os": os})
if os.environ["STORE"]:
    storage = {"BACKEND": "django.core.files.storage.FileSystemStorage"}
    storage["OPTIONS"] = {"location": os.environ["STORE"], "allow_overwrite": True}
else:
    login = {"endpoint_url": os.environ["ADDRESS"], "access_key": "x", "secret_key": "x", "region_name": "us-east-1"}
    storage = {"BACKEND": "storages.backends.s3.S3Storage", "OPTIONS": login | {"bucket_name": "files"}}
settings.configure(
    DATABASES={"default": json.loads(os.environ["DATABASE"])},
    INSTALLED_APPS=["leasehold.django", "__main__"],
    STORAGES={"default": storage},
    **{name: value for name, value in page.items() if name.isupper()},
)
django.setup()


@leasehold.django.register
class Document(models.Model):
    file = models.FileField(max_length=1200)

    class Meta:
        db_table = "document"


def read(name):
    try:
        with default_storage.open(name) as file:
            return file.read().decode()
    except OSError, SuspiciousOperation:
        return None


@transaction.atomic
def drop(row, rolls_back=False):
    Document.objects.get(id=row).delete()
    transaction.set_rollback(rolls_back)


def insert(row, name):
    connection.cursor().execute("INSERT INTO document VALUES (%s, %s)", [int(row), name])


def rewrite(name, text):
    default_storage.delete(name)
    default_storage.save(name, ContentFile(text.encode()))


def make_private(row):
    document = Document.objects.get(id=row)
    with document.file.open() as file:
        InMemoryStorage().save("copy", ContentFile(file.read()))
    default_storage.delete(document.file.name)
    document.file = ""
    document.save()
    return True


def report(queue):
    return [line[:2] for line in leasehold.django.deleter().report("files", queue="" if queue else None, delay=0)]


client, workers = leasehold.Client(), []
CALLS = {
    "put": lambda name, text: default_storage.save(name, ContentFile(text.encode())),
    "read": read,
    "list": lambda: [found.key for found in default_storage.bucket.objects.all()],
    "set": lambda row, name: Document(id=row, file=name).save(),
    "insert": insert,
    "drop": drop,
    "roll back": lambda row: drop(row, rolls_back=True),
    "library": default_storage.delete,
    "rewrite": rewrite,
    "make private": make_private,
    "report": report,
    "restore": lambda: leasehold.django.deleter().restore("files"),
    "work": lambda: workers.append(client.worker("files", leasehold.django.deleter())),
    "no quarantine": lambda: setattr(settings, "LEASEHOLD_FILES_QUARANTINE", None),
    "rest": lambda: workers.pop().close(),
}
if not os.environ["STORE"]:
    default_storage.bucket.create()
request_finished.disconnect(close_old_connections)
for verb, *words in map(json.loads, sys.stdin):
    print("answer", json.dumps(CALLS[verb](*words)), flush=True)
    request_finished.send(None)
