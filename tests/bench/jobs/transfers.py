"""The transfers of transfer_costs.py in Django. Its argument is the kind.

Each line of input has a verb, a period and `find` or `-`. It gets a line with seconds and megabytes.
"""

import json
import os
import resource
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import django.conf
from django.db import connection

import leasehold

django.conf.settings.configure(DATABASES={"default": json.loads(os.environ["DATABASE"]) | {"CONN_MAX_AGE": None}})
django.setup()
KIND, THREADS, BANK_S = sys.argv[1], 32, 0.05
client, recorded = leasehold.Client(), threading.Semaphore(0)


def query(statement, *values):
    with connection.cursor() as cursor:
        cursor.execute(statement, values)
        return cursor.fetchall() if cursor.description else None


def call_bank(_):
    time.sleep(BANK_S)


def compute(period, _):
    def pay(_):
        query("INSERT INTO payout (period, share_id, amount) SELECT %s, id, id FROM contract", period)
        return leasehold.DONE

    seal = leasehold.Seal(payee="share_id", amount="amount")
    client.settle(KIND, period, pay, reads="contract/*", output="payout.period", seal=seal)


def release(period, _):
    assert (
        client.release(f"{KIND}-release", period, after=KIND, to=KIND, approved=lambda _: True)
        is leasehold.Outcome.FINISHED
    )


def send(period, find):
    sender = leasehold.Sender(call_bank, find=find, record=lambda *_: recorded.release())
    with client.worker(KIND, sender, concurrency=THREADS, prefetch=2 * THREADS):
        release(period, None)
        for _ in range(query("SELECT count(*) FROM contract")[0][0]):
            assert recorded.acquire(timeout=120)


def loop(period, find):
    payouts = query("SELECT share_id, amount FROM payout WHERE period = %s", period)
    with ThreadPoolExecutor(THREADS) as threads:
        list(threads.map(lambda payout: (find and find(payout)) or call_bank(payout), payouts))


for line in sys.stdin:
    verb, name, lookup = line.split()
    began = time.monotonic()
    globals()[verb](name, call_bank if lookup == "find" else None)
    print("done", time.monotonic() - began, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024, flush=True)
