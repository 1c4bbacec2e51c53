"""Runs as applications call them: start, wait for the grant, finish, wait for the result.

A caller is a program that reads orders, "THREADS SHARED MILLISECONDS". Each thread makes start-and-end pairs for that
long, and at least one. It uses a new name each time or, with SHARED, is a holder that queues for one common name. The
caller answers with a line for each pair, the microseconds of its start and of its end, and then an empty line.
"""

import contextlib
import statistics
import subprocess
import sys
import time
import urllib.request
from pathlib import Path
from typing import NamedTuple

import conda
import release
from java_client import JAVA, ROOT, classpath
from pool import copy_of
from processes import Child, free_port, run
from waiting import eventually

HERE = Path(__file__).parent
SHAPES = {"alone": (1, False), "parallel": (64, False), "contended": (8, True)}
IDLE_S = 12  # longer than a client keeps reading an unused partition


class Sample(NamedTuple):
    rate: float
    starts_ms: list[float]
    ends_ms: list[float]


class Caller:
    def __init__(self, stack, words):
        pipe = subprocess.PIPE
        self.process = stack.enter_context(subprocess.Popen(words, stdin=pipe, stdout=pipe, text=True))

    def order(self, threads, is_shared, seconds):
        begun = time.monotonic()
        print(threads, int(is_shared), round(seconds * 1000), file=self.process.stdin, flush=True)
        pairs = []
        while (line := self.process.stdout.readline()) != "\n":
            assert line, f"{self.process.args[-3:]} has ended"
            pairs.append([int(word) / 1000 for word in line.split()])
        return Sample(len(pairs) / (time.monotonic() - begun), *map(list, zip(*pairs, strict=True)))


def etcd_caller(stack, folder):
    """A single etcd node with its defaults, which syncs each write, on the same disk as PostgreSQL and Kafka."""
    program = conda.environment("etcd", "etcd", alternative="leave out this benchmark") / "bin/etcd"
    peer = copy_of("etcd")
    run(["go", "build", "-o", "peer", "."], cwd=peer)
    clients, peers = (f"http://127.0.0.1:{free_port()}" for _ in range(2))
    words = [program, f"--data-dir={folder}/etcd", f"--initial-cluster=default={peers}"]
    words += [f"--listen-client-urls={clients}", f"--advertise-client-urls={clients}"]
    words += [f"--listen-peer-urls={peers}", f"--initial-advertise-peer-urls={peers}"]
    server = Child("etcd", words, f"{folder}/etcd.log").start()
    stack.callback(server.stop)

    def is_healthy():
        server.must_run()
        with contextlib.suppress(OSError), urllib.request.urlopen(f"{clients}/health", timeout=5):
            return True
        return False

    eventually(is_healthy, 30, "etcd is healthy")
    return Caller(stack, [f"{peer}/peer", clients])


def deploy(stack, bench):
    """Starts a coordinator with the default settings, and returns a caller's arguments."""
    place = bench.place()
    stack.callback(place.close)
    place.coordinator().start()
    return [bench.kafka.brokers, place.prefix]


def java_caller(stack, arguments, root=ROOT):
    return Caller(stack, [*JAVA, "-cp", classpath(HERE / "Caller.java", root=root), "Caller", *arguments])


def describe(samples):
    def spread(times):
        cuts = statistics.quantiles(times, n=100)
        return f"p50 {cuts[49]:.1f} p99 {cuts[98]:.1f} ms"

    starts = [ms for sample in samples for ms in sample.starts_ms]
    ends = [ms for sample in samples for ms in sample.ends_ms]
    return f"{statistics.median(sample.rate for sample in samples):,.0f}/s, start {spread(starts)}, end {spread(ends)}"


def compare(bench, callers):
    for shape in SHAPES.values():  # on two cores, the JVMs of the client and the broker compile for a minute
        for system, caller in callers.items():
            caller.order(*shape, bench.sizes.calls_s if system == "etcd" else bench.sizes.warm_up_s)
    for name, shape in SHAPES.items():
        rounds = [
            {system: caller.order(*shape, bench.sizes.calls_s) for system, caller in callers.items()}
            for _ in range(bench.sizes.call_rounds)
        ]
        figures = {system: describe([found[system] for found in rounds]) for system in callers}
        bench.tell(f"  {name}: {figures['ours']}")
        for other in [system for system in callers if system != "ours"]:
            ratio = statistics.median(found["ours"].rate / found[other].rate for found in rounds)
            yield f"runs_{name}_vs_{other}", ratio, f"{figures['ours']} against {figures[other]}"


def idle_starts(bench, callers):
    """The median start after a pause against that of a loop. The clients take turns within the pause."""
    steady, idle = {}, {language: [] for language in callers}
    for language, caller in callers.items():
        caller.order(1, False, bench.sizes.calls_s)
        sample = caller.order(1, False, bench.sizes.calls_s)
        bench.tell(f"  {language}, one thread: {describe([sample])}")
        steady[language] = statistics.median(sample.starts_ms)
    time.sleep(IDLE_S)
    for _ in range(bench.sizes.idle_rounds):
        for language, caller in callers.items():
            time.sleep(IDLE_S / len(callers))
            idle[language] += caller.order(1, False, 0).starts_ms
    after = {language: statistics.median(times) for language, times in idle.items()}
    figures = ", ".join(f"{language} {after[language]:.1f} against {steady[language]:.1f} ms" for language in callers)
    yield "idle_start_vs_steady", max(after[language] / steady[language] for language in callers), figures


def runs(bench):
    with contextlib.ExitStack() as stack:
        arguments = deploy(stack, bench)
        callers = {"ours": java_caller(stack, arguments), "etcd": etcd_caller(stack, bench.folder)}
        if bench.sizes.with_release:
            callers["release"] = java_caller(stack, deploy(stack, bench.released()), release.source(release.LATEST))
        yield from compare(bench, callers)
        python = ["env", f"PYTHONPATH={ROOT}/clients/python/src", sys.executable, "-B", HERE / "caller.py"]
        others = {"Python": python, "C": [Path(bench.build, "tests/bench/bench-caller")]}
        clients = {language: Caller(stack, [*words, *arguments]) for language, words in others.items()}
        yield from idle_starts(bench, {"Java": callers["ours"], **clients})
