"""Programs of each release since 0.2.0 against the current coordinator, with their own and current libraries."""

import secrets

import pytest

import release
from client_probes import ClientProbes
from fixtures import folder_of
from place import Place
from rolling import released_deployment
from waiting import eventually


@pytest.fixture(scope="module", params=release.since("0.2.0"))
def site(request, postgres, kafka, build):
    with released_deployment(Place(postgres, kafka, build, folder_of(request, build)), request.param) as site:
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
