"""A host of test_random_jobs.py in Django: on a timer, it calls the job of each month in the table `calendar`."""

import json
import os
import random
import sys
import time

import django.conf
from django.db import connection, models

import leasehold

django.conf.settings.configure(DATABASES={"default": json.loads(os.environ["DATABASE"])})
django.setup()


class Contract(models.Model):
    rate = models.IntegerField()

    class Meta:
        app_label, db_table = "shop", "contract"


class Settled(models.Model):
    contract_id, job = models.IntegerField(primary_key=True), models.TextField()
    rate, fence = models.IntegerField(), models.BigIntegerField()

    class Meta:
        app_label, db_table = "shop", "settled"


def settle(month, size):
    def pay(chunk):
        page = list(Contract.objects.filter(id__gt=chunk.position).order_by("id")[:size])
        Settled.objects.bulk_create(Settled(one.id, chunk.period, one.rate, chunk.fence) for one in page)
        time.sleep(size / 50)
        return page[-1].id if page else leasehold.DONE

    def discard(chunk):
        Settled.objects.filter(job=chunk.period).delete()
        connection.cursor().execute("INSERT INTO audit VALUES (%s)", [chunk.period])

    client.settle("royalties", month, pay, reads="contract/*", discard=discard, ttl=4, wait=5)


client = leasehold.Client()
random.seed(sys.argv[1])
while True:
    try:
        with connection.cursor() as cursor:
            cursor.execute("SELECT job FROM calendar")
            months = cursor.fetchall()
        for (month,) in months:
            settle(month, random.randint(3, 12))
    except Exception as error:
        print(repr(error), flush=True)
        connection.close()
    time.sleep(0.5)
