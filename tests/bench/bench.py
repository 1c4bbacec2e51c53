"""The benchmarks: interleaved runs of lease-bench, medians, and one table with each figure beside its aim.

    bench.py [--json FILE] [--save | --smoke] [--only NAME ...] [--rounds N] [--contracts N] [--release VERSION]

Runs on the system that `./dev bench` has started (LEASE_TEST_BROKERS, LEASE_TEST_DATABASE, LEASE_TEST_BIN). A ratio compares
two things measured in turn in the same run on the same machine; the absolute figures behind it stand beside it.
"""
import argparse
import copy
import json
import os
import statistics
import subprocess
import sys
import tempfile

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../clients/support"))
sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../clients/money"))

import books_costs
import bulk_costs
import example_costs
import job_costs
import release
import transfer_costs
from kafka import GivenKafka
from place import Place
from postgres import GivenPostgres
from history import history
from pool import items_against_release, peak_rss_mb, workers
from fence_costs import fence_costs
from guard import guard
from line import line
from mysql_costs import mysql_costs
from file_costs import files, files_against_the_last, outage
from outbox_costs import outbox, outbox_against_the_last
from aged_costs import aged, restored
from ctl import ctl
from rebuild_costs import rebuild
from rounds import cpu_s, in_turn, postmaster_of, ratio_of
from runs import runs
from saved_figures import ROWS, save


class Sizes:
    """How much is run: in earnest, or just enough to see that everything works."""

    def __init__(self, smoke):
        self.rounds = 1 if smoke else 3
        self.events = 3000 if smoke else 60000
        self.with_release = not smoke
        self.pings = 20 if smoke else 400
        self.hot = 2000 if smoke else 30000
        self.few = 1000 if smoke else 10_000
        self.many = 5000 if smoke else 1_000_000
        self.covered = 20_000 if smoke else 1_000_000
        self.covered_rounds = 10 if smoke else 200
        self.items = 2000 if smoke else 100_000
        self.contracts = self.items
        self.case = ""
        self.release = release.LATEST
        self.guard_rounds = 3 if smoke else 40
        self.turns = 3 if smoke else 200
        self.warm_up_s = 0.2 if smoke else 20
        self.calls_s = 0.5 if smoke else 2
        self.call_rounds = 1 if smoke else 5
        self.idle_rounds = 1 if smoke else 7


def figures(line):
    """'sql count 10 us 5' → {'count': 10, 'us': 5}"""
    words = line.split()[1:]
    return {words[i]: int(words[i + 1]) for i in range(0, len(words), 2)}


class Bench:
    def __init__(self, folder, sizes):
        self.postgres = GivenPostgres(os.environ["LEASE_TEST_DATABASE"])
        self.kafka = GivenKafka(os.environ["LEASE_TEST_BROKERS"])
        self.postgres.start()
        self.kafka.start()
        self.build = os.environ["LEASE_TEST_BIN"]
        self.folder = folder
        self.sizes = sizes
        self.places = 0

    def released(self):
        """The same servers with the released programs."""
        other = copy.copy(self)
        other.build, other.folder = str(release.benchmark_build(self.sizes.release)), os.path.join(self.folder, "release")
        return other

    def tell(self, text):
        print(text, file=sys.stderr, flush=True)

    def place(self):
        self.places += 1
        return Place(self.postgres, self.kafka, self.build, os.path.join(self.folder, str(self.places))).prepare()

    def command(self, place, mode, run, **options):
        words = [os.path.join(self.build, "tests/bench/lease-bench"), mode, "--database", place.database.conninfo,
                 "--brokers", self.kafka.brokers, "--prefix", place.prefix, "--run", run]
        for key, value in options.items():
            words += [f"--{key}", str(value)]
        return words, dict(os.environ, **place.environment())

    def run(self, place, mode, run, **options):
        words, environment = self.command(place, mode, run, **options)
        done = subprocess.run(words, env=environment, stdout=subprocess.PIPE, timeout=900, check=True)
        return figures(done.stdout.decode().splitlines()[-1])

    def per_second(self, place, mode, run, **options):
        got = self.run(place, mode, run, **options)
        return got["count"] / (got["us"] / 1e6)

    def full_path(self, place, run, kind, count):
        """Events per second through a coordinator with one lane that finds everything waiting; and its largest resident size."""
        self.run(place, "produce", run, kind=kind, count=count)
        place.database.query("TRUNCATE lease.journal")      # the grants that prepared the load must not count as answers
        words, environment = self.command(place, "drain", run, count=count)
        drain = subprocess.Popen(words, env=environment, stdout=subprocess.PIPE)
        try:
            assert drain.stdout.readline() == b"ready\n"
            coordinator = place.coordinator(lanes=1).start()
            out = drain.communicate(timeout=300)[0].decode()
            assert drain.returncode == 0, "not every command was answered"
            rss = peak_rss_mb(coordinator.child.process.pid)
            place.wait_idle()
            assert place.database.value("SELECT count(*) FROM lease.timeline") == count
            coordinator.stop()
        finally:
            if drain.poll() is None:
                drain.kill()
                drain.wait()
        got = figures(out.splitlines()[-1])
        return got["count"] / (got["us"] / 1e6), rss


def mixed_load(bench, run):
    """Also the database's microseconds of CPU time for each event, with those that prepare the load."""
    place = bench.place()
    try:
        server = postmaster_of(place.database.connect)
        before = cpu_s(server)
        rate, rss = bench.full_path(place, run, "mixed", bench.sizes.events)
        return rate, rss, (cpu_s(server) - before) * 1e6 / bench.sizes.events
    finally:
        place.close()


def bare_load(bench, run):
    place = bench.place()
    try:
        return (bench.per_second(place, "sql", run, count=bench.sizes.events),)
    finally:
        place.close()


def throughput(bench):
    """The bare connection, the full path and the released version's, in turn."""
    sides = {"sql": (bare_load, bench), "full": (mixed_load, bench)}
    if bench.sizes.with_release:
        sides["release"] = mixed_load, bench.released()
        mixed_load(sides["release"][1], "warm-up")      # a cold broker would count against whichever comes first
    found = {name: [] for name in sides}
    for i in range(bench.sizes.rounds):
        for name in in_turn(sides, i):
            load, of = sides[name]
            found[name].append(load(of, f"{name}{i}"))
        bench.tell("  " + ", ".join(f"{name} {rounds[-1][0]:,.0f}/s" for name, rounds in found.items()))
    full, rss, cpu = zip(*found.pop("full"))
    for name, rounds in found.items():
        others, *more = zip(*rounds)
        ratio, spread = ratio_of(full, others)
        text = f"{spread}: {statistics.median(full):,.0f}/s against {statistics.median(others):,.0f}/s"
        yield f"full_path_vs_{name}", ratio, text + (f"; database CPU {ratio_of(cpu, more[1])[1]}" if more else "")
    yield "rss_mb", max(rss), f"{bench.sizes.events:,} events waiting"


def ping(bench):
    place = bench.place()
    # Topics of the shape of ours: a fetch that names twelve partitions costs more than one that names one.
    place.make_topics(("bench.one", "bench.two"), 12)
    place.coordinator().start()
    got = bench.run(place, "latency", "ping", rounds=bench.sizes.pings)
    place.close()
    return got


def latency(bench):
    old = ping(bench.released()) if bench.sizes.with_release else None
    got = ping(bench)
    ratio = got["ours_us"] / got["floor_us"]
    yield "latency_vs_floor", ratio, f"{got['ours_us'] / 1000:.2f} ms against {got['floor_us'] / 1000:.2f} ms"
    if old:
        before = old["ours_us"] / old["floor_us"]
        yield "latency_vs_release", ratio / before, f"{ratio:.2f} times the floor against {before:.2f}"


def preload(place, count):
    """Held leases, straight into the table: a benchmark's own database only."""
    place.database.query(f"""
      INSERT INTO lease.lease (kind, lease, state, holder, claim_id, fence, since, lease_until, ttl_ms, attempt, check_at)
      SELECT 'settlement', 'present-' || i, 'held', 'run-' || i, gen_random_uuid(), nextval('lease.fence'), now(),
             now() + interval '1 day', 3600000, 1, now() + interval '1 day'
        FROM generate_series(1, {count}) i""")
    place.database.query("VACUUM ANALYZE lease.lease")


def size(bench):
    few, many = bench.place(), bench.place()
    preload(few, bench.sizes.few)
    preload(many, bench.sizes.many)
    small, large = [], []
    for i in range(bench.sizes.rounds):
        small.append(bench.per_second(few, "sql", f"r{i}", count=bench.sizes.events // 2))
        large.append(bench.per_second(many, "sql", f"r{i}", count=bench.sizes.events // 2))
        bench.tell(f"  {bench.sizes.few:,} leases {small[-1]:,.0f}/s, {bench.sizes.many:,} leases {large[-1]:,.0f}/s")
    few.close()
    many.close()
    yield ("leases_1e6_vs_1e4", statistics.median(x / y for x, y in zip(large, small)),
           f"{statistics.median(large):,.0f}/s against {statistics.median(small):,.0f}/s")


def covered(bench):
    place = bench.place()
    got = bench.run(place, "covered", "covered", count=bench.sizes.covered, rounds=bench.sizes.covered_rounds)
    place.close()
    for what in ("renew", "finish"):
        big, small = got[f"{what}_big_us"], got[f"{what}_small_us"]
        yield f"{what}_1e6_vs_1", big / small, f"{big} µs against {small} µs"
    yield "start_vs_update", got["start_us"] / got["update_us"], f"{got['start_us'] / 1000:.1f} ms against {got['update_us'] / 1000:.1f} ms"


def hot(bench):
    place = bench.place()
    rate, _ = bench.full_path(place, "hot", "hot", bench.sizes.hot)
    place.close()
    yield "hot_key_events_per_s", rate, f"{bench.sizes.hot:,} renewals of one lease"


PARTS = {"throughput": throughput, "latency": latency, "size": size, "covered": covered, "hot": hot, "history": history, "rebuild": rebuild, "guard": guard, "bulk": bulk_costs.bulk, "mysql": mysql_costs, "fence": fence_costs, "line": line, "workers": workers, "items": items_against_release, "ctl": ctl, "aged": aged, "restored": restored, "runs": runs, "outbox": outbox, "files": files, "outage": outage, "files-against": files_against_the_last, "outbox-against": outbox_against_the_last} | job_costs.PARTS | transfer_costs.PARTS | example_costs.PARTS | books_costs.PARTS
BY_NAME = ("guard", "bulk", "mysql", "fence", "workers", "items", "ctl", "aged", "restored", "runs", "outbox", "files", "outage", "files-against", "outbox-against", *job_costs.PARTS, *transfer_costs.PARTS, *example_costs.PARTS, *books_costs.PARTS)      # run only when asked for


def show(found):
    print(f"{'measured':<28} {'value':>10} {'aim':>8}  {'figures':<38} what")
    for name, aim, better, what in ROWS:
        if name not in found:
            continue
        value, behind = found[name]
        bound = "" if aim is None else f"{'≥' if better == 'higher' else '≤'} {aim:g}"
        is_met = aim is None or (value >= aim if better == "higher" else value <= aim)
        print(f"{name:<28} {value:>10,.2f} {bound:>8}{' ' if is_met else '!'} {behind:<38} {what}")


def main():
    parser = argparse.ArgumentParser(prog="./dev bench --", description=__doc__.splitlines()[0])
    parser.add_argument("--json", help="also write the rows to this file")
    earnest = parser.add_mutually_exclusive_group()
    earnest.add_argument("--save", action="store_true", help="make these the manual's figures, in tests/bench/figures.json")
    earnest.add_argument("--smoke", action="store_true", help="just enough to see that everything works; the figures mean nothing")
    parser.add_argument("--only", nargs="+", choices=sorted(PARTS), help=f"these parts only (without it: all but {', '.join(BY_NAME)})")
    parser.add_argument("--rounds", type=int, help="how often the sides of a ratio take turns (3)")
    parser.add_argument("--contracts", type=int, help="the size of a settlement, and the items of items_vs_release (100000)")
    earnest.add_argument("--case", default="", help="of the examples and settlements, only those with this in their label, such as 'Django on MySQL'")
    parser.add_argument("--release", choices=release.VERSIONS, help="the release to compare with (the latest)")
    options = parser.parse_args()
    sizes = Sizes(options.smoke)
    sizes.rounds, sizes.contracts = options.rounds or sizes.rounds, options.contracts or sizes.contracts
    sizes.release = release.VERSIONS.get(options.release, sizes.release)
    sizes.case = options.case
    found = {}
    with tempfile.TemporaryDirectory(prefix="leasehold-bench-") as folder:
        os.chmod(folder, 0o711)
        bench = Bench(folder, sizes)
        for part in options.only or [part for part in PARTS if part not in BY_NAME]:
            bench.tell(f"{part} ...")
            measured = {name: (value, behind) for name, value, behind in PARTS[part](bench)}
            found |= measured
            if options.save:
                changed = [f" --{name} {getattr(options, name)}" for name in ("rounds", "contracts", "release") if getattr(options, name)]
                save(measured, f"./dev bench -- --only {part}{''.join(changed)}", bench.postgres.version())
    show(found)
    if options.json:
        rows = [{"name": name, "value": round(found[name][0], 4), "aim": aim, "better": better}
                for name, aim, better, _ in ROWS if name in found]
        with open(options.json, "w", encoding="utf-8") as file:
            json.dump(rows, file, indent=1)
            file.write("\n")


if __name__ == "__main__":
    main()
