"""What protection costs a settlement job in Spring and Django, on PostgreSQL and MySQL, and a start under traffic."""

import collections
import contextlib
import itertools
import json
import os
import statistics
import subprocess
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import NamedTuple

import fence_costs
from applications import python
from java_client import JAVA, ROOT
from mysql import MYSQL, MysqlServer
from rounds import cpu_s, in_turn, postmaster_of, ratio_of
from shops import mysql_shop, postgresql_shop, run_on
from spring_builds import OPTIONAL, compile_java, join, libraries, starter

PROGRAMS = Path(__file__).with_name("jobs")
CONTRACT = "CREATE TABLE contract (id int PRIMARY KEY, rate int NOT NULL)"
SHARE = "CREATE TABLE {} (id int PRIMARY KEY, contract_id int NOT NULL, payee varchar(20), percent int{})"
FOREIGN_KEY = ", FOREIGN KEY (contract_id) REFERENCES contract (id)"
PARTITIONS = {
    "mysql": [f"{CONTRACT} PARTITION BY HASH (id) PARTITIONS 2"],
    "postgresql": [f"{CONTRACT} PARTITION BY HASH (id)"]
    + [f"CREATE TABLE part{n} PARTITION OF contract FOR VALUES WITH (MODULUS 2, REMAINDER {n})" for n in (0, 1)],
}
TABLES = [
    "CREATE INDEX share_of_contract ON share (contract_id)",
    "CREATE TABLE payout (id serial PRIMARY KEY, period varchar(40), payee varchar(20), share_id int, amount int,"
    " UNIQUE (period, share_id))",
    "CREATE TABLE digit (n int)",
    "INSERT INTO digit VALUES " + ", ".join(f"({n})" for n in range(10)),
]
EDITORS, EDIT_S = 10, 0.2  # 50 edits a second
WARM_UP = 5000  # contracts, after which a JVM has compiled the job
VERIFIES = 200


def fill(shop, place, contracts, is_partitioned=False, more_tables=0):
    """MySQL allows no foreign key to a partitioned table."""
    places = range(len(str(contracts - 1)))
    number = "1 + " + " + ".join(f"d{at}.n * {10**at}" for at in places)
    digits = ", ".join(f"digit d{at}" for at in places)
    children = ["share", *(f"share{n}" for n in range(more_tables))]
    statements = [*PARTITIONS[shop.dialect]] if is_partitioned else [CONTRACT]
    statements += [SHARE.format(name, "" if is_partitioned else FOREIGN_KEY) for name in children] + TABLES
    statements.append(
        f"INSERT INTO contract SELECT {number}, 70 FROM {digits} WHERE {number} <= {contracts} ORDER BY 1"
    )
    for name in children:
        statements.append(
            f"INSERT INTO {name} SELECT id * 2 + n, id, 'ann', 50 FROM contract, digit WHERE n < 2 ORDER BY 1"
        )
    for statement in statements:
        shop.query(statement)
    links = [f"--child={name}{'(contract_id)' * is_partitioned}" for name in children]
    place.ctl("guard", "add", "contract", "--type", "contract", *links, "--app-database", shop.url)
    shop.query("ANALYZE TABLE contract, share" if shop.dialect == "mysql" else "VACUUM ANALYZE")
    return shop


def spring(shop, program="Settlement", tree=ROOT):
    needed = starter(tree / "clients/java") + [
        jar for jar in libraries(4) if not OPTIONAL.search(jar.name) and "batch" not in jar.name
    ]
    classes = compile_java(f"bench-{program}", [PROGRAMS / f"{program}.java"], needed)
    return [*JAVA, "-Xmx256m", "-cp", join([classes, *needed]), f"shop.{program}"], {
        "SPRING_DATASOURCE_URL": shop.jdbc_url
    }


def django(shop, program="settlement.py", tree=ROOT):
    settings = {key.upper(): value for key, value in shop.login.items()} | {"NAME": shop.login["database"]}
    settings["ENGINE"] = f"django.db.backends.{shop.dialect}"
    return [*python(tree), PROGRAMS / program], {"DATABASE": json.dumps(settings)}


class Pass(NamedTuple):
    seconds: float
    cpu_s: float
    """Of the application and its database server."""
    megabytes: float


@contextlib.contextmanager
def settler(place, shop, framework, mode):
    """A function that settles in one warm process. A plain one has none of Leasehold's hooks."""
    command, environment = framework(shop)
    if mode == "plain":
        environment["SPRING_AUTOCONFIGURE_EXCLUDE"] = "leasehold.spring.LeaseholdAutoConfiguration"
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}

    def settle(chunk, contracts, kind="job"):
        shop.query("TRUNCATE payout")
        before = cpu_s(shop.server_pid) + cpu_s(process.pid)
        print(f"{kind}-{uuid.uuid4().hex[:8]} {chunk} {contracts}", file=process.stdin, flush=True)
        line = next((line for line in process.stdout if line.startswith("settled ")), None)
        assert line, f"{framework.__name__} has ended"
        used = cpu_s(shop.server_pid) + cpu_s(process.pid) - before
        assert shop.query("SELECT count(*) FROM payout")[0][0] == 2 * contracts
        return Pass(float(line.split()[1]), used, float(line.split()[2]))

    with subprocess.Popen([*command, mode], env=os.environ | environment | place.environment(), **pipes) as process:
        try:
            settle(100, min(WARM_UP, shop.query("SELECT count(*) FROM contract")[0][0]))
            yield settle
        finally:
            process.kill()


@contextlib.contextmanager
def servers(bench):
    """A place with a coordinator, and a function for each server that makes a new application's database."""
    place, mysql = bench.place(), MysqlServer(os.path.join(bench.folder, f"jobs-{bench.places}"), MYSQL)

    def on_postgresql():
        shop = postgresql_shop(bench.postgres.create_database("lease_app"))
        shop.server_pid = postmaster_of(shop.connect)
        return shop

    def on_mysql():
        shop = mysql_shop(mysql.create_database())
        shop.server_pid = mysql.child.process.pid
        return shop

    try:
        place.coordinator().start()
        mysql.start()
        yield place, {"PostgreSQL": on_postgresql, "MySQL": on_mysql}
    finally:
        mysql.kill()
        place.close()


def worst(name, cases):
    """`cases` has each one's value and the figures behind it."""
    return name, max(value for value, _ in cases.values()), "; ".join(f"{k}: {text}" for k, (_, text) in cases.items())


def compare(ours, others):
    (seconds, cpu, _), (other_seconds, other_cpu, _) = zip(*ours, strict=True), zip(*others, strict=True)
    (ratio, spread), median = ratio_of(seconds, other_seconds), statistics.median
    times = f"{median(seconds):.1f} s against {median(other_seconds):.1f}"
    return ratio, f"{spread}, {times}, CPU {median(cpu):.1f} s against {median(other_cpu):.1f}"


def settlements(bench):
    """The job seals its payouts if its name begins with `sealed`."""
    rows = {
        1000: {"settlement_1000_vs_none": "job", "settlement_sealed_vs_none": "sealed"},
        100: {"settlement_vs_none": "job"},
    }
    cases, contracts = collections.defaultdict(dict), bench.sizes.contracts
    with servers(bench) as (place, shops):
        for server, create in shops.items():
            shop = fill(create(), place, contracts)
            for framework in (django, spring):
                label = f"{framework.__name__.title()} on {server}"
                if bench.sizes.case not in label:
                    continue
                with settler(place, shop, framework, "plain") as plain, settler(place, shop, framework, "job") as job:
                    for chunk, kinds in rows.items():
                        passes = {kind: [] for kind in ("plain", *kinds.values())}
                        for number in range(bench.sizes.rounds):
                            for kind in in_turn(passes, number):
                                passes[kind].append((plain if kind == "plain" else job)(chunk, contracts, kind))
                        for name, kind in kinds.items():
                            cases[name][label] = compare(passes[kind], passes["plain"])
                            bench.tell(f"  {label}, {name}: {cases[name][label][1]}")
    for name, found in cases.items():
        yield worst(name, found)


def growth(bench):
    """One pass of each size, in chunks of 1,000."""
    sizes, cases = (bench.sizes.contracts, 10 * bench.sizes.contracts), {}
    with servers(bench) as (place, shops):
        for (server, create), is_partitioned in itertools.product(shops.items(), (False, True)):
            filled = {size: fill(create(), place, size, is_partitioned) for size in sizes}
            for framework in [django] if is_partitioned else [django, spring]:
                passes = []
                for size, shop in filled.items():
                    with settler(place, shop, framework, "job") as job:
                        passes.append(job(1000, size))
                small, large = passes
                text = f"{large.seconds:.0f} s, CPU {large.cpu_s:.0f} s and {large.megabytes:.0f} MB against "
                text += f"{small.seconds:.1f}, {small.cpu_s:.1f} and {small.megabytes:.0f}"
                label = f"{framework.__name__.title()} on {server}{', partitioned' * is_partitioned}"
                cases[label] = large.seconds / small.seconds, text
                bench.tell(f"  {label}: {text}")
    yield worst("settlement_10x_vs_1x", cases)


def verifies(bench):
    """Each is the only statement of its transaction."""
    from frameworks import client_of  # noqa: PLC0415  (it installs and configures Django)

    cases = {}
    with servers(bench) as (place, shops), client_of(place) as client:
        for server, create in shops.items():
            with contextlib.ExitStack() as held:
                times = {}
                for tables in (20, 2):
                    shop = fill(create(), place, 100, more_tables=tables - 2)
                    run = client.run("settlement", f"{server}-{tables}", [f"contract/{tables}"], database=shop.connect)
                    held.enter_context(run)
                    verb = "CALL" if shop.dialect == "mysql" else "SELECT"
                    call = f"{verb} lease_guard.verify({run.fence}, '{run.claim_id}', true)"
                    times[held.enter_context(contextlib.closing(shop.connect())), call] = []
                for _, (connection, call) in itertools.product(range(VERIFIES), times):
                    run_on(connection, "BEGIN")
                    began = time.perf_counter()
                    run_on(connection, call)
                    times[connection, call].append(1000 * (time.perf_counter() - began))
                    run_on(connection, "COMMIT")
            many, few = map(statistics.median, times.values())
            cases[server] = many / few, f"{many:.2f} ms against {few:.2f}"
    yield worst("verify_20_vs_2_tables", cases)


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


PARTS = {
    "settlement": settlements,
    "verify": verifies,
    "busy": busy_starts,
    "fenced_bulk": fenced_bulk,
    "growth": growth,
}
