"""What a fenced table costs under a live pin, beside the same table without the check."""

import contextlib
import os
import statistics
import time
import uuid

from leasectl import YES
from mysql import MARIADB, MYSQL, MysqlServer
from mysql_guard import leasectl_for

FENCE = 1
SIZES = {"fence_vs_none": (1, 20), "bulk_fence_vs_none": (1000, 2)}  # rows in a statement, and statements in a round


def insert_ms(cursor, table, rows):
    statement = f"INSERT INTO {table} (amount, fence) VALUES " + ", ".join(f"({n}, {FENCE})" for n in range(rows))
    begun = time.perf_counter()
    cursor.execute(statement)
    return (time.perf_counter() - begun) * 1000


def measure(bench, database, url, verb):
    """For each row of the report, the medians (fenced, free) of a statement with its commit."""
    for table in ("fenced", "free"):
        database.query(f"CREATE TABLE {table} (id serial PRIMARY KEY, amount int, fence bigint)")
    leasectl_for(bench.build, url)("guard", "fence", "fenced").check(YES)
    grant, medians = (FENCE, str(uuid.uuid4())), {}
    with contextlib.closing(database.connect()) as connection, connection.cursor() as cursor:
        cursor.execute(f"{verb} lease_guard.open_pin(%s, %s, 'settlement/bench', 'bench', 3600000)", grant)
        cursor.execute(f"{verb} lease_guard.seal_pin(%s, %s, 0)", grant)
        for name, (rows, statements) in SIZES.items():
            turns = range(statements * bench.sizes.guard_rounds)
            pairs = [[insert_ms(cursor, table, rows) for table in ("fenced", "free")] for _ in turns]
            medians[name] = [statistics.median(times) for times in zip(*pairs, strict=True)]
    return medians


def on_postgresql(bench):
    database = bench.postgres.create_database("lease_app")
    try:
        return measure(bench, database, database.uri(), "SELECT")
    finally:
        database.drop()


def on_mysql(bench, flavor):
    server = MysqlServer(os.path.join(bench.folder, f"fence-{flavor}-{uuid.uuid4().hex[:6]}"), flavor)
    try:
        database = server.start().create_database()
        return measure(bench, database, database.url(), "CALL")
    finally:
        server.kill()


def fence_costs(bench):
    """The rows for MySQL have the worse of the two servers."""
    postgresql = {"PostgreSQL": on_postgresql(bench)}
    mysql = {"MariaDB": on_mysql(bench, MARIADB), f"MySQL {MYSQL}": on_mysql(bench, MYSQL)}
    for prefix, servers in (("", postgresql), ("mysql_", mysql)):
        for name in SIZES:
            pairs = {server: medians[name] for server, medians in servers.items()}
            figures = (f"{server}: {fenced:.2f} ms against {free:.2f}" for server, (fenced, free) in pairs.items())
            yield prefix + name, max(fenced / free for fenced, free in pairs.values()), "; ".join(figures)
