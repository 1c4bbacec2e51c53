# ctest: LABEL clients,slow TIMEOUT 3600 TAKES 300
"""Random calls of the file services, while hosts and forwarders are killed and paused and the store throttles.

Replay with LEASE_TEST_SEED.
"""

import collections
import os
import random
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from audit import Books
from file_service import ACCOUNTS, QUOTA, Service, django, site_of, spring
from waiting import eventually

SEED = int(os.environ.get("LEASE_TEST_SEED", "7"))
ROUNDS, TTL_S = 2, 30  # the pages leave the TTL at its default


class Storm:
    """Each host is both application and worker."""

    def __init__(self, site):
        self.site, self.random = site, random.Random(SEED)
        self.hosts = [site.host(), site.host()]
        self.forwarders = [site.app.forwarder(site.place), site.app.forwarder(site.place)]
        self.answers, self.is_over = collections.Counter(), threading.Event()
        self.throttled = 0.1
        site.throttle.admits = self.admits
        self.trap = None

    def admits(self, method):
        """A trap acts while a host waits for the store, when a crash hurts most."""
        trap = self.trap
        if trap and trap[0] == method:
            self.trap = None
            trap[1]()
        return self.random.random() >= self.throttled

    def use(self, number):
        chance = random.Random(f"{SEED}/{number}")
        while not self.is_over.wait(chance.random() / 20):
            verb = chance.choice(["upload", "upload", "trash", "undelete", "undelete"])
            account = chance.choice(ACCOUNTS)
            if verb == "upload":
                line = f"upload {account} 파일-{chance.randrange(6)} {chance.randrange(QUOTA // 8)}"
            elif keys := self.site.keys(f"account_id = {account}" + " AND NOT live" * (verb == "undelete")):
                line = f"{verb} {account} {chance.choice(keys)}"
            else:
                continue
            answer = self.hosts[number].call(line)
            self.answers[verb, "too late" if "TooLate" in answer else answer if answer == "ok" else "failed"] += 1

    def end_grace_periods(self):
        """An upload's day does not pass while it may be running."""
        chance = random.Random(f"{SEED}/time")
        while not self.is_over.wait(chance.random() / 5):
            if keys := self.site.keys("NOT live"):
                self.site.end_delay(chance.choice(keys))

    def strike(self, method, action):
        has_acted = threading.Event()
        self.trap = method, lambda: (action(), has_acted.set())
        assert has_acted.wait(300), f"no {method} reached the store"

    def kill_hosts(self, method):
        self.strike(method, lambda: [host.kill() for host in self.hosts])
        self.hosts = [self.site.host(), self.site.host()]

    def pause_hosts(self, method):
        """One comes back at once, and takes over what the other holds."""
        self.strike(method, lambda: [host.signal(signal.SIGSTOP) for host in self.hosts])
        for host in self.random.sample(self.hosts, 2):
            host.signal(signal.SIGCONT)
            time.sleep(self.random.choice([1, TTL_S + 5]) if method == "DELETE" else 1)

    def kill_a_host(self):
        number = self.random.randrange(2)
        self.hosts[number].kill()
        self.hosts[number] = self.site.host()

    def kill_a_forwarder(self):
        self.forwarders.pop(0).kill()
        self.forwarders.append(self.site.app.forwarder(self.site.place))

    def pause_forwarders(self):
        for number in (signal.SIGSTOP, signal.SIGCONT):
            for forwarder in self.random.sample(self.forwarders, 2):
                forwarder.signal(number)
                time.sleep(self.random.random() * 2)

    def lose_the_store(self):
        self.throttled = 1
        time.sleep(self.random.random() * 5)
        self.throttled = 0.1

    def run(self):
        faults = [self.kill_a_host, self.kill_a_forwarder, self.pause_forwarders, self.lose_the_store] * ROUNDS
        for method in ("PUT", "DELETE"):
            faults += [lambda method=method: self.kill_hosts(method), lambda method=method: self.pause_hosts(method)]
        with ThreadPoolExecutor() as threads:
            users = [threads.submit(self.use, 0), threads.submit(self.use, 1), threads.submit(self.end_grace_periods)]
            try:
                for fault in self.random.sample(faults, len(faults)):
                    time.sleep(self.random.random() * 3)
                    fault()
            finally:
                self.is_over.set()
                for host in self.hosts:
                    host.signal(signal.SIGCONT)
        for user in users:
            user.result()
        eventually(lambda: all(one.command != "PUT" for one in list(self.site.throttle.open_requests)), 120)


@pytest.mark.parametrize(("framework", "server"), [(django, "postgresql"), (spring, "any_mysql")])
def test_rows_objects_and_quotas_agree(request, framework, server):
    print(f"LEASE_TEST_SEED={SEED}")
    with site_of(Service, framework, server, request) as site:
        site.place.ctl("kind", "set", "files", "--backoff", "100ms", "--backoff-max", "2s")
        storm = Storm(site)
        storm.run()
        print(storm.answers)
        site.settle()
        assert all(storm.answers[verb, "ok"] for verb in ("upload", "trash", "undelete"))
        assert storm.answers["upload", "failed"] and not storm.answers["upload", "too late"]
        site.place.wait_idle()
        found = Books(site.place).audit()
        assert found.code == 0, found
