"""A year of a job, its release and its Senders on two hosts, under random faults and deployments.

The operator does only what `stuck` says. A seller has two contracts: the odd one is paid in KRW, for which the bank has
a lookup, and the even one in USD. The hosts ask the bank for notices of returns, and get each one again and again.
Their clock is a table, and reaches the real time with the last month. The checker reads the tables and the bank.
"""

import collections
import contextlib
import datetime
import json
import os
import random
import re
import secrets
import shlex
import signal
import subprocess
import time
from pathlib import Path

import pytest

from applications import python
from bank import Bank
from java_client import JAVA
from job_hosts import LIMIT_S, SEED, TTL_S, JobHosts
from kafka import JVM_QUICK
from leasectl import YES, Leasectl
from mysql import MARIADB, MYSQL
from mysql_fixtures import running_server
from outboxes import App
from postgres import Postgres
from shops import mysql_shop, postgresql_shop
from spring_builds import OPTIONAL, compile_java, join, libraries, starter
from system import temporary_folder
from waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.early, pytest.mark.timeout(5400)]

HERE = Path(__file__).with_name("year")
CONTRACTS, MONTHS = 60, 16
TABLES = [
    "CREATE TABLE clock (seconds bigint)",
    "INSERT INTO clock VALUES (0)",
    "CREATE TABLE sale (period varchar(7), contract_id int, amount int)",
    "CREATE TABLE imported (period varchar(7))",
    "CREATE TABLE approved (period varchar(7), seal varchar(64), contract_id int, amount int)",
    "CREATE TABLE royalty (period varchar(7), contract_id int, amount int, rate int, formula int)",
    "CREATE TABLE summary (period varchar(7), total bigint)",
    "CREATE TABLE transfer (period varchar(7), contract_id int)",
    "CREATE TABLE on_hold (period varchar(7), seller int)",
]


def payment_of(reference):
    """The month and the contract."""
    month, seller, currency = re.search(r"/(\d+-\d+)/(\d+)/([A-Z]+)", reference).groups()
    return month, 2 * int(seller) - (currency == "KRW")


def beginning(number):
    today = datetime.datetime.now(datetime.UTC)
    year, index = divmod(today.year * 12 + today.month - 1 - MONTHS + number, 12)
    return datetime.datetime(year, index + 1, 1, tzinfo=datetime.UTC)


class Year(JobHosts):
    version, loops = 1, 2

    def __init__(self, place, database, bank, framework, folder):
        self.job, self.database, self.contracts = f"royalties-{secrets.token_hex(3)}", database, CONTRACTS
        self.ctl, self.rates, self.advice = Leasectl.of(place, app_database=database.shop.url), {}, set()
        self.bank, self.framework, self.chance = bank, framework, random.Random(SEED)
        self.closed, self.withheld, self.listed = set(), set(), set()
        self.held, self.sent_despite_hold = set(), []
        bank.fate = self.fate
        self.ctl("kind", "add", self.job, "--mode", "pool", "--brake-after", "10", "--ttl", f"{TTL_S}s").check(YES)
        self.ctl("outbox", "install").check(YES)
        self.forwarder = database.app.forwarder(place)
        command, address = host_of(framework, database.shop)
        environment = {"JOB": self.job, "FIRST": f"{beginning(0):%Y-%m}", "DATABASE": address, "BANK": bank.url}
        database.shop.query(f"UPDATE clock SET seconds = {beginning(0).timestamp():.0f}")
        super().__init__(place, database.shop, database.restart, command, environment | place.environment(), folder)

    def fate(self, reference):
        time.sleep(0.05)
        month, contract = payment_of(reference)
        self.sent_despite_hold += [reference] * ((month, (contract + 1) // 2) in self.held)
        if contract in self.closed:
            return "refused"
        return self.chance.choices(["ok", "lost", "unanswered", "error", "bounced"], [93, 2, 2, 2, 1])[0]

    def received(self, month):
        """By contract, without the payments that were returned."""
        found, prefix = collections.defaultdict(list), f"settlement/{self.job}/{month}/"
        with self.bank.lock:
            for name, amounts in self.bank.received(prefix).items():
                found[payment_of(prefix + name)[1]] += amounts[prefix + name in self.bank.returned :]
        return {contract: amounts for contract, amounts in found.items() if amounts}

    def is_paid(self, month):
        """Or listed; and the application has booked just those who have their money."""
        received, listed = self.received(month), {contract for own, contract in self.listed if own == month}
        is_booked = self.count("transfer", month) == len(received)
        return is_booked and len(received.keys() | listed) == self.count("sale", month)

    def arguments(self):
        return [*super().arguments(), str(self.version), str(self.loops)]

    def count(self, table, month):
        return self.shop.query(f"SELECT count(*) FROM {table} WHERE period = '{month}'")[0][0]

    def sell(self, month, contracts):
        rows = ", ".join(f"('{month}', {one}, {self.random.randint(1, 99)})" for one in contracts)
        self.shop.query(f"INSERT INTO sale VALUES {rows}")

    def end_month(self, is_imported=True):
        self.months.append(month := f"{beginning(len(self.months)):%Y-%m}")
        self.closed.add(self.random.randint(1, CONTRACTS))
        self.held.add((month, seller := self.random.randint(1, CONTRACTS // 2)))
        self.shop.query(f"INSERT INTO on_hold VALUES ('{month}', {seller})")
        with self.bank.lock:
            paid = sorted(reference for reference, amounts in self.bank.paid.items() if amounts)
        for reference in self.random.sample(paid, min(len(paid), 1)):
            self.bank.give_back(reference)
        self.sell(month, range(1, (self.contracts if is_imported else 20) + 1))
        if is_imported:
            self.shop.query(f"INSERT INTO imported VALUES ('{month}')")
        self.shop.query(f"UPDATE clock SET seconds = {beginning(len(self.months)).timestamp():.0f}")
        return month

    def reach_middle(self):
        month, least = self.end_month(), self.random.randint(1, CONTRACTS // 3)
        eventually(lambda: self.count("royalty", month) >= least, LIMIT_S, f"{month} is begun", every=0.02)
        return month

    def reach_sending(self):
        month, least = self.end_month(), self.random.randint(1, CONTRACTS // 6)
        self.operate_until(lambda _: self.count("approved", month), f"{month} is approved")
        eventually(lambda: len(self.received(month)) >= least, LIMIT_S, f"{month} is being sent", every=0.02)
        return month

    def replace_host(self, at):
        self.hosts[at].kill()
        self.hosts[at].wait()
        self.bank.drain()
        self.hosts[at] = self.start()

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
        return [one for one in self.ctl("stuck", "-o", "json").json if self.job in one["subject"]]

    def seal_of(self, month):
        run = f"settlement/{self.job}/{month}"
        rows = self.shop.query(f"SELECT last_position FROM leasehold_job WHERE run = '{run}' AND state = 'finished'")
        return json.loads(rows[0][0])["seal"] if rows else None

    def approve(self, month, shop=None):
        """An approval keeps the amounts that were shown, for the checker."""
        shop, seal = shop or self.shop, self.seal_of(month)
        if seal and not shop.query(f"SELECT 1 FROM approved WHERE seal = '{seal}'"):
            rows = f"SELECT period, '{seal}', contract_id, amount FROM royalty WHERE period = '{month}'"
            shop.query(f"INSERT INTO approved {rows}")

    def follow(self, problem):
        """Takes the choice whose condition holds. The other problems need only patience."""
        code, cause, subject = problem["problem"], problem["cause"], problem["subject"]
        offered = {word: one["command"] for one in problem["choices"] for word in one["command"].split()}
        if code == "transfer_refused":
            self.closed.discard(payment_of(subject)[1])
            taken = "retry"
        elif code == "transfer_returned":
            taken = "retry"
            self.advice.add(code)
        elif code == "transfer_undecided":
            name = subject.partition("/")[2]
            payment = self.shop.query(
                f"SELECT payment FROM leasehold_transfer WHERE CONCAT(run, '/', payee) = '{name}'"
            )
            ending = f"/payment-{payment[0][0]}" if payment and payment[0][0] > 1 else ""
            taken = "--sent" if self.bank.paid.get(name + ending) else "--not-sent"
        elif code == "transfer_differs":
            self.listed.add(payment_of(subject))
            taken = "dismiss"
        elif code == "outbox_refused":  # the forwarder's own word for a held outbox
            assert "outbox_held" in offered and "is held" in cause, problem
            return
        elif code == "outbox_held":
            taken = "restored"
        elif "could not see which tables" in cause:  # MariaDB's default
            taken = "--doubts" if code == "doubted" else "dismiss"
        elif "have paid the period" in problem["detail"] or "close this one too" in cause:
            assert subject.endswith(self.months[0]), problem
            taken = "--paid-elsewhere"
        elif "--discard" in offered:
            assert "-transfers/" not in subject, problem
            taken = "--discard"
        elif cause.startswith("it was cancelled"):
            taken = "retry"
        else:
            assert code == "braked" or problem["command"].split()[1] in ("show", "jobs", "close", "cases"), problem
            return
        words = shlex.split(offered[taken])[1:]
        done = self.ctl(*words)
        if despite := re.search(r"add (--despite \S+),", done.err):
            done = self.ctl(*words, *despite[1].split())
        if done.code == YES:
            self.advice |= {words[0], taken}

    def clear_holds(self):
        """Those that a Sender has met."""
        for (name,) in self.shop.query(
            "SELECT CONCAT(run, '/', payee) FROM leasehold_transfer WHERE detail = 'unverified'"
        ):
            month, contract = payment_of(name)
            self.held.discard((month, (contract + 1) // 2))
            self.shop.query(f"DELETE FROM on_hold WHERE period = '{month}' AND seller = {(contract + 1) // 2}")

    def operate_until(self, is_done, what):
        def step():
            self.bank.answers.clear()  # it forgets its keys
            for month in set(self.months[-3:]) - self.withheld:
                self.approve(month)
            if len(self.months) > 1:
                self.clear_holds()
            for problem in (problems := self.problems()):
                self.follow(problem)
            return is_done(problems)

        eventually(step, LIMIT_S, what, every=0.5)

    def catch_up(self):
        """The coordinator's clock is ahead, so it lists the months to come."""

        def is_done(problems):
            is_quiet = all(re.fullmatch(r".*/\d+-\d+", one["subject"]) for one in problems)
            is_quiet = is_quiet and all(one["subject"][-7:] > self.months[-1] for one in problems)
            periods = self.ctl("jobs", f"settlement/{self.job}-transfers", "-o", "json").json
            states = {one["state"] for one in periods if one["period"] <= self.months[-1]}
            is_over = is_quiet and states and states <= {"finished", "closed"}
            return is_over and all(map(self.is_paid, self.months[1:]))

        self.operate_until(is_done, f"{self.months[-1]} is paid")

    # ---- what happens in a month ----

    def first_deployment(self):
        month = f"{beginning(0):%Y-%m}"
        self.shop.query(f"INSERT INTO royalty SELECT '{month}', id, 1, rate, 0 FROM contract")
        self.end_month()
        eventually(self.problems, LIMIT_S, "the jobs have reported their calendars", every=0.5)

    def fault(self):
        self.reach_middle()
        self.random.choice([self.kill_both_and_edit, self.pause, self.restart_database])()
        self.kill()

    def outage(self):
        self.reach_middle()
        self.stop_hosts()
        for _ in range(2):
            self.end_month()
        self.start_hosts()

    def late_import(self):
        month = self.end_month(is_imported=False)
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

    def start_over(self, month):
        eventually(self.try_edit, LIMIT_S, "the rows thaw")
        self.rates[month], seal = self.rate, self.seal_of(month)
        words = ("--despite", f"{self.job}-transfers", "--actor", "ann", "--reason", "wrong rates")
        self.ctl("start-over", f"settlement/{self.job}/{month}", "--discard", "--new-rates", *words).check(YES)
        return seal

    def redo_before_the_release(self):
        self.withheld = {older := self.end_month()}
        later = self.end_month()
        self.operate_until(lambda _: self.count("approved", later), f"{later} is approved")
        seal = self.start_over(older)
        self.shop.query(f"INSERT INTO approved (seal) VALUES ('{seal}')")  # of the result that was withdrawn

        def is_awaited(_):
            asked = "SELECT 1 FROM lease.period_report r WHERE strpos(r::text, %s) > 0"
            periods = self.ctl("jobs", f"settlement/{self.job}-transfers", "-o", "json").json
            is_shown = (older, "owed") in {(one["period"], one["state"]) for one in periods}
            new = self.seal_of(older)
            return is_shown and new != seal and self.place.database.query(asked, (f"its seal is {new}",))

        self.operate_until(is_awaited, "the release waits for the new seal")
        assert self.received(older) == {}
        self.withheld = set()

    def redo_after_the_release(self):
        month = self.reach_sending()
        run = (
            f"SELECT 1 FROM leasehold_job WHERE run = 'settlement/{self.job}-transfers/{month}' AND state = 'finished'"
        )
        eventually(lambda: self.shop.query(run), LIMIT_S, f"{month} is released", every=0.02)
        seal = self.start_over(month)
        self.operate_until(lambda _: self.seal_of(month) not in (None, seal), f"{month} is sealed again")
        self.operate_until(lambda _: self.listed, "a payee is listed")

    def restore(self):
        self.reach_middle()
        dump = self.database.app.dump()
        self.catch_up()
        self.stop_hosts()
        self.forwarder.kill()
        self.database.app.load(dump)
        self.forwarder = self.database.app.forwarder(self.place)
        self.start_hosts()

    def killed_and_paused_senders(self):
        self.reach_sending()
        self.contracts += 1
        self.shop.query(f"INSERT INTO contract (id, rate) VALUES ({self.contracts}, {self.rate})")
        self.replace_host(0)
        self.hosts[1].send_signal(signal.SIGSTOP)
        time.sleep(3 * TTL_S)
        self.hosts[1].send_signal(signal.SIGCONT)
        time.sleep(self.random.random())
        self.replace_host(1)  # as the choice --not-sent demands

    def bank_outage(self):
        self.reach_sending()
        self.bank.is_down = True
        self.operate_until(lambda problems: any(one["problem"] == "braked" for one in problems), "the kind is braked")
        self.bank.is_down = False

    def staging_copy(self):
        self.withheld = {month := self.end_month()}
        self.operate_until(lambda _: self.seal_of(month), f"{month} is sealed")
        app, shop = self.database.add()
        app.load(self.database.app.dump())
        self.approve(month, shop)
        environment = os.environ | self.environment | {"DATABASE": host_of(self.framework, shop)[1]}
        with subprocess.Popen([*self.command, *self.arguments()], env=environment, stdout=subprocess.PIPE) as copy:
            try:
                assert any(b"releases nothing" in line for line in copy.stdout) and self.received(month) == {}
                self.withheld = set()
                self.operate_until(lambda _: len(self.received(month)) > CONTRACTS // 2, f"{month} is half sent")
            finally:
                copy.kill()
        assert shop.query(f"SELECT 1 FROM transfer WHERE period = '{month}'") == []


def live(year):
    print(f"seed {SEED} (LEASE_TEST_SEED)")
    events = [year.fault, year.outage, year.late_import, year.new_formula, year.more_loops, year.wrong_rates]
    events += [year.redo_before_the_release, year.redo_after_the_release, year.restore, year.staging_copy]
    events += [year.killed_and_paused_senders, year.bank_outage]
    year.random.shuffle(events)
    for event in (year.first_deployment, *events):
        print(event.__name__, flush=True)
        event()
        year.catch_up()
    assert len(year.months) == MONTHS and year.problems() == []
    assert {"close", "retry", "start-over", "--sent", "--not-sent", "restored", "transfer_returned"} <= year.advice


def check(year):
    query, old = year.shop.query, year.months[0]
    assert query(f"SELECT count(*), sum(amount) FROM royalty WHERE period = '{old}'") == [(CONTRACTS, CONTRACTS)]
    for month in year.months[1:]:
        paid = query(f"SELECT contract_id, amount, rate, formula FROM royalty WHERE period = '{month}' ORDER BY 1")
        sales = query(f"SELECT contract_id, amount FROM sale WHERE period = '{month}' ORDER BY 1")
        rate, formula = year.rates.get(month, paid[0][2]), paid[0][3]
        assert paid == [(contract, amount * rate + formula, rate, formula) for contract, amount in sales], month
        assert query(f"SELECT total FROM summary WHERE period = '{month}'") == [(sum(row[1] for row in paid),)], month
        approved = set(query(f"SELECT contract_id, amount FROM approved WHERE period = '{month}'"))
        received = year.received(month)
        assert {row[:2] for row in paid} <= approved and received.keys() <= {row[0] for row in paid}, month
        assert sorted(query(f"SELECT contract_id FROM transfer WHERE period = '{month}'")) == sorted(zip(received)), (
            month
        )
        for contract, amount, *_ in paid:
            sent = received.get(contract, [])
            is_listed = (month, contract) in year.listed and all((contract, one) in approved for one in sent)
            assert sent == [amount] or (is_listed and len(sent) <= 1), (month, contract)
    assert year.received(old) == {} and year.sent_despite_hold == []
    assert all(f"/{currency}" in reference for reference, currency in year.bank.currencies.items())


class Database:
    def __init__(self, stopping, flavor):
        self.stopping, self.flavor = stopping, flavor
        if flavor:
            self.server = stopping.enter_context(running_server(flavor))
        else:
            self.server = Postgres(f"{stopping.enter_context(temporary_folder(in_memory=True))}/postgres").start()
            stopping.callback(self.server.stop)
        self.app, self.shop = self.add()

    def add(self):
        app = App(self.server.create_database(), bool(self.flavor))
        self.stopping.enter_context(app.ending)
        return app, (mysql_shop if self.flavor else postgresql_shop)(app.database)

    def restart(self):
        (self.server.kill if self.flavor else self.server.crash)()
        self.server.start()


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
        database = Database(stopping, {"mysql": MYSQL, "mariadb": MARIADB}.get(server))
        shop, bank = database.shop.create(), stopping.enter_context(Bank())
        contracts = ", ".join(f"({number + 1}, 70)" for number in range(CONTRACTS))
        for statement in (*TABLES, f"INSERT INTO contract (id, rate) VALUES {contracts}"):
            shop.query(statement)
        shop.guard(place)
        with contextlib.closing(Year(place, database, bank, framework, Path(folder))) as year:
            live(year)
        check(year)
