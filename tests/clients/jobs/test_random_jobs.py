# ctest: LABEL mysql,slow TIMEOUT 3600 TAKES 400 BUSY
"""Two hosts call a job on a timer, under random faults. The application's tables must show each month paid once."""

import contextlib
import json
import os
import random
import signal
import subprocess
import time
from pathlib import Path

from applications import python
from java_client import JAVA
from kafka import JVM_QUICK
from mysql import MARIADB, MYSQL
from mysql_fixtures import chosen_flavor, running_server
from postgres import Postgres
from royalties import fill, java_sources
from shops import mysql_shop, postgresql_shop
from spring_builds import OPTIONAL, compile_java, join, kit, libraries, starter
from system import temporary_folder
from waiting import eventually

SEED = int(os.environ.get("LEASE_TEST_SEED", "7"))
CONTRACTS, ROUNDS, TTL_S, LIMIT_S = 200, 2, 4, 300


class Site:
    def __init__(self, place, shop, restart, command, environment, folder):
        self.place, self.shop, self.restart_database, self.random = place, shop, restart, random.Random(SEED)
        self.command, self.environment, self.log = command, environment, (folder / "hosts.log").open("a")
        self.months, self.rate = [], 70
        self.hosts = [self.start(), self.start()]

    def arguments(self):
        return [str(self.random.getrandbits(32))]

    def start(self):
        command = [*self.command, *self.arguments()]
        return subprocess.Popen(command, env=os.environ | self.environment, stdout=self.log, stderr=self.log)

    def close(self):
        for host in self.hosts:
            host.kill()
            host.wait()
        self.log.close()

    def is_finished(self, month):
        query = "SELECT 1 FROM lease.leases WHERE state = 'finished' AND %s = ANY (string_to_array(lease, '/'))"
        return bool(self.place.database.query(query, [month]))

    def reach_middle(self):
        """Returns once a month is partly paid. Each fault gets a new month."""
        if self.months:
            eventually(lambda: self.is_finished(self.months[-1]), LIMIT_S, "the month finishes")
        self.months.append(month := f"{self.shop.dialect}-{len(self.months)}")  # the tests share a coordinator
        self.shop.query(f"INSERT INTO calendar VALUES ('{month}')")
        count = self.random.randint(1, CONTRACTS // 3)
        query = f"SELECT count(*) FROM settled WHERE job = '{month}'"
        eventually(lambda: self.shop.query(query)[0][0] >= count, LIMIT_S, "the month is begun", every=0.02)
        time.sleep(self.random.random() / 5)

    def holder(self):
        holders = " ".join(row[0] for row in self.shop.query("SELECT holder FROM lease_guard.pinned"))
        return next((at for at, host in enumerate(self.hosts) if str(host.pid) in holders), 0)

    def try_edit(self):
        limit = "SET lock_timeout = 500" if self.shop.dialect == "postgresql" else "SET innodb_lock_wait_timeout = 1"
        with contextlib.closing(self.shop.connect()) as connection, contextlib.suppress(Exception):
            connection.cursor().execute(limit)
            connection.cursor().execute(f"UPDATE contract SET rate = {self.rate + 1}")
            self.rate += 1
            return True
        return False

    def edit_for(self, seconds):
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            self.try_edit()
            time.sleep(0.05)

    def kill(self):
        at = self.holder()
        self.hosts[at].kill()
        self.hosts[at].wait()
        self.hosts[at] = self.start()

    def kill_both_and_edit(self):
        for host in self.hosts:
            host.kill()
            host.wait()
        eventually(self.try_edit, LIMIT_S, "the rows thaw")
        self.hosts = [self.start(), self.start()]

    def pause(self):
        host = self.hosts[self.holder()]
        host.send_signal(signal.SIGSTOP)
        self.edit_for(self.random.uniform(0.5, 2) * TTL_S)
        host.send_signal(signal.SIGCONT)

    def cancel(self):
        ((name,),) = self.place.database.query(
            "SELECT lease FROM lease.leases WHERE strpos(lease || '/', %s) > 0", [f"{self.months[-1]}/"]
        )
        words = [f"settlement/{name}", "--actor", "ann", "--reason", "a test"]
        self.place.ctl("cancel", *words, "--app-database", self.shop.url, ok=(0, 1, 75))
        self.edit_for(self.random.choice([0, 2]))
        self.place.ctl("retry", *words, ok=(0, 1))


def check(site):
    print(f"seed {SEED} (LEASE_TEST_SEED)")
    faults = [site.kill, site.kill_both_and_edit, site.pause, site.cancel, site.restart_database] * ROUNDS
    site.random.shuffle(faults)
    with contextlib.closing(site):
        for fault in faults:
            site.reach_middle()
            fault()
            if site.random.random() < 0.5:
                site.kill()
        eventually(lambda: site.is_finished(site.months[-1]), LIMIT_S, "the last month finishes")
    columns = "count(*), count(DISTINCT contract_id), count(DISTINCT rate)"
    paid = {month: tuple(rest) for month, *rest in site.shop.query(f"SELECT job, {columns} FROM settled GROUP BY job")}
    assert paid == dict.fromkeys(site.months, (CONTRACTS, CONTRACTS, 1))
    assert site.shop.query("SELECT job FROM audit"), "no month started over"
    assert site.shop.query("SELECT job FROM settled GROUP BY job HAVING count(DISTINCT fence) > 1"), "none continued"


def prepare(shop, place):
    shop.create().query("CREATE TABLE calendar (job varchar(20))")
    return fill(shop, place, CONTRACTS)


def test_django_on_postgresql(place, tmp_path):
    with temporary_folder(in_memory=True) as folder, contextlib.ExitStack() as stopping:
        server = Postgres(f"{folder}/postgres").start()
        stopping.callback(server.stop)
        shop = prepare(postgresql_shop(server.create_database()), place)
        settings = {key.upper(): value for key, value in shop.login.items()} | {"NAME": shop.login["database"]}
        environment = {"DATABASE": json.dumps(settings | {"ENGINE": "django.db.backends.postgresql"})}
        command = [*python(), Path(__file__).with_name("host.py")]
        check(
            Site(
                place,
                shop,
                lambda: (server.crash(), server.start()),
                command,
                environment | place.environment(),
                tmp_path,
            )
        )


def test_spring_on_mysql(place, tmp_path):
    classes = compile_java("jobs", java_sources(4), starter() + kit() + libraries(4))
    needed = [jar for jar in libraries(4) if not OPTIONAL.search(jar.name) and "batch" not in jar.name]
    command = [*JAVA, *JVM_QUICK, "-cp", join([classes, *starter(), *needed]), "shop.Host"]
    with running_server(MYSQL if chosen_flavor() == MARIADB else chosen_flavor()) as server:
        shop = prepare(mysql_shop(server.create_database()), place)
        environment = {"DATABASE": shop.jdbc_url} | place.environment()
        check(Site(place, shop, lambda: (server.kill(), server.start()), command, environment, tmp_path))
