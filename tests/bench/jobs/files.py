"""The Django application of file_costs.py. Its arguments name a measure, whose figures it prints as JSON."""

import json
import os
import resource
import statistics
import sys
import time

import django.conf
from django.db import connection, models
from django.test.utils import CaptureQueriesContext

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


def report():
    began = time.perf_counter()
    totals = {one.subject: int(one.detail) for one in deleter().report("files") if one.type == "total"}
    return time.perf_counter() - began, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024, totals


register(Registered)
print(json.dumps(globals()[sys.argv[1]](*map(int, sys.argv[2:]))))
