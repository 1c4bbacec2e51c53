"""examples/go, which follows "Write a worker" without our clients, delivers to the example's inbox."""

import http.server
import os
import runpy
import signal
import threading
import time

import pytest

from pages import ROOT
from processes import Child, is_stopped, run
from waiting import eventually

TTL = 4
LIMIT = 90
Inbox = runpy.run_path(ROOT / "examples/python/inbox.py")["Inbox"]


@pytest.fixture(scope="module")
def program(tmp_path_factory):
    path = tmp_path_factory.mktemp("go") / "worker"
    settings = {"GOTOOLCHAIN": "local", "GOFLAGS": "-mod=readonly -buildvcs=false", "CGO_ENABLED": "0"}
    run(["go", "build", "-o", path, "."], env=settings, cwd=ROOT / "examples/go")
    return path


class DeliverySystem:
    """The system and an inbox. While `holds` is set, the next request waits before the inbox until `goes_on`."""

    def __init__(self, place, program, folder):
        self.place, self.program, self.folder = place, program, folder
        self.workers, self.arrived, self.answers = [], [], []
        self.holds, self.goes_on = False, threading.Event()
        site = self

        class Receiver(Inbox):
            highest, taken = {}, set()

            def do_POST(self):
                is_held, site.holds = site.holds, False
                site.arrived.append(self.headers["Lease-Item"])
                if is_held:
                    site.goes_on.wait(LIMIT)
                super().do_POST()

            def send_response(self, code, *message):
                site.answers.append(code)
                super().send_response(code, *message)

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def worker(self):
        command = [self.program, "-url", f"http://127.0.0.1:{self.server.server_port}/", "-ttl", f"{TTL}s"]
        log = self.folder / f"worker-{len(self.workers)}.log"
        self.workers.append(Child("worker", command, log, env=self.place.environment()).start())
        count = "SELECT count(*) FROM lease.demand"
        eventually(lambda: self.place.database.value(count) == len(self.workers), LIMIT, "the worker has claimed")
        return self.workers[-1]

    def request(self, item):
        self.place.ctl("send", "delivery.request", item, "--wait=60")

    def busy_worker(self):
        self.holds = True
        worker = self.worker()
        self.request("a")
        eventually(lambda: self.arrived, LIMIT, "the delivery has begun")
        return worker

    def history(self, item):
        query = "SELECT event FROM lease.timeline WHERE subject = %s AND event IN %s ORDER BY number"
        events = ("granted", "finished", "failed", "released")
        return [event for (event,) in self.place.database.query(query, (item, events))]

    def wait_for(self, item, *history):
        eventually(lambda: len(self.history(item)) >= len(history), LIMIT, f"{item} is {history[-1]}")
        assert self.history(item) == list(history)


@pytest.fixture
def site(small_place, program, folder):
    small_place.coordinator().start()
    made = DeliverySystem(small_place, program, folder)
    yield made
    made.goes_on.set()
    for worker in made.workers:
        worker.kill()
    made.server.shutdown()
    made.server.server_close()


def pause(worker):
    os.kill(worker.pid, signal.SIGSTOP)
    eventually(lambda: is_stopped(worker.pid), LIMIT, "the worker is paused")


def stop(worker):
    assert worker.stop() and worker.returncode() == 0


def let_a_ttl_pass():
    end = time.monotonic() + TTL
    eventually(lambda: time.monotonic() > end, LIMIT, "a TTL has passed")


def test_claim_and_work__may_each_outlast_the_ttl(site):
    site.holds = True
    site.worker()
    let_a_ttl_pass()
    site.request("정산 1")
    eventually(lambda: site.arrived, LIMIT, "the delivery has begun")
    let_a_ttl_pass()
    site.goes_on.set()
    site.wait_for("정산 1", "granted", "finished")
    assert site.answers == [204]


def test_pause_during_the_work__has_its_write_rejected_and_goes_on(site):
    paused = site.busy_worker()
    pause(paused)
    successor = site.worker()
    site.wait_for("a", "granted", "granted", "finished")
    site.goes_on.set()
    eventually(lambda: site.answers == [204, 409], LIMIT, "the late write is rejected")
    stop(successor)
    paused.signal(signal.SIGCONT)
    site.request("b")
    site.wait_for("b", "granted", "finished")
    assert site.history("a") == ["granted", "granted", "finished"]


def test_pause_before_the_grant__begins_no_work(site):
    paused = site.worker()
    pause(paused)
    site.request("a")
    site.wait_for("a", "granted")
    site.worker()
    site.wait_for("a", "granted", "granted", "finished")
    paused.signal(signal.SIGCONT)
    eventually(lambda: "lost a" in paused.log_tail(), LIMIT, "the worker gives the item up")
    stop(paused)
    assert site.arrived == ["a"]


def test_kill__leaves_the_item_to_a_successor(site):
    site.busy_worker().kill()
    site.worker()
    site.wait_for("a", "granted", "granted", "finished")


def test_shutdown_while_idle__withdraws_the_claim(site):
    stop(site.worker())
    site.request("a")
    site.place.wait_idle()
    assert site.history("a") == []
    site.worker()
    site.wait_for("a", "granted", "finished")


def test_shutdown_while_busy__finishes_its_item_and_takes_no_other(site):
    worker = site.busy_worker()
    worker.signal(signal.SIGTERM)
    site.request("b")
    site.goes_on.set()
    assert worker.wait() == 0
    site.place.wait_idle()
    assert (site.history("a"), site.history("b")) == (["granted", "finished"], [])
