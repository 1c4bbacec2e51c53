"""The settlement of job_costs.py in Django. Each argument is `plain` or `job`, and gets a line with its seconds."""

import json
import os
import resource
import sys
import time

import django.conf
from django.db import connection, models, transaction

import leasehold

django.conf.settings.configure(DATABASES={"default": json.loads(os.environ["DATABASE"])})
django.setup()


class Contract(models.Model):
    rate = models.IntegerField()

    class Meta:
        app_label, db_table = "shop", "contract"


class Share(models.Model):
    contract_id, payee, percent = models.IntegerField(), models.TextField(), models.IntegerField()

    class Meta:
        app_label, db_table = "shop", "share"


class Payout(models.Model):
    period, payee = models.TextField(), models.TextField()
    contract_id, amount = models.IntegerField(), models.IntegerField()

    class Meta:
        app_label, db_table = "shop", "payout"


def pay(period, after):
    rates = {one.id: one.rate for one in Contract.objects.filter(id__gt=after).order_by("id")[:100]}
    Payout.objects.bulk_create(
        Payout(period=period, payee=one.payee, contract_id=one.contract_id, amount=rates[one.contract_id] * one.percent)
        for one in Share.objects.filter(contract_id__in=rates)
    )
    return max(rates, default=leasehold.DONE)


def plain(period):
    after = 0
    while after is not leasehold.DONE:
        with transaction.atomic():
            after = pay(period, after)


def job(period):
    with leasehold.Client() as client:
        client.settle("royalties", period, lambda chunk: pay(chunk.period, chunk.position), reads="contract/*")


for number, mode in enumerate(sys.argv[1:]):
    connection.cursor().execute("TRUNCATE payout")
    began = time.monotonic()
    {"plain": plain, "job": job}[mode](f"{os.getpid()}-{number}")
    seconds, peak_mb = time.monotonic() - began, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    print("settled", seconds, Payout.objects.count(), peak_mb, flush=True)
