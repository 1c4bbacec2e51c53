"""Records of purged leases leave lease.state, and gates that start afterwards still judge correctly."""

import json

import audit
from compaction import compacted_state
from gate_process import GateProcess
from stage import Stage
from waiting import eventually


def test_a_new_gate__refuses_the_purged_and_admits_the_long_lived(small_place):
    place, stage = small_place, Stage(small_place)

    def start(name, **more):
        return stage.grant(stage.ask("settlement", "start", name, {"holder": "h", "ttl_ms": 3600000, **more})["fence"])

    long_lived, stale = start("long"), start("gone")
    assert stage.ask("settlement", "cancel", "gone", {})["operator"]["actor"] == "/tests"
    assert stage.ask("settlement", "retry", "gone", {})["outcome"] == "retried"
    stage.ask("settlement", "finish", "gone", stage.as_holder(start("gone")))
    again = start("gone", again=True)
    assert again["generation"] == stage.ask("settlement", "finish", "gone", stage.as_holder(again))["generation"] == 2

    place.database.query("UPDATE lease.kind SET keep_final = '0'; UPDATE lease.setting SET fence_keep = '0'")
    purged = "SELECT lease.housekeep(); SELECT count(*) FROM lease.timeline WHERE event = 'purged'"
    eventually(lambda: place.database.value(purged), 60, "the tombstone is journaled", every=0.2)
    place.database.query("UPDATE lease.kind SET keep_final = DEFAULT")
    place.wait_idle()
    found = audit.Books(place).audit()
    assert found.code == 0, found
    records = compacted_state(place)
    assert set(records) == {b"settlement/long", b"leasehold/~fence-floor"}
    assert json.loads(records[b"leasehold/~fence-floor"].raw)["live_fences"] == [long_lived["fence"]]

    gate = GateProcess(place).wait_ready()
    assert gate.admit("settlement/gone", stale) == "stale"
    assert gate.admit("settlement/long", long_lived) == gate.admit("file/1", long_lived) == "admit"
    gate.end()
    place.ctl("tail", "state")
