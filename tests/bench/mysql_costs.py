"""What the guard costs on MariaDB and MySQL at their default settings, beside the same table without a guard."""

import contextlib
import os
import random
import statistics
import time

from mysql import MARIADB, MYSQL, MysqlServer
from mysql_guard import Shop

ROWS = 100_000
SINGLE_EDITS = 50  # in one round
BULK_ROWS = 10_000
TABLE = """
CREATE TABLE {name} (id bigint PRIMARY KEY, rate bigint NOT NULL, payee varchar(40) NOT NULL, note text);
INSERT INTO {name} SELECT j.n, 70, CONCAT('payee ', j.n), 'a note'
  FROM JSON_TABLE(CONCAT('[0', REPEAT(',0', {rows} - 1), ']'), '$[*]' COLUMNS (n FOR ORDINALITY)) j;
"""


def seconds(action, *arguments):
    begun = time.perf_counter()
    action(*arguments)
    return time.perf_counter() - begun


def edit_costs(shop, rounds):
    """Medians in microseconds, as (free, guarded): an edit with its commit, and a row of a bulk edit."""
    single, bulk = {"free": [], "contract": []}, {"free": [], "contract": []}
    for _ in range(rounds):
        for row in random.sample(range(1, ROWS), SINGLE_EDITS):
            for table, times in single.items():
                times.append(seconds(shop.sql, f"UPDATE {table} SET rate = rate + 1 WHERE id = {row}"))
        first = random.randint(1, ROWS - BULK_ROWS)
        for table, times in bulk.items():
            shop.sql("BEGIN")
            edit = f"UPDATE {table} SET rate = rate + 1 WHERE id >= {first} AND id < {first + BULK_ROWS}"
            times.append(seconds(shop.sql, edit) / BULK_ROWS)
            shop.sql("ROLLBACK")
    return [[statistics.median(times) * 1e6 for times in costs.values()] for costs in (single, bulk)]


def pin_costs(shop):
    """The median milliseconds of each call over a pin of BULK_ROWS rows."""
    times = {"pin": [], "verify": [], "compare": [], "close": []}
    for _ in range(5):
        pin = shop.pin()
        times["pin"].append(seconds(pin.take, range(1, BULK_ROWS + 1)))
        times["verify"].append(seconds(pin.verify, shop.sql, False))
        times["compare"].append(seconds(pin.verify, shop.sql, True))
        times["close"].append(seconds(pin.close))
    return {name: statistics.median(values) * 1000 for name, values in times.items()}


def measure(bench, flavor):
    server = MysqlServer(os.path.join(bench.folder, flavor), flavor)
    try:
        database = server.start().create_database()
        for name in ("free", "contract"):
            database.script(TABLE.format(name=name, rows=ROWS))
        with contextlib.closing(Shop(database, bench.build)) as shop:
            shop.guard("contract", "--type", "contract", "--columns", "rate,payee")
            return *edit_costs(shop, bench.sizes.guard_rounds), pin_costs(shop)
    finally:
        server.kill()


def mysql_costs(bench):
    """Each row has the worse of the two servers."""
    found = {"MariaDB": measure(bench, MARIADB), f"MySQL {MYSQL}": measure(bench, MYSQL)}
    for index, row in enumerate(("mysql_guard_vs_none", "mysql_bulk_guard_vs_none")):
        pairs = {name: costs[index] for name, costs in found.items()}
        figures = "; ".join(f"{name}: {guarded:.1f} µs against {free:.1f}" for name, (free, guarded) in pairs.items())
        yield row, max(guarded / free for free, guarded in pairs.values()), figures
    pins = {name: costs[2] for name, costs in found.items()}
    figures = "; ".join(
        f"{name}: {', '.join(f'{call} {ms:.0f} ms' for call, ms in pin.items())}" for name, pin in pins.items()
    )
    yield "mysql_pin_ms", max(pin["pin"] for pin in pins.values()), figures
