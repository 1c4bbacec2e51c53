#!/usr/bin/env python3
"""A production-like load for as long as is asked for, under random faults; then everything heals, converges within 30 s, and is audited.

    ./dev soak [--minutes N] [--seed S] [--load FACTOR] [--json FILE]

The load: settlement runs over guarded contracts, right and wrong commands, files that workers remove, messages that they deliver, edits by message
and by SQL. The faults: those of tests/faults/random, and coordinators that sleep, connections that are cut, a server that crashes, a broker that sleeps.
Once, early in the run, an empty broker replaces it, and the operator does what the manual says. A topic gate runs through all of it. The
first coordinator and the last worker are never killed: their memory, descriptors and connections must stay flat, and are told as the medians of the four
quarters of the time. Exit code 0: nothing lost, nothing doubled, no stale write.
"""
import argparse
import contextlib
import json
import os
import pathlib
import random
import shutil
import signal
import statistics
import sys
import tempfile
import time

import psycopg2

import audit
import books_files
import kafka_loss
from chaos import ENDED, KIND, TTL_MS, Storm
from fileserver import FileServer
from gate_process import GateProcess
from inbox import Inbox
from load import Load
from place import OUTPUTS, Place
from postgres import Postgres
from system import System
from waiting import NotYet, eventually, pause
from workers import LeaseWorker

CONVERGE_S = 30
AUDIT_S = 3600
CONTRACTS = 120
RATES = {"commands": 1200, "files": 20, "deliveries": 10, "edits": 10}      # a second, at most
BEHIND_MAX = 20_000          # messages that are not consumed yet: then no more commands are sent for now
BURST_MAX = 1500             # commands in one turn: on a slow machine, catching up would crowd out the faults and the inbox
CREDIT = 64                  # a worker gets this many deliveries per round trip, which takes seconds on a saturated machine
SAMPLE_S, TELL_S = 5, 60
FAULT_S = (0.5, 4)
SLEEP_S, AWAY_S, BROKER_SLEEP_S = (1, 8), (0.5, 3), (1, 2.5)
LOSS_AT = (0.1, 0.3)         # of the run: the audit cannot compare the messages from before it
GUARDED = f"""
  CREATE TABLE public.album (id int PRIMARY KEY, rate bigint NOT NULL);
  INSERT INTO public.album SELECT i, 0 FROM generate_series(0, {CONTRACTS - 1}) i;
  SELECT lease.add_guard('public.album', 'album', ARRAY['rate']);
  SELECT lease.allow_edits('album');
"""
FLAT_FROM_S = 1800           # before, memory still comes to what the largest backlog so far has taken
# What may grow of a process that goes on, from the second quarter of the time to the last: megabytes, descriptors, connections.
GROWTH_MAX = {"rss_mb": 6, "descriptors": 6, "connections": 6, "worker_rss_mb": 6, "worker_descriptors": 6}


def size_of(pid):
    """Resident megabytes and open descriptors."""
    with open(f"/proc/{pid}/statm", encoding="ascii") as file:
        pages = int(file.read().split()[1])
    return pages * os.sysconf("SC_PAGE_SIZE") / 2 ** 20, len(os.listdir(f"/proc/{pid}/fd"))


class Settlements(Load):
    """Runs only: files and their grants belong to real workers."""

    KIND = "settlement"

    def __init__(self, place, seed):
        super().__init__(place, seed, runs=400, contracts=CONTRACTS)
        mine = {"start", "run_step", "cover_or_begin", "late_step", "forged_step", "send_again", "send_malformed", "send_junk"}
        self.actions = [(action, weight) for action, weight in self.actions if action.__name__ in mine]

    def request(self):
        self.start()


class Soak(Storm):
    def __init__(self, place, server, files, inbox, seed, rates):
        super().__init__(place, files, random.Random(seed))
        self.server, self.inbox, self.rates = server, inbox, rates
        self.load = Settlements(place, seed)
        self.events = place.events()
        self.sent = dict.fromkeys(RATES, 0)
        self.samples, self.refused_edits = [], 0
        self.gate = GateProcess(place)

    # ---- the load ----

    def begin(self):
        self.place.database.query(GUARDED)
        self.place.database.query("UPDATE lease.kind SET attempts_max = 1000, backoff_base_ms = 50, backoff_max_ms = 500 WHERE kind IN ('cleanup', 'delivery')")
        self.place.database.query("UPDATE lease.kind SET max_held = %s, rerun = true WHERE kind = 'delivery'", (CREDIT * 3 // 2,))
        self.place.database.query("UPDATE lease.kind SET max_held = 2 WHERE kind = 'share-ratio'")
        self.place.database.query("UPDATE lease.kind SET rate = 200, budget = 1000000, brake_after = 10 WHERE kind IN ('cleanup', 'delivery')")
        for account in range(20):
            self.files.open_account(f"a{account}")
            self.files.keep_folder(f"a{account}")
        self.add_unfenced(3)
        self.start(workers=4, coordinators=2)
        for number in range(2):
            self.workers.append(LeaseWorker(self.place, f"d{number + 1}", "delivery", delivery_url=self.inbox.url, ttl_ms=3000, credit=CREDIT).start())

    def due(self, what, elapsed):
        """The numbers of those which are to be sent by now."""
        first = self.sent[what]
        self.sent[what] = max(first, int(self.rates[what] * elapsed))
        return range(first, self.sent[what])

    def send(self, elapsed):
        commands = self.due("commands", elapsed)
        if self.behind() < BEHIND_MAX:         # otherwise these are never sent
            self.load.send(min(len(commands), BURST_MAX))
        files = self.due("files", elapsed)
        if files:
            self.files.add_many([(f"f{n}", f"a{n % 20}", self.chance.randrange(1, 10 ** 7)) for n in files])
        self.request_items(files, self.due("deliveries", elapsed))
        for n in self.due("edits", elapsed):
            self.edit(n)
            if n % 10 == 0:
                self.operate(n)
        self.events.flush()

    def request_items(self, files, deliveries):
        for n in files:
            self.events.send(KIND, "request", f"f{n}", {}, message_id=f"f{n}")
        for n in deliveries:
            self.events.send("delivery", "request", f"m{n}", {"payload": {"n": n}}, message_id=f"m{n}")

    def operate(self, number):
        """Generations, cancels, retries and dismissals, on runs and items of their own; starts that meet a cap; pauses of the deliveries."""
        name = f"nightly-{self.chance.randrange(5)}"
        self.events.send("settlement", "start", name, {"holder": f"cron-{number}", "again": True, "ttl_ms": 500, "resources": [f"album/{number % CONTRACTS}"]})
        self.events.send("settlement", self.chance.choice(("cancel", "retry")), name, {})
        self.events.send("settlement", self.chance.choice(("dismiss", "retire")), name, {})
        for copy in range(3):
            self.events.send("share-ratio", "start", f"{name}-{copy}", {"holder": f"cron-{number}", "recurring": True, "ttl_ms": 1500, "expect_every_ms": 5000,
                                                                       "wait_ms": self.chance.choice((0, 1000))})
        self.events.send("delivery", "request", "bulk", {"items": [{"lease": name}], "again": True})
        self.events.send("delivery", self.chance.choice(("cancel", "retry", "dismiss")), name, {"actor": "ann", "reason": "soak"})
        if number % 100 in (50, 60):
            self.events.send("delivery", "pause" if number % 100 == 50 else "resume", "delivery", {})
        with contextlib.suppress(psycopg2.OperationalError):
            self.place.database.query("SELECT lease.enqueue('delivery', %s, again => true)", (name,))

    def edit(self, number):
        """By turns as a message, which may be parked, and as an operator types it, who may be refused."""
        row = self.chance.randrange(CONTRACTS)
        if number % 2:
            self.events.send("contract", "edit", f"album/{row}", {"editor": "ann", "new": {"rate": number}})
            return
        try:
            # Few rows are covered at a time, so in a short run single edits could all miss them.
            for row in [row] if self.refused_edits else range(CONTRACTS):
                self.place.database.query("UPDATE public.album SET rate = %s WHERE id = %s", (number, row))
        except psycopg2.Error as error:
            if error.pgcode != "LE010":
                raise
            self.refused_edits += 1

    def behind(self):
        consumed, ends = self.place.consumed(), self.place.ends()
        return sum(end - consumed.get(place, 0) for place, end in ends.items())

    # ---- faults ----

    def a_coordinator(self):
        """To be ended: not the first one."""
        return self.chance.choice(self.coordinators[1:])

    def kill_worker(self, worker):
        """The last one sleeps instead."""
        if worker is self.workers[-1]:
            self.stop_worker(worker)
        else:
            super().kill_worker(worker)

    def sleep_coordinator(self, _):
        """Also the first one."""
        one = self.chance.choice(self.coordinators)
        one.freeze()
        self._afflict(one, self.chance.uniform(*SLEEP_S), one.thaw)

    def cut_coordinators(self, _):
        self.place.postgres.query("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'lease-coordinator%%' AND pid <> pg_backend_pid()")

    def crash_server(self, _):
        """As an immediate shutdown; recovery takes as long as it takes."""
        self.server.crash()
        pause(self.chance.uniform(*AWAY_S))
        self.server.start()
        self.place.database.forget_connection()
        self.files.database.forget_connection()

    def sleep_broker(self, _):
        """For longer than a session of its groups may be silent: when it wakes up, it takes every member for dead."""
        broker = self.place.kafka.child
        broker.signal(signal.SIGSTOP)
        pause(self.chance.uniform(*BROKER_SLEEP_S))
        broker.signal(signal.SIGCONT)

    def lose_kafka(self):
        """Coordinators and workers stay as they are, also those that are paused. Producers send their requests again."""
        with contextlib.ExitStack() as stack:
            for one in self.people:
                stack.enter_context(one.disconnected())
            self.load.grants.reader.close()
            self.place.kafka.replace()
            kafka_loss.recover(self.place)
        for one in self.coordinators:      # one that was starting has found no topics
            if not one.child.is_running():
                one.start(wait=False)
        self.load.grants.reader = self.place.reader("lease.grants")
        self.load.events, self.events = self.place.events(), self.place.events()
        self.request_items(range(self.sent["files"]), range(self.sent["deliveries"]))
        self.faults["lose_kafka"] += 1

    FAULTS = ((kill_worker, 8), (Storm.stop_worker, 8), (Storm.cut_worker, 4), (Storm.cut_database, 2), (Storm.kill_coordinator, 2),
              (Storm.restart_coordinator, 1), (sleep_coordinator, 2), (cut_coordinators, 2), (crash_server, 0.5), (sleep_broker, 2))

    # ---- what it costs ----

    def sample(self):
        values = {}
        values["rss_mb"], values["descriptors"] = size_of(self.coordinators[0].child.pid)
        values["worker_rss_mb"], values["worker_descriptors"] = size_of(self.workers[-1].child.pid)
        values["connections"] = self.place.postgres.query("SELECT count(*) FROM pg_stat_activity WHERE application_name LIKE 'lease-coordinator%%'")[0][0]
        self.samples.append(values)

    def quarters(self, name):
        """The medians of a figure in each quarter of the time: a plateau and a slope may have the same ends."""
        values = [one[name] for one in self.samples]
        bounds = [len(values) * quarter // 4 for quarter in range(5)]
        return [round(statistics.median(values[first:end] or values), 1) for first, end in zip(bounds, bounds[1:])]

    # ---- the run ----

    def go_on(self, seconds, tell):
        begun = time.monotonic()
        next_fault, next_sample, next_word = begun + 2, begun, begun + TELL_S
        loss_after = seconds * self.chance.uniform(*LOSS_AT)
        while (now := time.monotonic()) < begun + seconds:
            self.gate.poll(0)
            try:
                self.send(now - begun)
                if now >= next_sample:
                    self.sample()
                    next_sample = now + SAMPLE_S
            except psycopg2.OperationalError:      # cut by a fault of ours
                self.place.database.forget_connection()
                self.files.database.forget_connection()
            if now - begun >= loss_after and not self.faults["lose_kafka"]:
                self.lose_kafka()
                begun += time.monotonic() - now
            if now >= next_fault:
                self._one_fault()
                next_fault = time.monotonic() + self.chance.uniform(*FAULT_S)
            if now >= next_word:
                tell(f"{(now - begun) / 60:.0f} min: {self.load.sent + sum(self.sent.values()) - self.sent['commands']:,} messages, {sum(self.faults.values())} faults, "
                     f"{self.behind():,} behind, the first coordinator has {self.samples[-1]['rss_mb']:.1f} MB")
                next_word = now + TELL_S
            for coordinator in self.coordinators:
                coordinator.child.must_run()
            pause(0.1)

    def has_converged(self):
        for coordinator in self.coordinators:
            assert coordinator.is_ready(), f"{coordinator.name} is not ready"
        ended = self.place.database.value(ENDED)
        assert ended >= self.sent["files"], f"{self.sent['files'] - ended} files are not done"
        delivered = self.place.database.value("SELECT count(*) FROM lease.leases WHERE kind = 'delivery' AND state = 'finished' AND lease ~ '^m'")
        assert delivered == self.sent["deliveries"], f"{self.sent['deliveries'] - delivered} messages are not delivered"
        return True

    def has_consumed(self, ends):
        consumed = self.place.consumed()
        return all(consumed.get(partition, 0) >= end for partition, end in ends.items())

    def converge(self, limit):
        self.heal()
        self.events.place_of("delivery", "resume", "delivery", {})
        begun = time.monotonic()
        eventually(self.has_converged, limit, "everything that was asked for is done", every=0.2)
        ends = self.place.ends()      # The workers keep claiming, so the topics are idle only once those have stopped.
        eventually(lambda: self.has_consumed(ends), limit, "the backlog is consumed", every=0.2)
        took = time.monotonic() - begun
        assert self.stop(), "a worker did not end in order"      # the people say their last words
        self.place.wait_idle(60)
        return took

    # ---- the verdict ----

    def verdict(self):
        found = audit.Books(self.place).audit("--file-server", self._file_login(), "--root", self.files.root, limit=AUDIT_S)
        broken = dict(found.broken) if found.report else {"audit": repr(found)}
        broken.update(books_files.check(self.files_found()))
        with contextlib.closing(GateProcess(self.place)) as new_gate:
            for name, gate in (("a running gate", self.gate), ("a new gate", new_gate)):
                if admitted := kafka_loss.stale_grants_admitted(self.place, gate):
                    broken[name] = f"admits stale fences: {admitted[:3]}"
        late, forged = self.latecomer, self.forger
        assert {key for key in self.inbox.messages() if "nightly" not in key} == {f"delivery/m{n}" for n in range(self.sent["deliveries"])}
        return {"broken": broken, "judged": {name: one["judged"] for name, one in found.report["invariants"].items()} if found.report else {},
                "late": late.tried, "forged": forged.tried, "refused_at_the_gate": dict(late.refused)}

    def files_found(self):
        """The topics lack what was published before the loss. The audit compares the rest with the journal."""
        found = super().files_found()
        books_files.take_journal(found, self.place.database)
        return found

    def close(self):
        self.gate.close()
        super().close()

    def _file_login(self):
        conninfo = self.files.database.login("fileserver_user")
        user = psycopg2.extensions.parse_dsn(conninfo)["user"]
        self.files.database.query(f'GRANT lease_gate_user TO "{user}"')
        return conninfo


def soak(build, kafka, folder, seconds, seed, tell=lambda text: None, rates=None, converge_s=CONVERGE_S):
    """The figures of one run, as a dictionary; `broken` is empty if all is well. `kafka` is a throwaway one for this run alone: it is put to sleep."""
    with contextlib.ExitStack() as stack:
        server = Postgres(os.path.join(folder, "server"), settings={"shared_buffers": "128MB"}).start()
        stack.callback(server.stop)
        place = Place(server, kafka, build, os.path.join(folder, "place"))
        stack.callback(place.close)
        place.prepare()
        files = FileServer(server.create_database("files"), os.path.join(folder, "root")).load()
        inbox = stack.enter_context(Inbox(server.create_database("inbox")))
        storm = Soak(place, server, files, inbox, seed, rates or RATES)
        stack.callback(storm.close)
        storm.begin()
        tell(f"seed {seed}; {seconds / 60:.1f} minutes of load and faults begin")
        storm.go_on(seconds, tell)
        tell("everything heals")
        took = storm.converge(converge_s)
        tell(f"converged in {took:.1f} s; the audit begins")
        outputs = sum(place.ends(OUTPUTS).values())
        inputs = sum(place.consumed().values())
        figures = {"seed": seed, "seconds": seconds, "messages": inputs, "events": inputs + outputs, "faults": dict(storm.faults), "converged_s": round(took, 1),
                   "refused_edits": storm.refused_edits, "lapsed": place.database.value("SELECT count(*) FROM lease.timeline WHERE event = 'lapsed'"),
                   **{f"{name}_quarters": storm.quarters(name) for name in GROWTH_MAX}, **storm.verdict()}
        for name, growth_max in GROWTH_MAX.items():
            _, early, _, late = figures[f"{name}_quarters"]
            if seconds >= FLAT_FROM_S and late - early > growth_max:
                figures["broken"][name] = f"{early:.1f} in the second quarter, {late:.1f} in the last"
        for name, judged in figures["judged"].items():
            # I7 judges edits that were let in after a lapse and before the run's end: in some seconds there may be none.
            if judged == 0 and (name != "I7" or seconds >= FLAT_FROM_S):
                figures["broken"][name] = "nothing was judged of it"
        return figures


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--minutes", type=float, default=10)
    parser.add_argument("--seed", type=int, default=random.randrange(1, 10 ** 6))
    parser.add_argument("--load", type=float, default=1, help="of the usual load, for instance 0.5")
    parser.add_argument("--json")
    arguments = parser.parse_args()
    folder = tempfile.mkdtemp(prefix="lease-soak-")
    os.chmod(folder, 0o711)
    try:
        with System(folder, parts=("broker",)) as parts:
            figures = soak(os.environ["LEASE_TEST_BIN"], parts.kafka, folder, arguments.minutes * 60, arguments.seed,
                           lambda text: print(time.strftime("%H:%M:%S"), text, flush=True),
                           {what: rate * arguments.load for what, rate in RATES.items()})
    except NotYet as problem:
        print(f"soak: {problem}; the files are in {folder}", file=sys.stderr)
        return 1
    print(json.dumps(figures, indent=2))
    if arguments.json:
        pathlib.Path(arguments.json).write_text(json.dumps(figures), encoding="utf-8")
    if figures["broken"]:
        print(f"soak: broken; the files are in {folder}", file=sys.stderr)
        return 1
    shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())
