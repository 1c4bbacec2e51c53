"""What only the database knows is asked by one coordinator of all, and by another one when that is gone; an old transaction that holds back vacuum is seen."""
import re

import psycopg2
from waiting import eventually

PATIENCE = 200
SHOWN = ("lease_journal_unpublished_seconds", "lease_cases", "lease_items_died", "lease_database_horizon_seconds", "lease_leases")


def test_one_coordinator_tells_of_the_database_and_another_one_after_it(small_place):
    small_place.database.query("INSERT INTO lease.lease (kind, lease, state, holder) VALUES ('cleanup', 'file-1', 'held', 'somebody')")
    first = small_place.coordinator(session_timeout_ms=30000, survey_interval_ms=200).start()
    eventually(lambda: first.metric("lease_cases") == 1, PATIENCE, "the first tells of the case")
    assert 'lease_cases{what="unfenced"} 1\n' in first.get("/metrics")[1]
    second = small_place.coordinator(session_timeout_ms=30000, survey_interval_ms=200).start()
    assert second.metric("lease_cases") is None

    connection = psycopg2.connect(small_place.database.conninfo)
    try:
        connection.set_session(isolation_level="REPEATABLE READ")
        connection.cursor().execute("SELECT 1 FROM lease.lease")      # its snapshot is needed until it ends

        def is_held_back():
            small_place.database.query("UPDATE lease.lease SET attempt = attempt + 1")
            return first.metric("lease_database_horizon_seconds") >= 2

        eventually(is_held_back, PATIENCE, "vacuum is held back for two seconds", every=0.2)
        assert first.metric("lease_database_horizon_transactions") >= 2
    finally:
        connection.close()
    eventually(lambda: first.metric("lease_database_horizon_seconds") < 2, PATIENCE, "nothing holds it back")

    first.kill()
    eventually(lambda: second.metric("lease_cases") == 1, PATIENCE, "the second tells of it")


def test_what_the_database_is_too_slow_to_tell_is_not_shown_and_the_rest_is(small_place):
    """Old figures would keep alerts silent: each part of them goes alone, and when it was last told stays."""
    small_place.database.query("INSERT INTO lease.lease (kind, lease, state, ended_at) VALUES ('cleanup', 'file-1', 'dead', now()), ('cleanup', 'file-2', 'dead', now() - interval '2 hours')")
    coordinator = small_place.coordinator(survey_interval_ms=200).start()

    def shown():
        return [name for name in SHOWN if coordinator.metric(name) is not None]

    eventually(lambda: shown() == list(SHOWN), PATIENCE, "everything is told")
    assert 'lease_items_died{kind="cleanup"} 1\n' in coordinator.get("/metrics")[1]
    asker = small_place.database.connect()
    asker.autocommit = False
    try:
        asker.cursor().execute("LOCK TABLE lease.parked_edit")      # which only the first part reads
        eventually(lambda: shown() == list(SHOWN[3:]), PATIENCE, "what is not known is not shown")
        told = coordinator.get("/metrics")[1]
        assert not re.search(r'^lease_survey_timestamp_seconds\{part="state"\} 0$', told, re.M), told
    finally:
        asker.close()
    eventually(lambda: shown() == list(SHOWN), PATIENCE, "everything is told again")
