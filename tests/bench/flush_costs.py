"""What a broker that flushes each write costs. Run it with pytest -s; docs/operating/performance.md has the command."""

import contextlib
import statistics
import tempfile
import time

import pytest

import harness
from kafka import Kafka
from leasectl import small_topics
from stage import Stage

STARTS, ITEMS = 200, 20_000


@pytest.mark.parametrize("properties", [{}, {"log.flush.interval.messages": 1}], ids=["cached", "flushed"])
def test_costs(postgres, build, properties):
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(dir="/var/tmp"))  # on the disk
        broker = Kafka(f"{folder}/kafka", properties=properties)
        stack.callback(broker.stop)
        place = stack.enter_context(contextlib.closing(harness.Place(postgres, broker.start(), build, folder)))
        place.ctl("migrate")
        stage, times = Stage(small_topics(place)), []
        for n in range(2 * STARTS):  # the first half warms up
            begun = time.monotonic()
            assert stage.ask("settlement", "start", f"r{n}", {"holder": "a"})["outcome"] == "granted"
            times.append(time.monotonic() - begun)
        begun = time.monotonic()
        for n in range(ITEMS):
            stage.events.send("cleanup", "request", f"i{n}", {})
        stage.events.flush()
        place.wait_idle()
        rate = ITEMS / (time.monotonic() - begun)
        print(f"\n{properties}: a start takes {statistics.median(times[STARTS:]) * 1000:.1f} ms; {rate:.0f} requests/s")
