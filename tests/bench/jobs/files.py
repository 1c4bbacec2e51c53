"""The Django application of file_costs.py. Its arguments name a measure, whose figures it prints as JSON."""

import json
import logging
import os
import resource
import shutil
import statistics
import sys
import tempfile
import threading
import time
from pathlib import Path

import django.conf
from django.db import connection, models, transaction
from django.test.utils import CaptureQueriesContext

import leasehold
from leasehold.django import deleter, register

django.conf.settings.configure(
    DATABASES={"default": json.loads(os.environ["DATABASE"])},
    MEDIA_ROOT=os.environ["STORE"],
    DEFAULT_AUTO_FIELD="django.db.models.BigAutoField",
    INSTALLED_APPS=["leasehold.django"],
)
django.setup()


class Paper(models.Model):
    title, file = models.CharField(max_length=40), models.FileField(db_index=True)

    class Meta:
        abstract = True


class Plain(Paper):
    class Meta:
        app_label = "leasehold"


class Registered(Paper):
    class Meta:
        app_label = "leasehold"


def install():
    with connection.schema_editor() as editor:
        editor.create_model(Plain), editor.create_model(Registered)


def save(count):
    """The median milliseconds of each model's save. They take turns."""
    times = {model: [] for model in (Registered, Plain)}
    rows = [model.objects.create(file="a.pdf") for model in times]
    for number in range(count):
        for row in rows[:: -1 if number % 2 else 1]:
            row.title, began = str(number), time.perf_counter()
            row.save()
            times[type(row)].append(1000 * (time.perf_counter() - began))
    return [statistics.median(one) for one in times.values()]


def create(count):
    with CaptureQueriesContext(connection) as statements:
        began = time.perf_counter()
        Registered.objects.bulk_create(Registered(file=f"documents/{number}.pdf") for number in range(count))
    return len(statements), time.perf_counter() - began


def outage(count):
    """The seconds from the first file's move to the last, without an outage and after one. A first round warms up."""
    logging.disable(logging.WARNING)
    kind, is_down, moved = os.environ["LEASE_FILES_KIND"], threading.Event(), []

    class Store(leasehold.FolderStore):
        def move(self, source, target):
            if is_down.is_set():
                raise OSError("the store is down")
            super().move(source, target)
            moved.extend([time.perf_counter()] * source.endswith(".pdf"))

    def seconds(name, outage_s):
        keys = [f"{name}-{number}.pdf" for number in range(count)]
        for key in keys:
            Path(folder, key).touch()
        moved.clear()
        (is_down.set if outage_s else is_down.clear)()
        with transaction.atomic():
            leasehold.Outbox(kind).enqueue_all(connection, keys)
        time.sleep(outage_s), is_down.clear()
        while len(moved) < count:
            time.sleep(0.1)
        return moved[-1] - moved[0]

    with tempfile.TemporaryDirectory() as folder, leasehold.Client() as client:
        columns = leasehold.Columns(f"{Registered._meta.db_table}.file")
        client.worker(kind, leasehold.Deleter(columns, Store(folder), quarantine=86400), concurrency=4)
        return [seconds("warm", 0), seconds("before", 0), seconds("after", 30)][1:]


def replace(count):
    """The median milliseconds of a save with a new file."""
    row, times = Registered.objects.create(), []
    for number in range(count):
        row.file, began = f"documents/{row.id}-{number}.pdf", time.perf_counter()
        row.save()
        times.append(1000 * (time.perf_counter() - began))
    row.delete()
    return [statistics.median(times)]


def quarantine(count):
    """The seconds in which the model's own worker moves the files, with its first survey."""
    kind, folder = os.environ["LEASE_FILES_KIND"], Path(tempfile.mkdtemp(dir=os.environ["STORE"]))
    django.conf.settings.LEASEHOLD_FILES_QUARANTINE = 86400
    for number in range(count):
        (folder / f"{number}.pdf").touch()
    with leasehold.Client() as client:
        client.worker(kind, handler := deleter(), concurrency=4)
        with transaction.atomic():
            leasehold.Outbox(kind).enqueue_all(
                connection, (f"default:{folder.name}/{number}.pdf" for number in range(count))
            )
        began = time.perf_counter()
        while handler.counts["quarantined"] < count:
            time.sleep(0.02)
        seconds = time.perf_counter() - began
    shutil.rmtree(folder.parent / ".quarantine")
    return [seconds]


def report():
    began = time.perf_counter()
    totals = {one.subject: int(one.detail) for one in deleter().report("files") if one.type == "total"}
    return time.perf_counter() - began, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024, totals


register(Registered)
print(json.dumps(globals()[sys.argv[1]](*map(int, sys.argv[2:]))))
