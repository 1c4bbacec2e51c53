"""A host of test_random_year.py in Django. On a timer, it settles the months that are owed and sends their payouts."""

import json
import os
import random
import sys
import time
import urllib.request
from datetime import UTC, datetime

import django.conf
from django.db import connection

import leasehold

django.conf.settings.configure(DATABASES={"default": json.loads(os.environ["DATABASE"])})
django.setup()
SEED, VERSION, LOOPS = map(int, sys.argv[1:])
MONTHS = leasehold.Calendar("month", first=os.environ["FIRST"], zone="UTC", late_after=0)
LIMITS = {"ttl": 4, "wait": 5}


def query(statement, *values):
    with connection.cursor() as cursor:
        cursor.execute(statement, values)
        return cursor.fetchall() if cursor.description else None


def count(table, chunk):
    return query(f"SELECT count(*) FROM {table} WHERE period = %s", chunk.period)[0][0]


def pay(chunk):
    page = query(
        "SELECT c.id, s.amount, c.rate FROM sale s JOIN contract c ON c.id = s.contract_id"
        " WHERE s.period = %s AND c.id > %s AND MOD(c.id, %s) = %s ORDER BY c.id LIMIT %s",
        *(chunk.period, chunk.position, chunk.parts, chunk.part, random.randint(2, 6)),
    )
    for contract, amount, rate in page:
        query(
            "INSERT INTO royalty VALUES (%s, %s, %s, %s, %s)",
            chunk.period,
            contract,
            amount * rate + VERSION,
            rate,
            VERSION,
        )
        time.sleep(0.03 * chunk.parts)
    return page[-1][0] if page else leasehold.DONE


def summarize(chunk):
    query("INSERT INTO summary SELECT period, sum(amount) FROM royalty WHERE period = %s GROUP BY period", chunk.period)
    return leasehold.DONE


def send(chunk):
    page = query(
        "SELECT contract_id, amount FROM royalty WHERE period = %s AND contract_id > %s ORDER BY contract_id LIMIT 10",
        *(chunk.period, chunk.position),
    )
    for contract, amount in page:
        urllib.request.urlopen(f"{os.environ['BANK']}/{chunk.period}/{contract}", b"%d" % amount, timeout=30).close()
        query("INSERT INTO transfer VALUES (%s, %s)", chunk.period, contract)
    return page[-1][0] if page else leasehold.DONE


def settle_royalties():
    client.settle(
        os.environ["JOB"],
        MONTHS,
        {"pay": pay, "summary": summarize},
        parts={"pay": LOOPS},
        reads="contract/*",
        watch=lambda month: leasehold.Watch("SELECT contract_id, amount FROM sale WHERE period = %s", [month.name]),
        output=["royalty.period", "summary.period"],
        ready=lambda chunk: count("imported", chunk) > 0,
        check=lambda chunk: count("royalty", chunk) == count("sale", chunk),
        version=VERSION,
        **LIMITS,
    )


def send_royalties():
    client.settle(
        f"{os.environ['JOB']}-transfers",
        MONTHS,
        send,
        after=os.environ["JOB"],
        reads=[],
        output="transfer.period",
        ready=lambda chunk: count("approved", chunk) > 0,
        **LIMITS,
    )


leasehold._backend.current.now = lambda: datetime.fromtimestamp(query("SELECT seconds FROM clock")[0][0], UTC)
client = leasehold.Client()
random.seed(SEED)
while True:
    for job in (settle_royalties, send_royalties):
        try:
            job()
        except Exception as error:
            print(repr(error), flush=True)
            connection.close()
    time.sleep(0.5)
