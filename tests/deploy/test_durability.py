"""Server settings and restrictions that affect durability and failover detection."""

import os
import signal

from leasectl import CONFIGURATION, NO, YES, Leasectl, small_topics
from stage import Stage
from waiting import eventually


def turn_off(place, setting):
    server = place.postgres.provider
    server.query(f"ALTER SYSTEM SET {setting} = off")
    server.query("SELECT pg_reload_conf()")
    eventually(lambda: server.query(f"SHOW {setting}") == [("off",)])


def refusal(place, **settings):
    coordinator = place.coordinator(**settings).start(wait=False)
    assert coordinator.child.wait() == CONFIGURATION
    return coordinator.log_text()


def test_published_grants_survive_a_crash_after_synchronous_commit_was_turned_off(managed_place):
    place, server = managed_place, managed_place.postgres.provider
    place.ctl("migrate")
    stage = Stage(small_topics(place, 1))
    fences = [stage.ask("settlement", "start", "first", {"holder": "a"})["fence"]]
    turn_off(place, "synchronous_commit")
    # Without the WAL writer, only a synchronous commit reaches the disk.
    os.kill(server.query("SELECT pid FROM pg_stat_activity WHERE backend_type = 'walwriter'")[0][0], signal.SIGSTOP)
    try:
        fences += [stage.ask("settlement", "start", f"run-{n}", {"holder": "a"})["fence"] for n in range(5)]
    finally:
        stage.coordinator.kill()
        server.kill()
        server.start()
    assert place.database.value("SELECT array_agg(fence ORDER BY fence) FROM lease.leases") == fences


def test_durable_storage_excuses_fsync_but_not_synchronous_commit(managed_place):
    place = managed_place
    place.ctl("migrate")
    leasectl = Leasectl.of(small_topics(place, 1), token_key=place.token_key)
    turn_off(place, "fsync")
    turn_off(place, "full_page_writes")
    assert "durable_storage" in refusal(place)
    leasectl("doctor").check(NO)
    leasectl("doctor", "--durable-storage").check(YES)
    assert Stage(place, durable_storage="true").ask("settlement", "start", "r", {"holder": "a"})["outcome"] == "granted"
    turn_off(place, "synchronous_commit")
    assert "synchronous_commit is off" in refusal(place, durable_storage="true")
    assert "synchronous_commit is off" in leasectl("doctor", "--durable-storage").check(NO).out


def test_a_host_that_refuses_the_wal_functions_gets_a_clear_error(managed_place):
    place = managed_place
    leasectl = Leasectl.of(small_topics(place, 1), token_key=place.token_key)
    provider = place.database.connect(place.postgres.provider.conninfo(place.database.name)).cursor()
    provider.execute("REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn FROM PUBLIC")
    errors = [leasectl("migrate").check(CONFIGURATION).err]
    provider.execute("GRANT EXECUTE ON FUNCTION pg_current_wal_lsn TO PUBLIC")
    leasectl("migrate").check(YES)
    provider.execute("REVOKE EXECUTE ON FUNCTION pg_current_wal_lsn FROM PUBLIC")
    provider.connection.close()
    for text in (*errors, refusal(place), leasectl("doctor").check(NO).out):
        assert "denied for function pg_current_wal_lsn" in text and "wal_level = logical" in text
