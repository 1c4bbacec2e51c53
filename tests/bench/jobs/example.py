"""Runs the code of examples/django for example_costs.py. Each line of the input is a verb and a month.

The answer is `done`, the seconds and the peak megabytes. The plain verbs get a process of their own, without any hook.
"""

import datetime
import resource
import sys
import time
import types
import zoneinfo
from concurrent.futures import ThreadPoolExecutor

from django.db import transaction
from shop import bank, jobs, transfers
from shop.models import Approval, Payout, Seller

import leasehold

THREADS = 8  # the default of leasehold_workers


def settle(_month):
    assert jobs.settle_royalties() is leasehold.Outcome.FINISHED


def settle_plainly(month):
    start = datetime.datetime.strptime(month, "%Y-%m").replace(tzinfo=zoneinfo.ZoneInfo("Asia/Seoul"))
    end = (start + datetime.timedelta(days=31)).replace(day=1)
    chunk = types.SimpleNamespace(period=month, period_start=start, period_end=end, position=0)
    pay = transaction.atomic(jobs.pay)
    while (position := pay(chunk)) is not leasehold.DONE:
        chunk.position = position
    assert jobs.covers_all_sales(chunk)
    jobs.totals(chunk)


def send(month):
    with leasehold.Client() as client:
        Approval.objects.create(period=month, seal=client.result_of("royalties", month).seal)
    assert transfers.release_royalties() is leasehold.Outcome.FINISHED


def send_plainly(month):
    def pay(payout):
        reference = f"plain/{payout.id}"
        account = Seller.objects.get(id=payout.seller_id).account
        transfer = leasehold.Transfer(
            reference, month, str(payout.seller_id), payout.amount, reference, account=account
        )
        return bank.find(transfer) or transfers.send(transfer)

    with ThreadPoolExecutor(THREADS) as threads:
        assert all(threads.map(pay, Payout.objects.all()))


VERBS = {function.__name__: function for function in (settle, settle_plainly, send, send_plainly)}
for verb, month in map(str.split, sys.stdin):
    began = time.monotonic()
    VERBS[verb](month)
    print("done", time.monotonic() - began, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024, flush=True)
