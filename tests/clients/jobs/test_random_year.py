# ctest: LABEL mysql,slow TIMEOUT 3600 TAKES 1200
"""A year of two jobs on two hosts, under random faults and deployments. The operator does only what `stuck` says.

The hosts' clock is a table, and reaches the real time with the last month. The checker reads the tables and the bank.
"""

import collections
import contextlib
import datetime
import http.server
import json
import random
import re
import secrets
import shlex
import subprocess
import threading
from pathlib import Path

import pytest

from applications import python
from java_client import JAVA
from kafka import JVM_QUICK
from leasectl import YES, Leasectl
from mysql import MARIADB, MYSQL
from mysql_fixtures import running_server
from mysql_guard import run_client
from postgres import Postgres, program_folder
from shops import mysql_shop, postgresql_shop
from spring_builds import OPTIONAL, compile_java, join, libraries, starter
from system import temporary_folder
from test_random_jobs import LIMIT_S, SEED, Site
from waiting import eventually

HERE = Path(__file__).with_name("year")
CONTRACTS, MONTHS = 60, 13
TABLES = [
    "CREATE TABLE clock (seconds bigint)",
    "INSERT INTO clock VALUES (0)",
    "CREATE TABLE sale (period varchar(7), contract_id int, amount int)",
    "CREATE TABLE imported (period varchar(7))",
    "CREATE TABLE approved (period varchar(7))",
    "CREATE TABLE royalty (period varchar(7), contract_id int, amount int, rate int, formula int)",
    "CREATE TABLE summary (period varchar(7), total bigint)",
    "CREATE TABLE transfer (period varchar(7), contract_id int)",
]


def beginning(number):
    today = datetime.datetime.now(datetime.UTC)
    year, index = divmod(today.year * 12 + today.month - 1 - MONTHS + number, 12)
    return datetime.datetime(year, index + 1, 1, tzinfo=datetime.UTC)


class Bank(http.server.ThreadingHTTPServer):
    """It pays once for a key, which is the path. Some of its answers are errors, although it has paid."""

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            self.server.requests[self.path].append(int(self.rfile.read(int(self.headers["Content-Length"]))))
            self.send_response(503 if self.server.random.random() < 0.02 else 200)
            self.send_header("Content-Length", "0")
            self.end_headers()

        def log_message(self, *_):
            pass

    def __init__(self):
        super().__init__(("127.0.0.1", 0), self.Handler)
        self.requests, self.random = collections.defaultdict(list), random.Random(SEED)
        threading.Thread(target=self.serve_forever, daemon=True).start()


class Year(Site):
    version, loops = 1, 2

    def __init__(self, place, database, command, environment, folder):
        self.job, self.database, self.contracts = f"royalties-{secrets.token_hex(3)}", database, CONTRACTS
        self.ctl, self.rates, self.advice = Leasectl.of(place, app_database=database.shop.url), {}, set()
        environment = environment | {"JOB": self.job, "FIRST": f"{beginning(0):%Y-%m}"} | place.environment()
        database.shop.query(f"UPDATE clock SET seconds = {beginning(0).timestamp():.0f}")
        super().__init__(place, database.shop, database.restart, command, environment, folder)

    def arguments(self):
        return [*super().arguments(), str(self.version), str(self.loops)]

    def count(self, table, month):
        return self.shop.query(f"SELECT count(*) FROM {table} WHERE period = '{month}'")[0][0]

    def sell(self, month, contracts):
        rows = ", ".join(f"('{month}', {one}, {self.random.randint(1, 99)})" for one in contracts)
        self.shop.query(f"INSERT INTO sale VALUES {rows}")

    def end_month(self, *flags):
        self.months.append(month := f"{beginning(len(self.months)):%Y-%m}")
        self.sell(month, range(1, (self.contracts if "imported" in flags else 20) + 1))
        for table in flags:
            self.shop.query(f"INSERT INTO {table} VALUES ('{month}')")
        self.shop.query(f"UPDATE clock SET seconds = {beginning(len(self.months)).timestamp():.0f}")
        return month

    def reach_middle(self):
        month, least = self.end_month("imported", "approved"), self.random.randint(1, CONTRACTS // 3)
        eventually(lambda: self.count("royalty", month) >= least, LIMIT_S, f"{month} is begun", every=0.02)
        return month

    def stop_hosts(self):
        for host in self.hosts:
            self.random.choice([host.kill, host.terminate])()
        for host in self.hosts:
            host.wait(LIMIT_S)

    def start_hosts(self):
        self.hosts = [self.start(), self.start()]

    def deploy(self):
        """The host that is at work comes first, so that the other one takes over with the old code."""
        for at in (first := self.holder(), 1 - first):
            self.hosts[at].terminate()
            self.hosts[at].wait(LIMIT_S)
            self.hosts[at] = self.start()
            self.edit_for(self.random.choice([0, 2]))

    # ---- the operator ----

    def problems(self):
        return [one for one in self.ctl("stuck", "-o", "json").json if f"/{self.job}" in one["subject"]]

    def follow(self, problem):
        """Takes the choice whose condition holds. The other problems need only patience."""
        cause, subject = problem["cause"], problem["subject"]
        is_sender = "-transfers/" in subject
        offered = {word: one["command"] for one in problem["choices"] for word in one["command"].split()}
        if "have paid the period" in problem["detail"] or "close this one too" in cause:
            assert subject.endswith(self.months[0]), problem
            taken = "--paid-elsewhere"
        elif problem["problem"] == "late_change" and is_sender:
            taken = "dismiss"
        elif "--discard" in offered:
            assert not is_sender, problem
            taken = "--discard"
        elif "--output-discarded" in offered and is_sender:
            self.shop.query(f"DELETE FROM transfer WHERE period = '{subject[-7:]}'")
            taken = "--output-discarded"
        elif cause.startswith("it was cancelled"):
            taken = "retry"
        else:
            assert problem["command"].split()[1] in ("show", "jobs", "close", "cases"), problem
            return
        words = [self.shop.url if word == "URL" else word for word in shlex.split(offered[taken])[1:]]
        done = self.ctl(*words)
        if despite := re.search(r"add (--despite \S+),", done.err):
            done = self.ctl(*words, *despite[1].split())
        if done.code == YES:
            self.advice.add(words[0])

    def operate_until(self, is_done, what):
        def step():
            for problem in (problems := self.problems()):
                self.follow(problem)
            return is_done(problems)

        eventually(step, LIMIT_S, what, every=0.5)

    def catch_up(self, job="-transfers"):
        """The coordinator's clock is ahead, so it lists the months to come."""
        run = (
            f"SELECT state FROM leasehold_job WHERE run = 'settlement/{self.job}{job}/{self.months[-1]}' AND part = ''"
        )

        def is_done(problems):
            is_quiet = not job or all(one["subject"][-7:] > self.months[-1] for one in problems)
            return is_quiet and self.shop.query(run) in ([("finished",)], [("closed",)])

        self.operate_until(is_done, f"{self.months[-1]} is settled")

    # ---- what happens in a month ----

    def first_deployment(self):
        month = f"{beginning(0):%Y-%m}"
        self.shop.query(f"INSERT INTO royalty SELECT '{month}', id, 1, rate, 0 FROM contract")
        self.end_month("imported", "approved")
        eventually(self.problems, LIMIT_S, "the jobs have reported their calendars", every=0.5)

    def fault(self):
        self.reach_middle()
        self.random.choice([self.kill_both_and_edit, self.pause, self.restart_database])()
        self.kill()

    def outage(self):
        self.reach_middle()
        self.stop_hosts()
        for _ in range(2):
            self.end_month("imported", "approved")
        self.start_hosts()

    def late_import(self):
        month = self.end_month("approved")
        is_told = lambda problems: any("readiness" in one["detail"] for one in problems)  # noqa: E731
        self.operate_until(is_told, "stuck names the import")
        self.sell(month, range(21, self.contracts + 1))
        self.shop.query(f"INSERT INTO imported VALUES ('{month}')")

    def new_formula(self):
        self.reach_middle()
        self.version = 2
        self.deploy()

    def more_loops(self):
        self.reach_middle()
        self.loops = 4
        self.deploy()

    def wrong_rates(self):
        month = self.reach_middle()
        self.ctl("cancel", f"settlement/{self.job}/{month}", "--actor", "ann", "--reason", "wrong rates").check(YES)
        eventually(self.try_edit, LIMIT_S, "the rows thaw")
        self.rates[month] = self.rate

    def redo(self):
        older = self.end_month("imported")
        self.end_month("imported", "approved")
        self.catch_up("")
        eventually(self.try_edit, LIMIT_S, "the rows thaw")
        self.rates[older] = self.rate
        words = (f"settlement/{self.job}/{older}", "--discard", "--actor", "ann", "--reason", "wrong rates")
        self.ctl("start-over", *words).check(YES)
        self.shop.query(f"INSERT INTO approved VALUES ('{older}')")

    def restore(self):
        self.reach_middle()
        dump = self.database.dump()
        self.catch_up()
        self.stop_hosts()
        self.database.restore(dump)
        self.start_hosts()

    def new_contract_while_sending(self):
        month = self.end_month("imported", "approved")
        eventually(lambda: self.count("transfer", month), LIMIT_S, f"{month} is being sent", every=0.02)
        self.contracts += 1
        self.shop.query(f"INSERT INTO contract (id, rate) VALUES ({self.contracts}, {self.rate})")
        self.kill()


def live(year):
    print(f"seed {SEED} (LEASE_TEST_SEED)")
    events = [year.fault, year.outage, year.late_import, year.new_formula, year.more_loops, year.wrong_rates]
    events += [year.redo, year.restore, year.new_contract_while_sending]
    year.random.shuffle(events)
    for event in (year.first_deployment, *events):
        print(event.__name__, flush=True)
        event()
        year.catch_up()
    assert len(year.months) == MONTHS and year.problems() == []
    assert {"close", "retry", "start-over"} <= year.advice


def check(year, bank):
    query, old = year.shop.query, year.months[0]
    assert query(f"SELECT count(*), sum(amount) FROM royalty WHERE period = '{old}'") == [(CONTRACTS, CONTRACTS)]
    owed = {}
    for month in year.months[1:]:
        paid = query(f"SELECT contract_id, amount, rate, formula FROM royalty WHERE period = '{month}' ORDER BY 1")
        sales = query(f"SELECT contract_id, amount FROM sale WHERE period = '{month}' ORDER BY 1")
        rate, formula = year.rates.get(month, paid[0][2]), paid[0][3]
        assert paid == [(contract, amount * rate + formula, rate, formula) for contract, amount in sales], month
        assert query(f"SELECT total FROM summary WHERE period = '{month}'") == [(sum(row[1] for row in paid),)], month
        assert year.count("transfer", month) == len(paid), month
        owed |= {f"/{month}/{contract}": {amount} for contract, amount, *_ in paid}
    assert {key: set(amounts) for key, amounts in bank.requests.items()} == owed
    assert any(len(amounts) > 1 for amounts in bank.requests.values()), "no transfer was repeated"


class OnPostgresql:
    def __init__(self, stopping):
        self.server = Postgres(f"{stopping.enter_context(temporary_folder(in_memory=True))}/postgres").start()
        stopping.callback(self.server.stop)
        self.shop = postgresql_shop(self.server.create_database())

    def restart(self):
        self.server.crash()
        self.server.start()

    def dump(self):
        return subprocess.check_output([f"{program_folder()}/pg_dump", "--clean", "--if-exists", self.shop.url])

    def restore(self, dump):
        command = [f"{program_folder()}/psql", "-qX", "-v", "ON_ERROR_STOP=1", self.shop.url]
        subprocess.run(command, input=dump, capture_output=True, check=True)


class OnMysql:
    def __init__(self, stopping, flavor):
        self.server = stopping.enter_context(running_server(flavor))
        self.shop = mysql_shop(self.server.create_database())

    def restart(self):
        self.server.kill()
        self.server.start()

    def dump(self):
        return run_client(self.server, "mysqldump", "--single-transaction", self.shop.login["database"])

    def restore(self, dump):
        run_client(self.server, "mysql", self.shop.login["database"], given=dump)


def host_of(framework, shop):
    if framework == "django":
        settings = {key.upper(): value for key, value in shop.login.items()} | {"NAME": shop.login["database"]}
        settings["ENGINE"] = f"django.db.backends.{shop.dialect}"
        return [*python(), HERE / "host.py"], json.dumps(settings)
    classes = compile_java("year", [HERE / "Host.java"], starter() + libraries(4))
    needed = [
        jar for jar in libraries(4) if not (OPTIONAL.search(jar.name) or re.search("batch|jpa|hibernate", jar.name))
    ]
    return [*JAVA, *JVM_QUICK, "-cp", join([classes, *starter(), *needed]), "year.Host"], shop.jdbc_url


@pytest.mark.parametrize("server", ["postgresql", "mysql", "mariadb"])
@pytest.mark.parametrize("framework", ["django", "spring"])
def test_year(place, folder, framework, server):
    with contextlib.ExitStack() as stopping:
        flavor = {"mysql": MYSQL, "mariadb": MARIADB}.get(server)
        database = OnMysql(stopping, flavor) if flavor else OnPostgresql(stopping)
        shop, bank = database.shop.create(), stopping.enter_context(Bank())
        stopping.callback(bank.shutdown)
        contracts = ", ".join(f"({number + 1}, 70)" for number in range(CONTRACTS))
        for statement in (*TABLES, f"INSERT INTO contract (id, rate) VALUES {contracts}"):
            shop.query(statement)
        shop.guard(place)
        command, address = host_of(framework, shop)
        environment = {"DATABASE": address, "BANK": f"http://127.0.0.1:{bank.server_port}"}
        with contextlib.closing(Year(place, database, command, environment, Path(folder))) as year:
            live(year)
        check(year, bank)
