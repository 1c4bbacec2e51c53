"""The most kinds that a deployment may have, with 12 partitions each, at default settings."""

import time

import pytest

from client_probes import ClientProbes
from waiting import eventually

pytestmark = pytest.mark.alone

KINDS = 100
PARTITIONS = 12 * (KINDS + 1)
ADD = """INSERT INTO lease.kind (kind, mode, ttl_ms, ttl_max_ms, summary)
         SELECT 'kind-' || n, 'pool', 30000, 30000, '' FROM generate_series(1, %s) n RETURNING kind"""


def request_everywhere(place, kinds, name):
    """Most partitions get a record, which the next coordinator must find again before it reads on."""
    events, begun = place.events(), time.monotonic()
    for kind in kinds:
        for number in range(24):
            events.send(kind, "request", f"{name}-{number}", {})
    events.flush()
    count = "SELECT count(*) FROM lease.leases WHERE starts_with(lease, %s)"
    eventually(lambda: place.database.value(count, (name,)) == 24 * len(kinds), 120, "all are decided", every=0.2)
    print(f"{name}: decided after {time.monotonic() - begun:.1f} s")


def test_100_kinds_are_served_and_a_coordinator_is_replaced_without_losing_a_lease(place, folder):
    database = place.database
    first = place.coordinator(session_timeout_ms=None).start()
    probes = ClientProbes(place, "python", folder)
    try:
        run = probes.run()
        assert run.ask("start held 0")["status"] == "accepted"
        kinds = [kind for (kind,) in database.query(ADD, (KINDS - database.value("SELECT count(*) FROM lease.kind"),))]
        place.ctl("topics", "apply")
        request_everywhere(place, kinds, "added")
        added_at = database.value("SELECT clock_timestamp()")

        second = place.coordinator(session_timeout_ms=None).start()
        owned = "SELECT count(*) FROM lease.partitions WHERE owner LIKE '%-c2'"
        eventually(lambda: database.value(owned) == PARTITIONS // 2, 120, "the second has its half", every=0.2)
        request_everywhere(place, kinds, "shared")
        first.kill()
        request_everywhere(place, kinds, "replaced")
        assert run.ask("finish 60000")["status"] == "accepted"
    finally:
        probes.end()
    assert not run.find("lost") and database.query("SELECT 1 FROM lease.timeline WHERE event = 'lapsed'") == []
    assert "what=lost" not in first.log_text() + second.log_text()
    # Checking 93 new topics at once may delay one heartbeat. Serving them must not.
    assert database.query("SELECT * FROM lease.outage WHERE cause = 'no_coordinator' AND since > %s", (added_at,)) == []
