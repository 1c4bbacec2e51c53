"""A host of test_random_year.py in Django. On a timer, it settles and releases months. Its worker sends the payouts."""

import json
import os
import random
import sys
import time
import urllib.error
import urllib.parse
import urllib.request
from datetime import UTC, datetime

import django.conf
from django.db import connection, transaction

import leasehold

django.conf.settings.configure(DATABASES={"default": json.loads(os.environ["DATABASE"])})
django.setup()
SEED, VERSION, LOOPS = map(int, sys.argv[1:])
MONTHS = leasehold.Calendar("month", first=os.environ["FIRST"], zone="UTC", late_after=0)
SELLER, CURRENCY = "FLOOR((contract_id + 1) / 2)", "CASE MOD(contract_id, 2) WHEN 1 THEN 'KRW' ELSE 'USD' END"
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


def call_bank(transfer, method):
    fields = {"reference": transfer.reference}
    fields |= (
        {"key": transfer.key, "amount": transfer.amount, "currency": transfer.currency} if method == "POST" else {}
    )
    return ask_bank(fields, method)


def ask_bank(fields, method):
    request = urllib.request.Request(f"{os.environ['BANK']}?{urllib.parse.urlencode(fields)}", method=method)
    try:
        with urllib.request.urlopen(request, timeout=30) as answer:
            return answer.read().decode()
    except urllib.error.HTTPError as error:
        if error.code == 404:
            return None
        raise {402: leasehold.TransferRefused, 503: leasehold.BankUnavailable}.get(error.code, OSError)(error) from None


def row_of(transfer):
    return transfer.period, 2 * int(transfer.payee) - (transfer.currency == "KRW")


def record(_, transfer, receipt):
    query("INSERT INTO transfer VALUES (%s, %s)", *row_of(transfer))


def returned(_, transfer, reason):
    query("DELETE FROM transfer WHERE period = %s AND contract_id = %s", *row_of(transfer))


def hold(_, transfer):
    is_held = query("SELECT 1 FROM on_hold WHERE period = %s AND seller = %s", transfer.period, int(transfer.payee))
    return "unverified" if is_held else None


def take_notices():
    for number in range(-3, 1):
        if notice := ask_bank({"notice": number or random.randrange(1000)}, "GET"):
            with transaction.atomic():
                leasehold.Outbox(os.environ["JOB"]).record_return(connection, *notice.split())


def send(item):
    find = (lambda transfer: call_bank(transfer, "GET")) if item.name.endswith("KRW") else None
    own = {"find": find, "hold": hold, "record": record, "returned": returned}
    return leasehold.Sender(lambda transfer: call_bank(transfer, "POST"), **own)(item)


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
        seal=leasehold.Seal(payee=SELLER, amount="amount", currency=CURRENCY),
        version=VERSION,
        **LIMITS,
    )


def release_royalties():
    client.release(
        f"{os.environ['JOB']}-transfers",
        MONTHS,
        after=os.environ["JOB"],
        to=os.environ["JOB"],
        approved=lambda result: bool(query("SELECT 1 FROM approved WHERE seal = %s", result.seal)),
        ttl=LIMITS["ttl"],
    )


leasehold._backend.current.now = lambda: datetime.fromtimestamp(query("SELECT seconds FROM clock")[0][0], UTC)
client = leasehold.Client()
client.worker(os.environ["JOB"], send, concurrency=2)
random.seed(SEED)
while True:
    for job in (settle_royalties, release_royalties, take_notices):
        try:
            job()
        except Exception as error:
            print(repr(error), flush=True)
            connection.close()
    time.sleep(0.5)
