"""The conformance cases that need no Kafka, process or SQL of their own, run against the Python test kit."""

import queue
import runpy
import sys
import threading
from types import SimpleNamespace

import pytest

from conformance import test_client_features, test_conformance, test_conformance_faults
from frameworks import leasehold
from probe import Probe, Probes
from services import PROBES
from waiting import eventually

CASES = {
    test_conformance: ["worker__reports_each_ending_once", "run__excludes_others_until_it_ends"],
    test_conformance_faults: ["queue__a_start_that_gives_up_leaves_it"],
    test_client_features: [
        "block__finishes_unless_it_raises",
        "large_results__are_split_and_an_oversized_one_is_replaced",
        "again__is_a_generation_with_its_own_effects",
        "once__is_rolled_back_if_the_item_is_then_failed",
        "later__rolls_back_waits_and_uses_no_attempt",
        "cancel__ends_an_item_or_a_run",
        "enqueue__follows_the_transaction",
    ],
}
globals().update({f"test_{case}": getattr(file, f"test_{case}") for file in CASES for case in CASES[file]})


class ThreadProbe(Probe):
    """client_probe.py on a thread, because the kit serves only its own process."""

    def __init__(self, *words):
        self.events, self.log, self._lines, self._orders = [], "the kit", queue.SimpleQueue(), queue.SimpleQueue()
        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(sys, "argv", ["", *words])
            serve = runpy.run_path(PROBES / "client_probe.py")["serve"]
        serve.__globals__["write"] = self._lines.put
        self._thread = threading.Thread(target=serve, args=[iter(self._orders.get, "end")], daemon=True)
        self._thread.start()
        self.holder = self.wait_for("started")["holder"]

    def say(self, line):
        self._orders.put(line)

    def end(self):
        self.say("end")
        self._thread.join(60)

    def log_tail(self):
        return ""


class ThreadProbes(Probes):
    def _start(self, side, kind, **settings):
        self.started.append(ThreadProbe(side, kind, *(f"{key}={value}" for key, value in settings.items())))
        return self.started[-1]


class KitPlace:
    """What services.py asks of a place, answered through the kit's public calls."""

    def __init__(self, kit):
        self.kit, self.database = kit, self
        self.send = kit.client.send
        self.events = self.reader = lambda *_: self
        self.flush = self.wait_idle = lambda: None

    def query(self, _state_of, names):
        return [(state,) for kind in ("cleanup", "settlement") if (state := self.kit.state(kind, *names))]

    def wait_for(self, condition):
        def find():
            results = self.kit.client.results()
            found = iter(lambda: results.poll(0), None)
            records = (SimpleNamespace(key=one.name.encode(), outcome=one.outcome, value=one.data) for one in found)
            return next(filter(condition, records), None)

        return eventually(find)


@pytest.fixture
def place(postgres, monkeypatch):
    database = postgres.create_database()
    monkeypatch.setenv("DATABASE", database.conninfo)
    with leasehold.testing.Kit() as kit:
        yield KitPlace(kit)
    database.drop()


@pytest.fixture
def language():
    return "python"


@pytest.fixture
def services(place):
    probes = ThreadProbes(place)
    yield probes
    probes.end()
