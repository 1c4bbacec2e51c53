"""job.py FIRST CRASH_IN: two jobs of release 0.5.0. One pays each month from FIRST on, and the other sends the money.

It prints the outcome of each, or dies in the third chunk of CRASH_IN, such as pay/2026-06.
The programs of this folder stand for users' code: do not adapt them to a later API.
"""

import os
import sys
import urllib.parse

import psycopg2
import pymysql

import leasehold

first, crash_in = sys.argv[1:]
url = os.environ["LEASE_APP_DATABASE"]


def connect():
    if not url.startswith("mysql"):
        return psycopg2.connect(url)
    at = urllib.parse.urlsplit(url)
    return pymysql.connect(host=at.hostname, port=at.port, user=at.username, password=at.password, database=at.path[1:])


def value(chunk, query):
    with chunk.connection.cursor() as cursor:
        cursor.execute(query, [chunk.period])
        return cursor.fetchone()[0]


def copy(step, statement):
    def work(chunk):
        with chunk.connection.cursor() as cursor:
            cursor.execute(statement, {"period": chunk.period, "fence": chunk.fence, "after": chunk.position})
            if (f"{step}/{chunk.period}", chunk.position) == (crash_in, 20):
                os._exit(137)
            return chunk.position + 10 if cursor.rowcount else leasehold.DONE

    return work


PAY = """INSERT INTO payout SELECT 'python', %(period)s, id, rate, %(fence)s FROM python_contract
          WHERE id > %(after)s AND id <= %(after)s + 10"""
SEND = """INSERT INTO transfer SELECT job, period, contract_id, rate, %(fence)s FROM payout
           WHERE job = 'python' AND period = %(period)s AND contract_id > %(after)s AND contract_id <= %(after)s + 10"""
PAID = "FROM payout WHERE job = 'python' AND period = %s"

months = leasehold.Calendar("month", first=first, zone="UTC")
paying = {
    "reads": "python/*",
    "watch": lambda month: f"SELECT amount FROM sale WHERE job = 'python' AND period = '{month.name}'",
    "output": "payout.period WHERE job = 'python'",
    "check": lambda chunk: value(chunk, f"SELECT count(*) {PAID}") == 40,
    "totals": lambda chunk: {"amount": value(chunk, f"SELECT sum(rate) {PAID}")},
    "version": 2,
}
sending = {"reads": [], "after": "python-pay", "output": "transfer.period WHERE job = 'python'"}
with leasehold.Client(database=connect) as client:
    if not crash_in.startswith("send"):
        print("outcome", client.settle("python-pay", months, copy("pay", PAY), ttl=6, **paying).name)
    print("outcome", client.settle("python-send", months, copy("send", SEND), ttl=6, **sending).name)
