"""Settlements and a cleanup pool lose no lease when any one process dies, with no timeout changed anywhere.

Three brokers, two coordinators, and the C, Python and Java clients. Items begin throughout one renewal period, so
the fault meets some just before their renewal. A broker or coordinator stays away until all work has finished.
"""

import contextlib
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor

import pytest

from audit import Books
from client_probes import LANGUAGES, ClientProbes
from fixtures import folder_of
from kafka_cluster import Cluster
from place import Place
from postgres import Postgres
from system import temporary_folder
from waiting import eventually

pytestmark = [pytest.mark.long, pytest.mark.alone]

TTL_S = 30
THREADS = 5
ITEMS = THREADS * len(LANGUAGES)
PARTITIONS = 96


class UntunedSystem:
    def __init__(self, place):
        self.place, self.cluster, self.database = place, place.kafka, place.database
        self.coordinators = [place.coordinator(session_timeout_ms=None) for _ in range(2)]
        self.victims = Counter()

    def heal(self):
        self.cluster.heal()
        self.cluster.elect_preferred(self.cluster.partitions())
        for one in self.coordinators:
            one.thaw()
            if not one.child.is_running():
                one.start()
        eventually(self._is_shared, 120, "each coordinator is ready and has half of the partitions", every=0.2)

    def _is_shared(self):
        owners = self.database.query("SELECT count(*) FROM lease.partitions GROUP BY owner")
        return owners == [(PARTITIONS // 2,)] * 2 and all(one.is_ready() for one in self.coordinators)

    def choose_broker(self, is_controller, has_group):
        """Prefers one that no test has hit, and moves the coordinators' group to it or away from it."""
        controller = self.cluster.controller()
        others = sorted({1, 2, 3} - {controller}, key=lambda node: self.victims[node])
        victim = controller if is_controller else others[0]
        self.victims[victim] += 1
        group = self.cluster.place_of_group(self.place.prefix + "lease-coordinator")
        self.move([group], sorted((1, 2, 3), key=lambda node: (node == victim) != has_group))
        assert victim in self.cluster.leaders(self.place.prefix + "lease.renewals").values()
        return self.cluster.node(victim)

    def move(self, partitions, replicas):
        self.cluster.reassign(dict.fromkeys(partitions, replicas))

        def has_moved():
            self.cluster.elect_preferred(partitions)
            return all(self.cluster.leaders(one[0])[one] == replicas[0] for one in partitions)

        eventually(has_moved, 60, "the partitions have moved", every=0.2)

    def relay_leader(self):
        owner = self.database.value("SELECT owner FROM lease.relay_status")
        return next(one for one in self.coordinators if owner.endswith(one.name))


@pytest.fixture(scope="module")
def deployed(request, build):
    folder = folder_of(request, build)
    with temporary_folder(in_memory=True) as data, contextlib.ExitStack() as cleanup:
        cluster, postgres = Cluster(f"{data}/kafka", is_tuned=False), Postgres(f"{data}/postgres")
        cleanup.callback(cluster.keep_logs, folder)
        cleanup.callback(cluster.stop)
        cleanup.callback(postgres.stop)
        place = Place(postgres.start(), cluster.start(), build, folder).prepare()
        cleanup.callback(place.end)
        yield UntunedSystem(place)


@pytest.fixture
def site(deployed):
    deployed.heal()
    return deployed


def until(moment):
    eventually(lambda: time.monotonic() >= moment, 600, "it is time", every=0.02)


def longest_wait(probe, name, seconds):
    """Sends requests under ever new names, as a service does beside its runs. Returns the slowest one's time."""
    end, waits = time.monotonic() + seconds, []
    while (sent := time.monotonic()) < end:
        answer = probe.ask(f"request delivery {name}-{len(waits)}", limit=300)
        assert answer["status"] == "accepted", answer
        waits.append(time.monotonic() - sent)
        until(sent + 0.5)
    return round(max(waits), 1)


def work_through(site, folder, fault, ttl_s=TTL_S):
    """Calls `fault` in the middle of the work, which goes on for a whole TTL after it."""
    name, database = folder.name.split("__")[-1], site.database
    settings = {"ttl_ms": ttl_s * 1000, "answer_timeout_ms": ttl_s * 2000}  # for 30 s, the libraries' defaults
    period, work_ms = ttl_s / 3, (ttl_s + ttl_s // 3) * 1000
    with contextlib.ExitStack() as cleanup, ThreadPoolExecutor() as threads:
        pools, runs = {}, {}
        for language in LANGUAGES:
            probes = ClientProbes(site.place, language, folder / language)
            cleanup.callback(probes.end)
            pools[language] = probes.pool(concurrency=THREADS, credit=THREADS, **settings)
            runs[language] = probes.run(**settings)
        for language, run in runs.items():
            assert run.ask(f"start {name}-{language} 60000 album/{language}")["status"] == "accepted"
        runs["c"].say(f"progress {work_ms}")
        events, begun = site.place.events(), time.monotonic()
        for number in range(ITEMS):
            until(begun + period * number / ITEMS)
            events.send("cleanup", "request", f"{name}-{number}", {"payload": {"mode": "slow", "ms": work_ms}})
            events.flush()
        for pool in pools.values():
            pool.wait_for("begin", count=THREADS)

        waits = {one: threads.submit(longest_wait, runs[one], f"{name}-{one}", ttl_s) for one in ("python", "java")}
        fault()
        print(f"{name}: the slowest request took", {one: wait.result() for one, wait in waits.items()}, "seconds")
        assert runs["c"].wait_for("mine", limit=2 * ttl_s)["mine"]
        for language, run in runs.items():
            assert run.ask("finish 60000")["status"] == "accepted", f"{language} lost its run"
        for pool in pools.values():
            pool.wait_for("settled", limit=2 * ttl_s, count=THREADS)
        assert not [event for probe in (*pools.values(), *runs.values()) for event in probe.find("lost")]
    database.forget_connection()
    leases = "SELECT state, attempt, count(*) FROM lease.leases WHERE kind <> 'delivery' AND starts_with(lease, %s)"
    assert database.query(f"{leases} GROUP BY 1, 2", (name,)) == [("finished", 1, ITEMS + len(runs))]
    assert database.query("SELECT subject FROM lease.timeline WHERE event = 'lapsed'") == []


@pytest.mark.parametrize("fault", ["kill", "freeze"])
@pytest.mark.parametrize("role", ["controller_and_group", "group", "neither"])
def test_lost__broker(site, folder, role, fault):
    broker = site.choose_broker(is_controller="controller" in role, has_group="group" in role)
    work_through(site, folder, getattr(broker, fault))


def test_lost__the_only_broker_that_clients_read_from(site, folder):
    """They have no other connection on which to learn of the new leaders."""
    victim = site.cluster.controller()
    outputs = [site.cluster.leaders(site.place.prefix + topic) for topic in ("lease.results", "lease.grants")]
    site.move([*outputs[0], *outputs[1]], sorted((1, 2, 3), key=lambda node: node != victim))
    work_through(site, folder, site.cluster.node(victim).freeze)


@pytest.mark.parametrize("fault", ["kill", "freeze"])
def test_lost__coordinator(site, folder, fault):
    work_through(site, folder, getattr(site.relay_leader(), fault))


@pytest.mark.parametrize(("ttl_s", "away_s"), [(TTL_S, 10), (150, 60)])
def test_lost__postgresql(site, folder, ttl_s, away_s):
    """A restart with the default TTL, and the length of a managed failover with the TTL that the docs advise."""

    def restart():
        back = time.monotonic() + away_s
        site.place.postgres.crash()
        until(back)
        site.place.postgres.start()

    work_through(site, folder, restart, ttl_s)


def test_audit_passes_after_all_faults(site):
    site.place.wait_idle()
    found = Books(site.place).audit()
    assert found.code == 0, found
