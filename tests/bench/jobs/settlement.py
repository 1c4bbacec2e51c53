"""The settlement of job_costs.py in Django. Its argument is `plain` or `job`.

Each line of input has a name, a chunk size and the last contract. It gets a line with seconds and megabytes.
"""

import datetime
import json
import os
import resource
import sys
import time

import django.conf
from django.db import models, transaction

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
    share_id, amount = models.IntegerField(), models.IntegerField()

    class Meta:
        app_label, db_table = "shop", "payout"


MONTH = f"{datetime.datetime.now(datetime.UTC).replace(day=1) - datetime.timedelta(days=1):%Y-%m}"


def pay(period, after):
    if after >= last:
        return leasehold.DONE
    rates = {one.id: one.rate for one in Contract.objects.filter(id__gt=after).order_by("id")[:size]}
    Payout.objects.bulk_create(
        Payout(period=period, payee=one.payee, share_id=one.id, amount=rates[one.contract_id] * one.percent)
        for one in Share.objects.filter(contract_id__in=rates)
    )
    return max(rates)


def all_paid(period):
    return Payout.objects.filter(period=period).count() == Share.objects.filter(contract_id__lte=last).count()


def plain(_name):
    after = 0
    while after is not leasehold.DONE:
        with transaction.atomic():
            after = pay(MONTH, after)
    assert all_paid(MONTH)


def job(name):
    with leasehold.Client() as client:
        client.settle(
            name,
            leasehold.Calendar("month", first=MONTH, zone="UTC"),
            lambda chunk: pay(chunk.period, chunk.position),
            reads="contract/*",
            output=Payout.period,
            check=lambda chunk: all_paid(chunk.period),
            seal=leasehold.Seal(payee=Payout.share_id, amount=Payout.amount) if name.startswith("sealed") else None,
            version=1,
        )


for line in sys.stdin:
    size, last = map(int, line.split()[1:])
    began = time.monotonic()
    {"plain": plain, "job": job}[sys.argv[1]](line.split()[0])
    print("settled", time.monotonic() - began, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024, flush=True)
