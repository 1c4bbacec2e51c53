"""settle.py NAME RESOURCE WATCH CHUNKS ENDING: pays chunks 1 to CHUNKS once each. See tests/support/settlers.py."""

import contextlib
import os
import sys
import urllib.parse

import psycopg2
import pymysql

import leasehold

name, resource, watch, chunks, ending = sys.argv[1:]
url = os.environ["LEASE_APP_DATABASE"]


def connect():
    if not url.startswith("mysql"):
        return psycopg2.connect(url)
    at = urllib.parse.urlsplit(url)
    return pymysql.connect(host=at.hostname, port=at.port, user=at.username, password=at.password, database=at.path[1:])


try:
    with (
        leasehold.Client(database=connect) as client,
        client.run("settlement", name, filter(None, [resource]), watch=watch or None, ttl=6, wait=120) as run,
        contextlib.closing(connect()) as connection,
    ):
        for chunk in range(1, int(chunks) + 1):
            with run.transaction(connection):
                if run.once(connection, f"chunk-{chunk}"):
                    connection.cursor().execute("INSERT INTO payout VALUES (%s, %s, %s)", (name, chunk, run.fence))
        if ending == "crash":
            os._exit(137)
        if ending == "fail":
            sys.exit(1)
except leasehold.BasisChanged:
    sys.exit(65)
