"""Pins across a crash and a failover of the application's database, in clusters, and over a million rows."""

import uuid

import pytest

from leasectl import DATA, YES
from mysql import MysqlDatabase
from mysql_fixtures import catch_up, chosen_flavor, follow, running_server
from mysql_guard import GUARD, SCHEMA, Shop
from processes import free_port
from waiting import eventually

EDIT = "UPDATE contract SET rate = 60 WHERE id = 1"
ROWS = 1_000_000
PART = 10_000


def test_failover__loses_the_pins_and_a_restart_keeps_them(build):
    with (
        running_server(chosen_flavor(), "--log-bin=log", "--sync-binlog=1", "--server-id=1") as primary,
        running_server(chosen_flavor(), "--log-bin=log", "--server-id=2") as replica,
    ):
        follow(replica, primary)
        database = primary.create_database()
        database.script(SCHEMA)
        shop = Shop(database, build)
        shop.guard(*GUARD, "--replicas-ready")
        pin, late = shop.pin().take([1]), shop.pin().take([2], ttl_ms=0)
        shop.sql("UPDATE contract SET rate = 50 WHERE id = 2")
        shop.sql("CALL lease_gate.require('r', %s, %s, 'e')", late.fence, late.claim_id)
        catch_up(replica, primary)
        replica.query("STOP REPLICA")

        primary.kill()
        shop = Shop(MysqlDatabase(primary.start(), database.name), build)
        pin.session = shop.pins
        assert (pin.extend(), pin.verify(shop.sql), shop.sql.tries(EDIT)) == ("intact", "intact", False)

        primary.kill()
        shop = Shop(MysqlDatabase(replica, database.name), build)
        pin.session = shop.pins
        assert shop.sql("SELECT rate FROM contract ORDER BY id") == [(70,), (50,), (70,)]
        assert pin.verify(shop.sql) == pin.extend() == pin.close() == "lost"
        again = shop.pin(run=pin.run).take([1])
        assert (again.digest, shop.sql.tries(EDIT), shop.findings()) == (pin.digest, False, [])
        assert shop.sql("CALL lease_gate.admit('r', %s, %s, 'e')", again.fence, again.claim_id) == [("duplicate",)]
        assert (again.close(), shop.sql.tries(EDIT)) == ("unchanged", True)


def test_restart__loses_the_pins_of_a_server_that_may_have_lost_commits(build):
    with running_server(chosen_flavor(), "--innodb-flush-log-at-trx-commit=2") as server:
        shop = Shop(server.create_database(), build)
        shop.database.script(SCHEMA)
        shop.guard()
        pin = shop.pin().take([1])
        assert pin.verify(shop.sql) == "intact"
        eventually(lambda: int(shop.sql("SHOW GLOBAL STATUS LIKE 'Uptime'")[0][1]) > 0)  # start times are in seconds
        server.kill()
        shop = Shop(MysqlDatabase(server.start(), shop.database.name), build)
        pin.session = shop.pins
        assert pin.verify(shop.sql) == pin.close() == "lost"
        assert shop.pin(run=pin.run).take([1]).close() == "unchanged"


@pytest.mark.parametrize("filters", ["do-db={}", r"wild-do-table={}.% wild-do-table=lease\_g%.%"])
@pytest.mark.parametrize("log", ["ROW", "MIXED"])
def test_filtered_replica__goes_on_and_holds_up_only_the_first_installation(build, filters, log):
    with running_server(chosen_flavor(), "--log-bin=log", f"--binlog-format={log}", "--server-id=1") as primary:
        shop = Shop(primary.create_database(), build)
        options = [f"--replicate-{one}" for one in filters.format(shop.database.name).split()]
        with running_server(chosen_flavor(), "--server-id=2", *options) as replica:
            follow(replica, primary)
            shop.database.script(SCHEMA + "CREATE TABLE paid (fence bigint)")
            eventually(lambda: replica.query("SHOW DATABASES LIKE %s", (shop.database.name,)), 60, "it is connected")
            assert "replicate-wild-do-table" in shop.leasectl("guard", "add", *GUARD, "--dry-run").check(YES).err
            for words in (("guard", "add", *GUARD), ("guard", "fence", "paid"), ("outbox", "install")):
                assert "--replicas-ready" in shop.leasectl(*words).check(DATA).err
            assert shop.sql("SHOW DATABASES LIKE 'lease%'") == shop.sql("SHOW TRIGGERS") == []

            shop.guard(*GUARD, "--replicas-ready")
            primary.query("UPDATE lease_guard.version SET version = 1")
            assert "replicate-wild-do-table" in shop.leasectl("guard", "add", *GUARD).check(YES).err
            shop.leasectl("guard", "fence", "paid").check(YES)
            shop.leasectl("outbox", "install").check(YES)
            assert shop.pin().take([1]).close() == "unchanged"
            shop.sql(EDIT)
            shop.sql("SET @lease_gate_database = DATABASE()")
            shop.sql("CALL lease_gate.admit('run', 5, '00000000-0000-0000-0000-000000000005', 'pay')")
            shop.sql("CREATE TABLE marker (id int)")
            eventually(
                lambda: replica.query("SELECT 1 FROM information_schema.tables WHERE table_name = 'marker'"),
                60,
                "it has caught up",
            )
            assert replica.query(f"SELECT MIN(rate) FROM {shop.database.name}.contract") == [(60,)]
            assert replica.query(f"SELECT fence FROM {shop.database.name}.leasehold_effect ORDER BY 1") == [(0,), (5,)]


def test_multi_primary_clusters__are_refused(build):
    galera = [
        "--wsrep-on=ON",
        "--wsrep-provider=/usr/lib/galera/libgalera_smm.so",
        "--wsrep-cluster-address=gcomm://",
        "--wsrep-node-address=127.0.0.1",
        f"--wsrep-provider-options=gmcast.listen_addr=tcp://127.0.0.1:{free_port()};gcache.size=8M",
        "--binlog-format=ROW",
    ]
    group = [
        "--plugin-load-add=group_replication.so",
        f"--group-replication-group-name={uuid.uuid4()}",
        "--group-replication-single-primary-mode=OFF",
        "--group-replication-start-on-boot=OFF",
    ]
    with running_server(chosen_flavor(), *(galera if chosen_flavor() == "mariadb" else group)) as server:
        shop = Shop(server.create_database(), build)
        shop.database.script(SCHEMA)
        assert "row locks do not hold" in shop.leasectl("guard", "add", *GUARD).check(DATA).err
        assert shop.sql("SHOW TRIGGERS") == []


def test_million_rows__are_pinned_in_parts_and_purged_by_the_next_run(empty_shop):
    shop = empty_shop
    thousand = "JSON_TABLE(CONCAT('[0', REPEAT(',0', 999), ']'), '$[*]' COLUMNS (n FOR ORDINALITY))"
    shop.sql("CREATE TABLE contract (id bigint PRIMARY KEY, rate int)")
    shop.sql(f"INSERT INTO contract SELECT (a.n - 1) * 1000 + b.n, 70 FROM {thousand} a, {thousand} b")
    shop.guard("contract", "--type", "contract", "--columns", "rate")
    pin = shop.pin()
    assert pin.open(3_600_000) == "intact"
    for first in range(1, ROWS, PART):
        assert pin.rows(range(max(first, 2), first + PART)) == "pinned"
    assert pin.seal(ROWS // PART) == "intact"
    free = [id for id in (1, 2, ROWS // 2, ROWS) if shop.sql.tries(f"DELETE FROM contract WHERE id = {id}")]
    assert (free, pin.close()) == ([1], "unchanged")

    shop.pins("SET timestamp = UNIX_TIMESTAMP() + 2 * 3600")
    shop.pin().take(range(1, PART + 1))
    assert shop.sql("SELECT COUNT(*) FROM lease_guard.pinned_key")[0][0] < ROWS - PART
