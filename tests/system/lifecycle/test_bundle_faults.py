"""Bundled items under kills, pauses and restarts, with 1 % failing. LEASE_TEST_ITEMS=1000000 runs the full size."""

import collections
import itertools
import os
import signal

import pytest

import audit
from fileserver import GATE
from processes import Child
from waiting import eventually

ITEMS = int(os.environ.get("LEASE_TEST_ITEMS", 10000))
# Payload n: 0 of 200 always fails, 100 of 200 fails at its first attempt. The test can hold a worker before the gate.
SWEEP = """
CREATE TABLE effect (no serial, name text, fence bigint, verdict text);
CREATE FUNCTION sweep(p_fence bigint, p_claim uuid, p_attempt int, p_names text[], p_payloads text[])
RETURNS TABLE (index int, reason text, retry boolean) LANGUAGE sql AS $$
  SELECT pg_advisory_xact_lock_shared(pg_backend_pid());
  WITH item AS (SELECT name, no, n, n = 0 OR n = 100 AND p_attempt = 1 AS fails
                  FROM unnest(p_names, p_payloads) WITH ORDINALITY u (name, payload, no),
                       mod((payload::json ->> 'n')::int, 200) n),
       done AS (INSERT INTO public.effect (name, fence, verdict) SELECT resource, p_fence, verdict
                  FROM lease_gate.require_each(ARRAY(SELECT name FROM item WHERE NOT fails),
                                               p_fence, p_claim, 'delete'))
  SELECT no::int - 1, name || repeat('거부', 300), n <> 0 FROM item WHERE fails
$$;
UPDATE lease.kind SET bundle_max = 1000, backoff_base_ms = 10, backoff_max_ms = 100, attempts_max = 100
 WHERE kind = 'delivery'"""


def name_of(number):
    return f'폴더/"{number}"'


@pytest.fixture
def worker(small_place, build):
    """Starts a worker."""
    place, workers = small_place, []
    place.database.query(GATE.read_text(encoding="utf-8"))
    place.database.query(SWEEP)

    def start():
        words = [
            f"{build}/tests/system/lifecycle/batch_worker",
            place.kafka.brokers,
            place.prefix,
            place.database.conninfo,
        ]
        workers.append(Child("worker", words, f"{place.folder}/worker-{len(workers)}.log").start())
        return workers[-1]

    yield start
    for child in workers:
        child.kill()


def request(events, numbers):
    for at in range(0, len(numbers), 1000):
        items = [{"lease": name_of(n), "payload": {"n": n, "large": 2**70}} for n in numbers[at : at + 1000]]
        events.send("delivery", "request", f"part-{at}", {"items": items})
    events.flush()


def wait_until_ended(place):
    place.wait_idle(900)
    unfinished = "SELECT count(*) FROM lease.leases WHERE state IN ('ready', 'held')"
    eventually(lambda: place.database.value(unfinished) == 0, 900, "every item has ended", every=0.2)
    place.wait_idle()


def test_each_item__ends_once_and_no_stale_write_passes(small_place, worker):
    place, database, events = small_place, small_place.database, small_place.events()
    coordinator, late = place.coordinator().start(), worker()
    (pid,) = eventually(
        lambda: database.query(
            "SELECT pid FROM pg_stat_activity WHERE application_name = 'sweep' AND datname = current_database()"
        ),
        60,
        "it connects",
    )[0]
    brake = database.connect()
    brake.cursor().execute("SELECT pg_advisory_lock(%s)", (pid,))
    request(events, range(1000))
    eventually(lambda: database.value("SELECT pg_blocking_pids(%s)", (pid,)), 60, "it has a bundle")
    late.signal(signal.SIGSTOP)
    killed, paused = worker(), worker()
    wait_until_ended(place)
    brake.close()
    late.signal(signal.SIGCONT)
    eventually(lambda: "LE101" in late.log_tail(), 60, "the gate refuses the late worker")

    step, progress = min(ITEMS // 3, 50000), "SELECT last_value FROM effect_no_seq"
    for first, fault in zip(range(1000, ITEMS, step), itertools.cycle(("kill", "pause", "restart"))):
        request(events, range(first - 100, min(first + step, ITEMS)))
        eventually(
            lambda due=first * 0.99 + step / 4: database.value(progress) > due, 300, "the workers are in the middle"
        )
        paused.signal(signal.SIGSTOP if fault == "pause" else signal.SIGCONT)
        if victim := {"kill": killed, "restart": coordinator}.get(fault):
            victim.kill()
            victim.start()
    paused.signal(signal.SIGCONT)
    wait_until_ended(place)

    results, ends = place.reader("lease.results"), collections.Counter()
    results.read_all(600)
    for value in (record.value for record in results.records):
        if value["outcome"] in ("finished", "failed", "dead") and value["state"] in ("finished", "dead"):
            ends.update((name, value["state"]) for name in value.get("result", {}).get("finished", [value["lease"]]))
    expected = collections.Counter((name_of(n), "finished" if n % 200 else "dead") for n in range(ITEMS))
    assert not ends - expected and not expected - ends
    succeeded = ITEMS - ITEMS // 200
    assert database.query("SELECT count(*), count(DISTINCT name) FROM effect WHERE verdict = 'admit'") == [
        (succeeded, succeeded)
    ]
    assert (
        database.value(
            "SELECT count(*) FROM effect a JOIN effect b USING (name) WHERE b.no > a.no AND b.fence < a.fence"
        )
        == 0
    )

    books = audit.Books(place)
    database.query(
        "GRANT USAGE ON SCHEMA lease_gate TO lease_reader;"
        "GRANT SELECT ON ALL TABLES IN SCHEMA lease_gate TO lease_reader;"
        "GRANT SELECT ON lease_gate.base TO lease_reader"
    )
    found = books.audit(limit=900)
    assert found.code == 0, found
    database.query(
        """UPDATE lease.journal SET payload = '{"finished": ["twice"]}' WHERE event = 'finished' AND amount > 0"""
    )
    assert "delivery/twice" in books.audit(limit=900).broken["I10"]


def test_a_thousand_different_long_reasons__fit_one_finish(small_place, worker):
    small_place.coordinator().start()
    request(small_place.events(), range(0, 200000, 200))
    worker()
    wait_until_ended(small_place)
    assert (
        small_place.database.value("SELECT count(*) FROM lease.timeline WHERE state = 'dead' AND reason LIKE '폴더/%'")
        == 1000
    )
