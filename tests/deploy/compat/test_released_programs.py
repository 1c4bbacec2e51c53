"""Programs of the latest release against the current coordinator, with their own and current libraries."""

import contextlib
import re
import secrets
import sys
from pathlib import Path

import pytest

import release
from client_probes import ClientProbes
from fixtures import folder_of
from place import Place
from probe import Probes
from processes import Child, run
from rolling import released_deployment
from waiting import eventually


@pytest.fixture(scope="module")
def site(request, postgres, kafka, build):
    with released_deployment(Place(postgres, kafka, build, folder_of(request, build))) as site:
        site.old.ctl("kind", "add", "sweep", "--mode", "pool", "--bundle", 20)
        site.upgrade()
        site.load_gate(release.ROOT)
        yield site


@pytest.fixture(params=["python-released", "python-current", "java-released", "java-current"])
def probes(request, site, folder):
    language, library = request.param.split("-")
    made = ClientProbes(
        site.new, language, folder, site.released, site.released if library == "released" else release.ROOT
    )
    yield made
    made.end()


@pytest.fixture
def name():
    return f"정산-{secrets.token_hex(3)}"


def accepted(probe, line):
    answer = probe.ask(line)
    assert answer["status"] == "accepted", answer
    return answer


def wait_for(site, name, *expected):
    eventually(lambda: site.lease(name, "state, attempt") == expected, 60, f"{name} is {expected}", every=0.1)


def test_runs(site, probes, name):
    first, second = probes.run(), probes.run()
    fence = accepted(first, f"start {name} 0 album/{name}")["fence"]
    refused = second.ask(f"start other-{name} 0 album/{name}")
    assert (refused["error"], refused["held_by"]["holder"]) == ("Held", first.holder)
    second.say(f"patient queued-{name} 60000 album/{name}")
    eventually(lambda: site.database.query("SELECT 1 FROM lease.line"), 60, "the second start is queued")
    assert [accepted(first, f"once pay {end}")["new"] for end in ("rollback", "commit", "commit")] == [
        True,
        True,
        False,
    ]
    accepted(first, "advance calculated 60000")
    accepted(first, "finish 60000")
    assert second.wait_for("answer", count=2)["fence"] > fence
    accepted(second, "release 60000")
    assert first.ask(f"start {name} 0")["error"] == "Final"
    assert accepted(first, f"again {name} 0")["generation"] == 2
    accepted(first, "finish 60000")
    assert "first line" in first.ask(f"block raised-{name} 0 raise")["message"]
    assert site.lease(f"raised-{name}") == ("free",)
    numbers = accepted(first, "results 2")["numbers"] + accepted(first, "results 2")["numbers"]
    assert len(set(numbers)) == 4


def test_recurring_job_starts_a_new_generation_after_a_crash(site, probes, name):
    crashed, successor = probes.run(ttl_ms=3000), probes.run()
    assert accepted(crashed, f"again {name} 0")["generation"] == 1
    assert successor.ask(f"again {name} 0")["error"] == "Held"
    crashed.kill()
    eventually(lambda: site.lease(name) == ("free",), 60, "the lease has expired", every=0.1)
    assert accepted(successor, f"again {name} 0")["generation"] == 2
    accepted(successor, "finish 60000")


def test_items_and_bundles(site, probes, name):
    producer = probes.run()
    accepted(producer, f"request cleanup cancelled-{name}")
    accepted(producer, f"cancel cleanup cancelled-{name}")
    accepted(producer, f"enqueue enqueued-{name} commit")
    modes = ",".join(f'"{mode}-{name}":{{"mode":"{mode}"}}' for mode in ("result", "fail", "poison"))
    assert accepted(producer, f"items cleanup {{{modes}}}")["refused"] == {}
    assert accepted(producer, f"bulk sweep {name} 30")["refused"] == {}
    probes.pool("cleanup")
    probes.pool("sweep", batches=1)
    wait_for(site, f"cancelled-{name}", "cancelled", 0)
    wait_for(site, f"enqueued-{name}", "finished", 1)
    wait_for(site, f"result-{name}", "finished", 1)
    wait_for(site, f"fail-{name}", "finished", 2)
    wait_for(site, f"poison-{name}", "dead", 1)
    states = """SELECT coalesce(l.state, b.state), count(*) FROM lease.bundled_items b
                  LEFT JOIN lease.leases l USING (kind, lease) WHERE starts_with(lease, %s) GROUP BY 1 ORDER BY 1"""
    # The probe fails names that end with 0 or 5 for good.
    eventually(lambda: site.database.query(states, (name,)) == [("dead", 6), ("finished", 24)], 60, "all have ended")


def test_released_binary_runs_with_the_current_shared_library(site, build, monkeypatch):
    monkeypatch.setenv("LD_LIBRARY_PATH", f"{build}/worker")
    with contextlib.ExitStack() as cleanup:
        probes = Probes(site.old)
        cleanup.callback(probes.end)
        program = probes.run(ttl_ms=600000)
        libraries = Path(f"/proc/{program.process.pid}/maps").read_text()
        assert f"{Path(build).resolve()}/worker/liblease-worker" in libraries
        assert program.ask("start relinked 60000 album/3")["outcome"] == "granted"
        refused = probes.run(ttl_ms=600000).ask("start second 60000 album/3")
        assert (refused["outcome"], refused["held_by"]["holder"]) == ("held", program.holder)
        assert program.ask_past_busy("finish 60000")["outcome"] == "finished"


def check_examples(site, item, producer, worker, results):
    environment = site.old.environment()
    log = Path(site.new.folder) / f"{item}.log"
    with contextlib.ExitStack() as running:
        for command in (worker, results):
            running.callback(Child(item, command, log, env=environment).start().stop)
        run([*producer, "delivery.request", item], env=environment)
        line = re.compile(rf"\d+ finished delivery/{item} fence \d+")
        eventually(lambda: line.search(log.read_text()), 90, f"{log} shows the finished item", every=0.1)
    assert site.lease(item) == ("finished",)


def test_released_python_examples(site):
    def program(name, *words):
        return [sys.executable, "-u", site.released / f"examples/python/{name}.py", *words]

    check_examples(site, "python", program("producer"), program("worker", "--kind", "delivery"), program("results"))
