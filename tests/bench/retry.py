"""How long a renewal takes at worst while leasectl retries many dead items."""

import os
import subprocess
import time
from typing import Any

from guard import Bare
from stage import Stage

DEAD = """
  INSERT INTO lease.lease (kind, lease, state, attempt, ended_at)
  SELECT 'cleanup', 'file-' || i, 'dead', 5, now() FROM generate_series(1, %s) AS i;
  ANALYZE lease.lease
"""
RENEWED = "SELECT lease_until FROM lease.leases WHERE kind = 'settlement' AND lease = 'bystander'"


def renew_ms(stage: Stage, grant: Any) -> float:
    """From sending to the commit. Reading the result would measure how fast Python skips the retries' results."""
    before = stage.place.database.value(RENEWED)
    begun = time.perf_counter()
    stage.events.place_of("settlement", "renew", "bystander", stage.as_holder(grant))
    while stage.place.database.value(RENEWED) == before:
        assert time.perf_counter() - begun < 60, "the renewal was not applied"
        time.sleep(0.002)
    return (time.perf_counter() - begun) * 1000


def retry_gap(bench: Any) -> tuple[str, float, str]:
    place, count = bench.place(), bench.sizes.items
    place.database.query(DEAD, (count,))
    stage = Stage(place)
    grant = stage.grant(stage.ask("settlement", "start", "bystander", {"holder": "a", "ttl_ms": 600000})["fence"])
    for reader in (stage.results, stage.grants, stage.state, stage.dead_letters):
        reader.consumer.unassign()
    renew_ms(stage, grant)
    words = [place.program("leasectl"), "retry", "--kind", "cleanup", "--actor", "bench", "--reason", "bench"]
    took, bare = [], Bare(place)
    begun = time.monotonic()
    with subprocess.Popen(words, env=dict(os.environ, **place.environment()), stdout=subprocess.DEVNULL) as process:
        while process.poll() is None:
            took.append(renew_ms(stage, grant))
            time.sleep(0.02)
    seconds = time.monotonic() - begun
    beside = bare.end()
    assert process.returncode == 0
    assert place.database.value("SELECT count(*) FROM lease.leases WHERE state = 'ready'") == count
    place.close()
    return (
        "retry_gap_ms",
        max(took),
        f"the slowest of {len(took)} renewals; {count:,} retries in {seconds:.0f} s; {beside}",
    )
