"""Random calls of the pages' applications, while hosts and forwarders are killed and paused and the store throttles.

Replay with LEASE_TEST_SEED.
"""

import collections
import contextlib
import itertools
import json
import os
import random
import secrets
import signal
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

import pytest

from audit import Books
from file_service import ACCOUNTS, IS_NO_PURGE, QUOTA, WAITS, Archive, Service, django, site_of, spring
from folders import without_token
from leasectl import Leasectl
from outboxes import app_on
from waiting import eventually

pytestmark = pytest.mark.early

SEED = int(os.environ.get("LEASE_TEST_SEED", "7"))
ROUNDS, TTL_S = 2, 30  # the pages leave the TTL at its default
BAD_KEYS = {f"documents/locked-{number}" for number in range(30)}
WHO = ("--actor", "ann", "--reason", "a test")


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

    def faults(self):
        faults = [self.kill_a_host, self.kill_a_forwarder, self.pause_forwarders, self.lose_the_store] * ROUNDS
        for method in ("PUT", "DELETE"):
            faults += [lambda method=method: self.kill_hosts(method), lambda method=method: self.pause_hosts(method)]
        return self.random.sample(faults, len(faults))

    def run(self):
        with ThreadPoolExecutor() as threads:
            users = [threads.submit(self.use, 0), threads.submit(self.use, 1), threads.submit(self.end_grace_periods)]
            try:
                for fault in self.faults():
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


class ArchiveStorm(Storm):
    """Rows share files, and the faults include those that need an operator. No file in use may reach a DELETE.

    Other files are named where nobody has declared it. Their purges are still weeks away when the storm ends.
    """

    def __init__(self, site, copy):
        super().__init__(site)
        self.copy, self.lost, self.named, self.in_code = copy, [], set(), set()
        self.schema = f"archive_{secrets.token_hex(3)}"
        site.app.query(f"CREATE SCHEMA {self.schema}")
        site.app.ending.callback(site.app.query, f"DROP SCHEMA {self.schema}{' CASCADE' * (not site.app.is_mysql)}")
        self.places = {
            "revision": ("json", lambda key: json.dumps({"blocks": [{"src": f"/media/{quote(key)}"}]})),
            "history": ("varchar(200)", str),
            f"{self.schema}.paper": ("varchar(200)", str),
        }
        for table, (its_type, _) in self.places.items():
            site.app.query(f"CREATE TABLE {table} (value {its_type}, turn int){' CHARSET utf8mb4' * site.app.is_mysql}")
        self.mentions = []
        self.turns = [threading.Lock() for _ in range(3)]
        site.throttle.may_delete = self.may_delete

    def may_delete(self, key):
        if key in self.site.rows().values():
            self.lost.append(key)
        return key not in BAD_KEYS

    def use(self, number):
        chance, known = random.Random(f"{SEED}/{number}"), []
        for turn in itertools.count():
            if self.is_over.wait(chance.random() / 20):
                return
            with self.turns[number]:
                verb, name = chance.choice(["put", "put", "link", "link", "drop"]), f"파일-{number}-{turn}"
                known = [*known[-20:], *self.site.rows().values()]
                argument = {"put": name, "link": chance.choice(known or ["none"]), "drop": ""}[verb]
                answer = self.hosts[number].call(f"{verb} {chance.randrange(20)} {argument}".strip())
                self.answers[verb, "too late" if "TooLate" in answer else answer if answer == "ok" else "failed"] += 1

    def end_grace_periods(self):
        chance = random.Random(f"{SEED}/time")
        while not self.is_over.wait(chance.random() / 10):
            with self.turns[2]:
                if chance.random() < 0.03 and (files := sorted(self.site.rows().values())):
                    self.mention(chance.choice(files))
                if keys := self.site.app.keys(WAITS):
                    self.end_delay(chance.choice(keys))

    def end_delay(self, key):
        self.site.end_delay(key, IS_NO_PURGE if key.removeprefix(self.site.key_prefix) in self.named else "true")

    def mention(self, key):
        """In each table in turn, and then in the code."""
        turn = len(self.mentions)
        self.named.add(key), self.mentions.append(key)
        if (table := [*self.places, None][turn % 4]) is None:
            self.in_code.add(key)
        else:
            self.site.app.query(f"INSERT INTO {table} VALUES (%s, %s)", self.places[table][1](key), turn)

    def follow_the_report(self):
        """Returns the files that are named anywhere. A restore of the database has undone some mentions."""
        site, turns = (
            self.site,
            [turn for table in self.places for (turn,) in self.site.app.query(f"SELECT turn FROM {table}")],
        )
        named = self.in_code | {self.mentions[turn] for turn in turns}
        self.throttled = 0
        self.copy.query(f"DROP TABLE {site.table}, revision, history")
        site.end_delays_of_files(but={site.key_prefix + key for key in BAD_KEYS})
        assert named - site.objects().keys(), "the check has missed no reference"
        found = site.run_page_command("report")
        columns = {name: detail.split()[0] for kind, name, _, detail in found if kind == "column"}
        assert sorted(name.split(".")[1] for name in columns) == ["history", "paper", "revision"]
        advice = [*(f"{verb}={name}" for name, verb in columns.items()), *(f"keep={key}" for key in self.in_code)]
        with self.without_hosts():
            site.environment["ADVICE"] = " ".join(advice)
        site.run_page_command("restore")
        assert named <= site.objects().keys()
        site.run_page_command("queue", DELAY="0")
        return named

    @contextlib.contextmanager
    def without_users(self):
        with contextlib.ExitStack() as turns:
            for turn in self.turns:
                turns.enter_context(turn)
            yield

    @contextlib.contextmanager
    def without_hosts(self):
        for host in self.hosts:
            host.kill()
        eventually(lambda: not self.site.throttle.open_requests, 60)
        yield
        self.hosts = [self.site.host(), self.site.host()]

    def outbox(self, *words):
        ctl = Leasectl.of(self.site.place, app_database=self.site.app.url)
        return ctl("outbox", *words, "files", *WHO, "-o", "jsonl").check(0).rows

    def drop_bad_keys(self):
        for key in BAD_KEYS:
            self.site.store.put_object(Bucket="files", Key=key, Body=b"")
        session = self.site.app.session()
        for key in BAD_KEYS:
            session.enqueue("files", self.site.key_prefix + key)
        session.commit()

    def forward_a_copy(self):
        """Someone empties the staging copy, whose forwarder has production's brokers."""

        def is_held():
            return any(row["problem"] == "outbox_held" for row in self.site.place.ctl_json("stuck", ok=(0, 1)))

        self.copy.load(self.site.app.dump())
        session = self.copy.session()
        for key in sorted(set(self.site.rows().values())):
            session.enqueue("files", self.site.key_prefix + key)
        session.query(f"DELETE FROM {self.site.table}")
        session.commit()
        forwarder = self.copy.forwarder(self.site.place)
        eventually(is_held, 120, "the copy is held", every=1)
        forwarder.kill()

    def undo_a_mass_deletion(self):
        with self.without_users():
            for turn in itertools.count():  # any older file may be shared, and have an item already
                if self.hosts[0].call(f"put 1 fresh-{turn}") == "ok":
                    break
                assert turn < 50
            backup = self.site.rows()
            (fresh,) = (key for key in backup.values() if key.endswith(f"fresh-{turn}"))
            assert self.hosts[0].call("clear") == "ok"
            with self.without_hosts():
                for key in sorted(set(backup.values()) - {fresh}):  # the dead hosts may still be granted these
                    self.end_delay(self.site.key_prefix + key)
                assert {"key": self.site.key_prefix + fresh} in self.outbox("withdraw")
                self.site.put_back(backup)
                self.outbox("withdraw", "--requeue")
                self.site.place.ctl("resume", "files", *WHO)
            assert set(backup.values()) <= self.site.objects().keys()

    def restore(self):
        """The command must name each file that the restored rows have lost."""
        with self.without_users():
            dump, files = self.site.app.dump(), set(self.site.rows().values())
        eventually(lambda: files - self.site.objects().keys(), 300, "a file of the dump is deleted", every=1)
        with self.without_users(), self.without_hosts():
            for forwarder in self.forwarders:
                forwarder.kill()
            self.site.app.load(dump)
            ran = {row["key"] for row in self.outbox("restored") if row["fate"] != "cancelled"}
            throttled, self.throttled = self.throttled, 0
            self.site.run_page_command("claim")
            self.throttled = throttled
            objects = self.site.objects().keys()
            for key in files - objects:
                assert self.site.key_prefix + key in ran
                self.site.app.query(f"DELETE FROM {self.site.table} WHERE file = %s", key)
            self.forwarders = [self.site.app.forwarder(self.site.place) for _ in self.forwarders]

    def faults(self):
        faults = [self.kill_a_host, self.kill_a_forwarder, self.pause_forwarders, self.lose_the_store]
        faults += [lambda: self.kill_hosts("DELETE"), lambda: self.pause_hosts("DELETE")]
        faults += [self.forward_a_copy, self.undo_a_mass_deletion, self.restore]
        return [self.drop_bad_keys, *self.random.sample(faults, len(faults))]


@pytest.mark.parametrize(("framework", "server"), [(django, "any_mysql"), (spring, "postgresql")])
def test_shared_files_outlive_copies_restores_and_mistakes(request, framework, server):
    print(f"LEASE_TEST_SEED={SEED}")
    with site_of(Archive, framework, server, request) as site, app_on(server, request) as copy:
        site.place.ctl("kind", "set", "files", "--backoff", "100ms", "--backoff-max", "2s")
        storm = ArchiveStorm(site, copy)
        storm.run()
        print(storm.answers)
        named = storm.follow_the_report()
        site.end_delays(but={site.key_prefix + key for key in BAD_KEYS})
        objects = set(map(without_token, site.objects())) - {f".quarantine/{key}" for key in BAD_KEYS}
        assert storm.lost == [] and objects == {*site.rows().values(), *named, *BAD_KEYS}
        assert all(storm.answers[verb, "ok"] for verb in ("put", "link", "drop"))
        assert not storm.answers["put", "too late"]
