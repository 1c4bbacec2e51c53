"""What protection costs a settlement job in Spring and Django, on PostgreSQL and MySQL, and a start under traffic."""

import contextlib
import itertools
import json
import os
import statistics
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import fence_costs
from applications import python
from java_client import JAVA
from mysql import MYSQL, MysqlServer
from processes import run
from shops import mysql_shop, postgresql_shop, run_on
from spring_builds import OPTIONAL, compile_java, join, libraries, starter

PROGRAMS = Path(__file__).with_name("jobs")
TABLES = [
    "CREATE TABLE contract (id int PRIMARY KEY, rate int NOT NULL)",
    "CREATE TABLE share (id int PRIMARY KEY, contract_id int NOT NULL, payee varchar(20), percent int,"
    " FOREIGN KEY (contract_id) REFERENCES contract (id))",
    "CREATE INDEX share_of_contract ON share (contract_id)",
    "CREATE TABLE payout (id serial PRIMARY KEY, period varchar(40), payee varchar(20), contract_id int, amount int)",
    "CREATE TABLE digit (n int)",
    "INSERT INTO digit VALUES " + ", ".join(f"({n})" for n in range(10)),
]
EDITORS, EDIT_S = 10, 0.2  # 50 edits a second
LIMIT_S = 7200


def fill(shop, place, contracts):
    places = range(len(str(contracts - 1)))
    number = "1 + " + " + ".join(f"d{at}.n * {10**at}" for at in places)
    digits = ", ".join(f"digit d{at}" for at in places)
    analyze = "ANALYZE TABLE contract, share" if shop.dialect == "mysql" else "VACUUM ANALYZE"
    for statement in TABLES:
        shop.query(statement)
    shop.query(f"INSERT INTO contract SELECT {number}, 70 FROM {digits} WHERE {number} <= {contracts} ORDER BY 1")
    shop.query("INSERT INTO share SELECT id * 2 + n, id, 'ann', 50 FROM contract, digit WHERE n < 2 ORDER BY 1")
    guard = ["guard", "add", "contract", "--type", "contract", "--columns", "rate", "--child", "share"]
    place.ctl(*guard, "--app-database", shop.url)
    shop.query(analyze)
    return shop


def spring(shop):
    needed = starter() + [jar for jar in libraries(4) if not OPTIONAL.search(jar.name) and "batch" not in jar.name]
    classes = compile_java("bench", [PROGRAMS / "Settlement.java"], needed)
    return [*JAVA, "-Xmx256m", "-cp", join([classes, *needed]), "shop.Settlement"], {
        "SPRING_DATASOURCE_URL": shop.jdbc_url
    }


def django(shop):
    settings = {key.upper(): value for key, value in shop.login.items()} | {"NAME": shop.login["database"]}
    settings["ENGINE"] = f"django.db.backends.{shop.dialect}"
    return [*python(), PROGRAMS / "settlement.py"], {"DATABASE": json.dumps(settings)}


def settle(place, shop, framework, contracts, mode, passes=1):
    """The seconds and megabytes of the fastest pass of one process. A plain one has none of Leasehold's hooks."""
    command, environment = framework(shop)
    if mode == "plain":
        environment["SPRING_AUTOCONFIGURE_EXCLUDE"] = "leasehold.spring.LeaseholdAutoConfiguration"
    said = run([*command, *[mode] * passes], env=environment | place.environment(), limit=LIMIT_S)
    lines = [line.split()[1:] for line in said.splitlines() if line.startswith("settled ")]
    assert [int(paid) for _, paid, _ in lines] == [2 * contracts] * passes, said
    return min((float(seconds), float(memory)) for seconds, _, memory in lines)


@contextlib.contextmanager
def servers(bench):
    """A place with a coordinator, and a function for each server that makes a new application's database."""
    place, mysql = bench.place(), MysqlServer(os.path.join(bench.folder, f"jobs-{bench.places}"), MYSQL)
    try:
        place.coordinator().start()
        mysql.start()
        yield (
            place,
            {
                "PostgreSQL": lambda: postgresql_shop(bench.postgres.create_database("lease_app")),
                "MySQL": lambda: mysql_shop(mysql.create_database()),
            },
        )
    finally:
        mysql.kill()
        place.close()


def worst(name, cases):
    """`cases` has each one's value and the figures behind it."""
    return name, max(value for value, _ in cases.values()), "; ".join(f"{k}: {text}" for k, (_, text) in cases.items())


def settlements(bench):
    """Each side gets two passes, because a JVM is still compiling during the first."""
    contracts, cases = bench.sizes.items, {}
    with servers(bench) as (place, shops):
        for server, create in shops.items():
            shop = fill(create(), place, contracts)
            for framework in (spring, django):
                plain, job = (settle(place, shop, framework, contracts, mode, 2)[0] for mode in ("plain", "job"))
                cases[label := f"{framework.__name__} on {server}"] = job / plain, f"{job:.1f} s against {plain:.1f}"
                bench.tell(f"  {label}: {cases[label][1]}")
    yield worst("settlement_vs_none", cases)


def growth(bench):
    sizes, cases = (bench.sizes.items, 10 * bench.sizes.items), {}
    with servers(bench) as (place, shops):
        for server, create in shops.items():
            filled = {size: fill(create(), place, size) for size in sizes}
            for framework in (spring, django):
                small, large = (settle(place, shop, framework, size, "job") for size, shop in filled.items())
                text = f"{large[0]:.0f} s and {large[1]:.0f} MB against {small[0]:.1f} and {small[1]:.0f}"
                cases[label := f"{framework.__name__} on {server}"] = large[0] / small[0], text
                bench.tell(f"  {label}: {text}")
    yield worst("settlement_10x_vs_1x", cases)


@contextlib.contextmanager
def traffic(shop, first_id):
    """Edits of the contracts from `first_id` on. Only a run over the whole table may refuse one."""
    stop = threading.Event()

    def edit(contract):
        with contextlib.closing(shop.connect()) as connection:
            while not stop.is_set():
                run_on(connection, "BEGIN")
                try:
                    run_on(connection, f"UPDATE contract SET rate = rate + 1 WHERE id = {contract}")
                except Exception as error:
                    if "whole" not in str(error):
                        raise
                time.sleep(EDIT_S)
                run_on(connection, "COMMIT")

    with ThreadPoolExecutor(EDITORS) as threads:
        editors = []
        try:
            for number in range(EDITORS):
                editors.append(threads.submit(edit, first_id + number))
                time.sleep(EDIT_S / EDITORS)
            yield
        finally:
            stop.set()
    for editor in editors:
        editor.result()


def busy_starts(bench):
    from frameworks import client_of  # noqa: PLC0415  (it installs and configures Django)

    rows, cases, numbers = bench.sizes.items // 5, {}, itertools.count()
    covers = {"listed": [f"contract/{n + 1}" for n in range(rows)], "whole": ["contract/*"]}

    def start_s(shop, cover):
        began = time.monotonic()
        with client.run("settlement", f"{cover}-{next(numbers)}", covers[cover], database=shop.connect, wait=60):
            return time.monotonic() - began

    with servers(bench) as (place, shops), client_of(place) as client:
        for server, create in shops.items():
            shop = fill(create(), place, rows + EDITORS)
            for cover in covers:
                quiet, busy = [], []
                for _ in range(bench.sizes.rounds):
                    quiet.append(start_s(shop, cover))
                    with traffic(shop, rows + 1):
                        busy.append(start_s(shop, cover))
                quiet, busy = statistics.median(quiet), max(busy)
                cases[f"{cover} on {server}"] = busy - quiet, f"{busy:.1f} s against {quiet:.1f}"
    yield worst("busy_start_s", cases)


def fenced_bulk(bench):
    pairs = {"PostgreSQL": fence_costs.on_postgresql(bench), "MySQL": fence_costs.on_mysql(bench, MYSQL)}
    pairs = {server: medians["bulk_fence_vs_none"] for server, medians in pairs.items()}
    yield worst("fenced_bulk_vs_none", {k: (a / b, f"{a:.1f} ms against {b:.1f}") for k, (a, b) in pairs.items()})


PARTS = {"settlement": settlements, "busy": busy_starts, "fenced_bulk": fenced_bulk, "growth": growth}
