"""What is remembered, and for how long: what workers have asked for, as totals; and leases that have ended."""
from rules import claim, eventually, request


def test_a_worker_that_was_silent_for_days_gets_what_it_asks_for_and_no_more(lane):
    """Its total goes on from where it was."""
    for item in range(5):
        lane.claim_one(f"i{item}", "w1")
    lane.query("UPDATE lease.demand SET asked_at = asked_at - interval '3 days'")
    lane.query("SELECT lease.housekeep()")
    lane.commit()
    lane.decide(*(request(f"more-{number}") for number in range(3)))
    lane.decide(claim("w1", 6, refresh=9))
    assert lane.value("SELECT count(*) FROM lease.lease WHERE lease LIKE 'more-%%' AND state = 'held'") == 1


def test_a_demand_whose_time_is_over_is_not_looked_at_until_it_is_asked_for_again(lane):
    lane.decide(claim("w1", 1, wait_ms=1))
    eventually(lambda: lane.value("SELECT open_until < clock_timestamp() FROM lease.demand"), 10, "its time is over")
    lane.query("SELECT lease.housekeep()")
    lane.commit()
    assert lane.value("SELECT is_over FROM lease.demand")
    lane.decide(request("i1"))
    assert lane.lease("cleanup", "i1")["state"] == "ready"
    lane.decide(claim("w1", 1, refresh=2, wait_ms=60_000))
    assert lane.lease("cleanup", "i1")["state"] == "held"


def test_ended_leases_are_purged_as_fast_as_they_end(lane):
    """What one call leaves is told, so that the next one comes soon."""
    lane.query("INSERT INTO lease.lease (kind, lease, state, ended_at) SELECT 'settlement', 'old-' || i, 'finished', now() - interval '400 days' FROM generate_series(1, 20001) i")
    assert [lane.value("SELECT lease.housekeep()"), lane.value("SELECT count(*) FROM lease.lease"), lane.value("SELECT lease.housekeep()")] == [True, 1, False]
