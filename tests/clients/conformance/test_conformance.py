"""What every client does on a healthy system. test_conformance_faults.py has the rest of the suite."""

import time
from datetime import datetime

import pytest

from services import LONG, request, result_of, state_of

pytestmark = pytest.mark.parametrize("language", ["c", "java", "python"])


def test_worker__reports_each_ending_once(place, services, name):
    worker = services.pool(ttl_ms=LONG)
    plain = [f"{name} {number}" for number in range(40)]
    request(place, *plain)
    for mode in ("result", "fail", "poison"):
        request(place, name + mode, mode=mode)
    worker.wait_for("settled", count=44)
    finished = sorted(event["lease"] for event in worker.find("settled", outcome="finished"))
    assert finished == sorted([*plain, name + "result", name + "fail"])
    assert len(worker.find("begin")) == 44
    assert result_of(place, name + "result", "finished")["result"] == {"rows": 12, "names": ["a", "b"]}
    assert "the disk is full" in result_of(place, name + "fail", "failed")["reason"]
    assert state_of(place, name + "poison") == "dead"


def test_run__excludes_others_until_it_ends(place, services, name):
    service = services.run(ttl_ms=LONG)
    first = service.ask(f"start {name} 60000 album/{name}")
    assert service.ask("finish 60000")["status"] == "accepted"
    assert result_of(place, name, "finished")["result"] == {"rows": 3}
    assert service.ask(f"start {name} 60000")["outcome"] == "final"
    began = time.monotonic()
    assert service.ask(f"start {name}2 60000 album/{name}")["fence"] > first["fence"]
    blocker = service.ask(f"start {name}3 60000 album/{name}")["held_by"]
    assert (blocker["holder"], blocker["resource"]) == (service.holder, f"album/{name}")
    granted = result_of(place, f"{name}2", "granted")
    extension = datetime.fromisoformat(blocker["until"]) - datetime.fromisoformat(granted["until"])
    assert 0 <= extension.total_seconds() <= time.monotonic() - began  # the start may have announced its commits
