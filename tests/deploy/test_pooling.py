"""Behind PgBouncer every program either works and leaves the session as it was, or refuses the pool mode by name."""

import psycopg2
import pytest

from audit import run as audit
from fileserver import FileServer, claim_of
from leasectl import CONFIGURATION, NO, YES, Leasectl
from pgbouncer import pgbouncer
from royalty import LeaseRoyalty, Royalty
from stage import Stage
from waiting import eventually
from workers import LeaseWorker

SESSION = """
    SELECT name, setting FROM pg_settings WHERE name NOT LIKE '%.%'
    UNION ALL SELECT name, statement FROM pg_prepared_statements
    UNION ALL SELECT 'lock', objid::text FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()
    EXCEPT SELECT 'application_name', current_setting('application_name') ORDER BY 1"""


@pytest.fixture
def pooled(small_place):
    """Transaction pooling over a single backend, so that the next client sees whatever leaks."""
    with pgbouncer(small_place.database, pool_mode="transaction", default_pool_size=1) as database:
        before = database.query(SESSION)
        yield database
        assert database.query(SESSION) == before


@pytest.mark.parametrize("backends, round_robin", [(1, 0), (5, 0), (2, 1), (5, 1)])
def test_coordinator_doctor_and_migrate_refuse_transaction_pooling(bare_place, backends, round_robin):
    bare_place.ctl("migrate")
    settings = {"default_pool_size": backends, "server_round_robin": round_robin}
    with pgbouncer(bare_place.database, pool_mode="transaction", **settings) as database:
        clients = [database.connect() for _ in range(backends)]
        for statement in ("BEGIN", "COMMIT"):
            for client in clients:
                client.cursor().execute(statement)
        before = database.query(SESSION)
        leasectl = Leasectl.of(bare_place, database=database.conninfo)
        assert "transaction pooling" in leasectl("migrate").check(CONFIGURATION).err
        assert "transaction pooling" in leasectl("doctor").check(NO).out
        coordinator = bare_place.coordinator(database=database.conninfo).start(wait=False)
        assert coordinator.child.wait() == CONFIGURATION
        assert "transaction pooling" in coordinator.log_text()
        assert all(database.query(SESSION) == before for _ in range(backends))


def test_session_pooling_works_without_a_spare_backend(small_place):
    with pgbouncer(small_place.database, pool_mode="session", default_pool_size=1) as database:
        small_place.ctl("migrate", database=database.conninfo)
    with pgbouncer(small_place.database, pool_mode="session", default_pool_size=9) as database:
        stage = Stage(small_place, database=database.conninfo)
        assert stage.ask("settlement", "start", "run", {"holder": "a"})["outcome"] == "granted"


def test_leasectl_and_the_audit_work_with_transaction_pooling(small_place, pooled):
    stage = Stage(small_place)
    stage.ask("settlement", "start", "run", {"holder": "a", "resources": ["file/1"]})
    stage.events.send_raw("settlement.events", b"key", b"not an event")
    stage.events.flush()
    letter = stage.dead_letters.wait_for(lambda record: record.key == b"key")
    leasectl = Leasectl.of(small_place, database=pooled.conninfo)
    assert leasectl("show", "settlement/run", "-o", "json").check(YES).json["holder"] == "a"
    for command in ("ls", "stuck", "lag", "stats", "migrate validate", "jump --plan"):
        leasectl(*command.split()).check(YES)
    leasectl("restore", "prepare").check(CONFIGURATION)
    leasectl("dlq", "drop", letter.number, "--actor", "operator", "--reason", "noise").check(YES)
    assert pooled.value("SELECT state FROM lease.dead_letters") == "dropped"
    small_place.wait_idle()
    found = audit([], small_place.environment(database=pooled.conninfo))
    assert found.code == 0, found


def test_the_bundled_workers_work_with_transaction_pooling(small_place, pooled, folder):
    files, royalty = FileServer(pooled, folder / "files").load(), Royalty(pooled).load()
    files.open_account("account")
    royalty.story()
    royalty.guard()
    stage = Stage(small_place)
    for number in range(8):
        files.add(f"f{number}", "account", 10)
        stage.ask("cleanup", "request", f"f{number}", {})
    worker = LeaseWorker(small_place, "w", "cleanup", files=files).start()
    eventually(lambda: files.used("account") == 0 and not files.on_disk(), 60, "the files are deleted")
    assert worker.stop()
    run = LeaseRoyalty(small_place, royalty, "july", royalty_database=pooled.conninfo).start()
    assert run.child.wait() == 0, run.log()
    assert pooled.value("SELECT total FROM royalty.settlement") == royalty.right_total()


def test_guard_and_gate_work_with_transaction_pooling(small_place, pooled, folder):
    FileServer(pooled, folder / "files").load()
    pooled.query("CREATE TABLE contract (id int PRIMARY KEY, rate int); INSERT INTO contract VALUES (1, 10)")
    pooled.query("SELECT lease.guard_table('contract', 'contract', ARRAY['rate'])")
    grant = Stage(small_place).ask("settlement", "start", "run", {"holder": "a", "resources": ["contract/1"]})
    pooled.query(
        "SET LOCAL lease.fence = %(fence)s; SET LOCAL lease.claim_id = %(claim_id)s; UPDATE contract SET rate = 11",
        grant,
    )
    pooled.query("SELECT lease_gate.require('r', 2, %s)", (claim_of(2),))
    refused = {"LE010": "UPDATE contract SET rate = 12", "LE101": f"SELECT lease_gate.require('r', 1, '{claim_of(1)}')"}
    for code, statement in refused.items():
        with pytest.raises(psycopg2.Error) as raised:
            pooled.server.query(statement)
        assert raised.value.pgcode == code
    assert pooled.value("SELECT rate FROM contract") == 11
