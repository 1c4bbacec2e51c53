"""job.py PERIOD CRASH_AT: a job of release 0.4.0. It prints its outcome, or dies in the chunk after CRASH_AT.

The programs of this folder stand for users' code: do not adapt them to a later API.
"""

import os
import sys
import urllib.parse

import psycopg2
import pymysql

import leasehold

period, crash_at = sys.argv[1], int(sys.argv[2])
url = os.environ["LEASE_APP_DATABASE"]


def connect():
    if not url.startswith("mysql"):
        return psycopg2.connect(url)
    at = urllib.parse.urlsplit(url)
    return pymysql.connect(host=at.hostname, port=at.port, user=at.username, password=at.password, database=at.path[1:])


def pay(chunk):
    with chunk.connection.cursor() as cursor:
        cursor.execute("SELECT id, rate FROM python_contract WHERE id > %s ORDER BY id LIMIT 10", [chunk.position])
        page = cursor.fetchall()
        rows = [(chunk.period, *contract, chunk.fence) for contract in page]
        cursor.executemany("INSERT INTO payout VALUES ('python', %s, %s, %s, %s)", rows)
    if chunk.position == crash_at:
        os._exit(137)
    return page[-1][0] if page else leasehold.DONE


def discard(chunk):
    chunk.connection.cursor().execute("DELETE FROM payout WHERE job = 'python' AND period = %s", [chunk.period])


with leasehold.Client(database=connect) as client:
    options = {"reads": "python/*", "watch": "SELECT total FROM sales", "discard": discard, "ttl": 6}
    print("outcome", client.settle("python", period, pay, **options).name)
