"""Pool workers against job libraries of other languages: items that ask for nothing, already requested, until the last one is finished.

    ./dev bench workers [--json FILE]

Everything on the same server, in turn, in the same run. What the others do less is said in peers/README.md.
"""
import os
import pathlib
import shutil
import statistics
import subprocess
import sys
import threading
import time

from java_client import JAVA, ROOT, classpath
from rounds import in_turn, ratio_of
from waiting import eventually

HERE = os.path.dirname(os.path.abspath(__file__))
PEERS = os.path.join(HERE, "peers")
PROCESSES = (1, 2, 8)
LIMIT_S = 300
CREDIT = 4000       # items that a worker has in hand or has asked for, over all processes


def cache_folder():
    return os.environ.get("LEASE_CACHE") or os.path.join(os.path.expanduser("~"), ".cache", "leasehold")


def copy_of(name):
    """The peer's folder in the cache, made anew when its files here are other ones."""
    folder = os.path.join(cache_folder(), "peers", name)
    os.makedirs(folder, exist_ok=True)
    for file in os.listdir(os.path.join(PEERS, name)):
        shutil.copy(os.path.join(PEERS, name, file), folder)
    return folder


def installed_graphile():
    folder = copy_of("graphile")
    if not os.path.isdir(os.path.join(folder, "node_modules", "graphile-worker")):
        subprocess.run(["npm", "install", "--no-package-lock", "--no-audit", "--no-fund"], cwd=folder, check=True, stdout=subprocess.DEVNULL)
    return ["node", os.path.join(folder, "peer.js")]


def installed_river():
    folder = copy_of("river")
    subprocess.run(["go", "build", "-o", "peer", "."], cwd=folder, check=True)
    return [os.path.join(folder, "peer")]


# The library, what it needs, how it is installed, and how many jobs it has left.
LIBRARIES = [
    ("graphile-worker", ("node", "npm"), installed_graphile, "SELECT count(*) FROM graphile_worker._private_jobs"),
    ("River", ("go",), installed_river, "SELECT count(*) FROM river_job WHERE state <> 'completed'"),
]


class Process:
    """One worker process, peer's or ours: says ready, waits for a line, works until its input ends."""

    def __init__(self, words):
        self.process = subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)
        self.lines, self.finished, self.begun = [], 0, {}
        assert self.process.stdout.readline() == "ready\n", f"{words[0]} did not start"
        self.thread = threading.Thread(target=self._read, daemon=True)
        self.thread.start()

    def _read(self):
        for line in self.process.stdout:
            words = line.split()
            if words[0] == "finished":
                self.finished = int(words[1])
            elif words[0] == "begun":
                self.begun[words[1]] = int(words[2])

    def go(self):
        self.process.stdin.write("go\n")
        self.process.stdin.flush()

    def end(self):
        self.process.stdin.close()
        try:
            self.process.wait(30)
        except subprocess.TimeoutExpired:
            self.process.kill()
            self.process.wait()


def run(start, count, is_done):
    """Jobs per second of `count` processes; is_done() is asked until it is true."""
    processes = [start() for _ in range(count)]
    try:
        begun = time.monotonic()
        for process in processes:
            process.go()
        eventually(lambda: is_done(processes), LIMIT_S, "the last item is finished", every=0.05)
        return time.monotonic() - begun
    finally:
        for process in processes:
            process.end()


def peak_rss_mb(pid):
    with open(f"/proc/{pid}/status", encoding="ascii") as status:
        for line in status:
            if line.startswith("VmHWM:"):
                return int(line.split()[1]) / 1024
    raise RuntimeError("no VmHWM")


def url_of(conninfo):
    """libpq's conninfo as the URL that the others want."""
    parts = dict(part.split("=", 1) for part in conninfo.split())
    parts = {name: value.strip("'") for name, value in parts.items()}
    secret = f":{parts['password']}" if "password" in parts else ""
    return f"postgres://{parts['user']}{secret}@{parts['host']}:{parts['port']}/{parts['dbname']}"


def peer_seconds(bench, command, left, count, items):
    """To enqueue the jobs, and to work them off."""
    database = bench.postgres.create_database()
    try:
        url = url_of(database.conninfo)
        enqueue = float(subprocess.check_output([*command, "prepare", url, str(items)]))
        return enqueue, run(lambda: Process([*command, "work", url]), count, lambda _: database.value(left) == 0)
    finally:
        database.drop()


def our_words(bench, place, credit, kind="delivery", program=None):
    return [*(program or [os.path.join(bench.build, "tests/bench/bench-worker")]), bench.kafka.brokers, place.prefix, kind, str(credit)]


def request(place, count, name="item", kind="delivery"):
    events = place.events()
    for number in range(count):
        events.send(kind, "request", f"{name}-{number}", {})
    events.flush()


def our_seconds(bench, count, items, kind="delivery"):
    place = bench.place()
    try:
        place.coordinator().start()
        request(place, items, kind=kind)
        place.wait_idle(120)
        place.database.query("VACUUM ANALYZE lease.lease")
        return run(lambda: Process(our_words(bench, place, CREDIT // count, kind)), count,
                   lambda processes: sum(process.finished for process in processes) >= items)
    finally:
        place.close()


def bundled_seconds(bench, count, items):
    """To enqueue the items, and to work them off in bundles; and the coordinator's peak memory."""
    place = bench.place()
    try:
        place.database.query("UPDATE lease.kind SET bundle_max = 1000 WHERE kind = 'delivery'")
        coordinator, events = place.coordinator().start(), place.events()
        request(place, 1, "warm-up", "cleanup")
        place.wait_idle()
        begun = time.monotonic()
        for first in range(0, items, 1000):
            events.send("delivery", "request", f"part-{first}", {"items": [{"lease": f"item-{n}"} for n in range(first, first + 1000)]})
        events.flush()
        eventually(lambda: place.database.value("SELECT sum(items) FROM lease.lease") == items, LIMIT_S, "all are requested", every=0.05)
        enqueue = time.monotonic() - begun
        work = run(lambda: Process([*our_words(bench, place, 16), "batch"]), count,
                   lambda processes: sum(process.finished for process in processes) * 1000 >= items)
        assert place.database.value("SELECT count(*) FROM lease.bundled_items WHERE state = 'finished'") == items
        return enqueue, work, peak_rss_mb(coordinator.child.process.pid)
    finally:
        place.close()


def bundled(bench, items, peers):
    """The best number of processes on each side."""
    ours = [bundled_seconds(bench, count, items) for count in PROCESSES]
    for row, with_enqueue in (("bundled_items_vs_peer", 0), ("bundled_with_enqueue_vs_peer", 1)):
        seconds = min(with_enqueue * enqueue + work for enqueue, work, _ in ours)
        theirs, name = min((with_enqueue * enqueue + work, name) for name, enqueue, work in peers)
        yield row, theirs / seconds, f"{items / seconds:,.0f}/s against {items / theirs:,.0f}/s ({name})"
    yield "bundled_rss_mb", max(rss for _, _, rss in ours), f"{items:,} items in bundles of 1,000"


def latency_ms(bench, rounds):
    """Request sent → handler begun, one at a time, on a system that does nothing else."""
    place = bench.place()
    try:
        place.coordinator().start()
        worker = Process(our_words(bench, place, 1))
        worker.go()
        request(place, 1, "warm-up")
        eventually(lambda: "warm-up-0" in worker.begun, LIMIT_S, "the worker has come to its stride")
        place.wait_idle()
        events, late = place.events(), []
        for number in range(rounds):
            sent = time.time()
            events.send("delivery", "request", f"ping-{number}", {})
            events.flush()
            begun = eventually(lambda item=f"ping-{number}": worker.begun.get(item), 10, f"item {number} is begun", every=0.02)
            late.append(begun / 1000 - sent * 1000)
        worker.end()
        return statistics.median(late)
    finally:
        place.close()


def warm_rate(bench, program=None):
    """Items a second of one process, after as many untimed items: a JVM spends its first seconds compiling."""
    items, place, warm = bench.sizes.items, bench.place(), []

    def is_done(processes):
        if (finished := processes[0].finished) <= items:
            warm.clear()
        warm.append((finished, time.monotonic()))
        return finished >= 2 * items

    try:
        place.coordinator().start()
        request(place, 2 * items)
        place.wait_idle(LIMIT_S)
        place.database.query("VACUUM ANALYZE lease.lease")
        run(lambda: Process(our_words(bench, place, CREDIT, program=program)), 1, is_done)
        (first, since), *_, (last, until) = warm
        return (last - first) / (until - since)
    finally:
        place.close()


def clients(bench):
    programs = {"java": [*JAVA, "-cp", classpath(pathlib.Path(HERE, "IdleWorker.java")), "IdleWorker"],
                "python": ["env", f"PYTHONPATH={ROOT}/clients/python/src", sys.executable, "-B", f"{HERE}/idle_worker.py"]}
    in_c = warm_rate(bench)
    for language, program in programs.items():
        rate = warm_rate(bench, program)
        yield f"{language}_vs_c", rate / in_c, f"{rate:,.0f}/s against {in_c:,.0f}/s"


def items_against_release(bench):
    sides, ratios = {"ours": bench, "release": bench.released()}, {}
    for kind in ("delivery", "cleanup"):
        seconds = {side: [] for side in sides}
        for number in range(bench.sizes.rounds):
            for side in in_turn(sides, number):
                seconds[side].append(our_seconds(sides[side], 2, bench.sizes.contracts, kind))
        ratios[kind] = ratio_of(seconds["release"], seconds["ours"])
    yield "items_vs_release", min(ratios.values())[0], ", ".join(f"{kind} {text}" for kind, (_, text) in ratios.items())


def workers(bench):
    items = bench.sizes.items
    rates = {}
    libraries, peers = [], []
    for name, needs, install, left in LIBRARIES:
        missing = [program for program in needs if shutil.which(program) is None]
        if missing:
            bench.tell(f"  {name} is LEFT OUT: {', '.join(missing)} not found")
        else:
            libraries.append((name, install(), left))
    for count in PROCESSES:
        for name, command, left in libraries:
            peers.append((name, *peer_seconds(bench, command, left, count, items)))
            rates[name, count] = items / peers[-1][2]
        rates["ours", count] = items / our_seconds(bench, count, items)
        bench.tell(f"  {count} processes: " + ", ".join(f"{name} {rates[name, count]:,.0f}/s" for name, at in rates if at == count))
    ours = max(rates["ours", count] for count in PROCESSES)
    if libraries:
        fastest = max((rate, name, count) for (name, count), rate in rates.items() if name != "ours")
        yield "items_vs_peer", ours / fastest[0], f"{ours:,.0f}/s against " + " and ".join(
            f"{max(rates[name, count] for count in PROCESSES):,.0f}/s ({name})" for name, _, _ in libraries)
        yield from bundled(bench, items, peers)
    if bench.sizes.with_release:
        yield from items_against_release(bench)
    yield from clients(bench)
    yield "item_latency_p50_ms", latency_ms(bench, bench.sizes.pings), f"{bench.sizes.pings} items, one at a time"
