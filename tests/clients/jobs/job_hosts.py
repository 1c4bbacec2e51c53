"""The hosts of a job under random faults."""

import contextlib
import os
import random
import signal
import subprocess
import time

from waiting import eventually

SEED = int(os.environ.get("LEASE_TEST_SEED", "7"))
CONTRACTS, ROUNDS, TTL_S, LIMIT_S = 200, 2, 4, 300


class JobHosts:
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
