"""Fenced tables on MySQL and MariaDB."""

import pymysql
import pytest

from leasectl import DATA, NO, YES
from mysql import MysqlDatabase
from mysql_fixtures import catch_up, chosen_flavor, follow, running_server
from mysql_guard import LEVELS, SCHEMA, Shop, load, run_client
from waiting import eventually

TABLE = "CREATE TABLE paid (id int AUTO_INCREMENT PRIMARY KEY, state text, fence bigint)"
PROCEDURE = "CREATE PROCEDURE pay(f bigint) BEGIN INSERT INTO paid (fence) VALUES (f); COMMIT; END"
INSERT = "INSERT INTO paid (fence) VALUES ({})"
WRITES = [
    INSERT,
    "INSERT IGNORE INTO paid (fence) VALUES ({})",
    "REPLACE INTO paid (fence) VALUES ({})",
    "INSERT INTO paid (fence) SELECT {} FROM album",
    "CALL pay({})",
]
COUNT = "SELECT COUNT(*) FROM paid"
LOCK_WAIT_TIMEOUT = 1205


def fenced(shop):
    shop.sql(TABLE)
    shop.sql(PROCEDURE)
    shop.leasectl("guard", "fence", "paid", "--replicas-ready").check(YES)
    return shop


@pytest.fixture(name="shop")
def fixture_shop(shop):
    yield fenced(shop)
    shop.sql("DELETE FROM lease_guard.fenced_table")


def empty_pin(shop, ttl_ms=600_000, **options):
    pin = shop.pin(**options)
    assert pin.open(ttl_ms) == pin.seal(0) == "intact"
    return pin


def cause(session, statement, *values):
    refusal = session.refusal(statement.format(*values))
    return refusal and refusal.split(":")[0]


def revoke(shop, pin):
    return shop.pins("CALL lease_guard.revoke_pin(%s)", pin.run)[0][0]


@pytest.mark.parametrize("has_rows", [False, True])
def test_fenced_table__takes_rows_by_any_route_only_while_the_pin_is_intact(shop, has_rows):
    pin = shop.pin().take([1]) if has_rows else empty_pin(shop)
    assert {cause(shop.sql, write, pin.fence) for write in WRITES} == {None}
    assert shop.sql("SELECT resource FROM lease_guard.pinned WHERE fence = %s", pin.fence) == [
        ("contract/1" if has_rows else None,)
    ]
    assert cause(shop.sql, INSERT, "NULL") == cause(shop.sql, INSERT, pin.fence + 1000) == "lost"
    assert cause(shop.sql, "INSERT INTO paid (fence) VALUES ({0}), ({0}), ({0}000)", pin.fence) == "lost"
    written = shop.sql(COUNT)
    assert revoke(shop, pin) == "revoked"
    assert {cause(shop.sql, write, pin.fence) for write in WRITES} == {"revoked"} and shop.sql(COUNT) == written


@pytest.mark.default
def test_fenced_table__names_each_cause(shop):
    pin, unsealed = shop.pin().take([1], ttl_ms=0), shop.pin()
    shop.sql("SET timestamp = UNIX_TIMESTAMP() - 3000, time_zone = '+09:00'")
    assert cause(shop.sql, INSERT, pin.fence) == "expired" and shop.sql("SELECT @@time_zone") == [("+09:00",)]
    shop.sql("SET timestamp = DEFAULT")
    shop.sql("UPDATE contract SET rate = 60 WHERE id = 1")
    assert cause(shop.sql, INSERT, pin.fence) == "changed"
    assert unsealed.open() == "intact" and cause(shop.sql, INSERT, unsealed.fence) == "incomplete"
    successor = empty_pin(shop, run=unsealed.run)
    assert (cause(shop.sql, INSERT, unsealed.fence), cause(shop.sql, INSERT, successor.fence)) == ("superseded", None)
    assert successor.close() == "unchanged" and cause(shop.sql, INSERT, successor.fence) == "ended"


def test_updates__pass_unless_they_change_the_fence(shop):
    pin = empty_pin(shop)
    shop.sql(INSERT.format(pin.fence))
    successor = empty_pin(shop, run=pin.run)
    assert cause(shop.sql, "UPDATE paid SET state = 'sent', fence = fence") is None
    assert cause(shop.sql, "UPDATE paid SET fence = {}", successor.fence) is None
    assert cause(shop.sql, "UPDATE paid SET fence = {}", pin.fence) == "superseded"
    assert cause(shop.sql, "INSERT INTO paid (id) VALUES (1) ON DUPLICATE KEY UPDATE fence = NULL") == "lost"
    assert cause(shop.sql, "DELETE FROM paid") is None


def test_stale_upsert__leaves_its_successors_row(shop):
    upsert = "INSERT INTO paid VALUES (1, '{}', {}) ON DUPLICATE KEY UPDATE state = VALUES(state)"
    pin = empty_pin(shop)
    successor = empty_pin(shop, run=pin.run)
    assert [cause(shop.sql, upsert, state, successor.fence) for state in ("new", "right")] == [None, None]
    assert cause(shop.sql, upsert, "wrong", pin.fence) == "superseded"
    assert shop.sql("SELECT state, fence FROM paid") == [("right", successor.fence)]


def test_fence__that_a_later_trigger_sets_is_checked(shop):
    pin = empty_pin(shop)
    shop.sql(f"CREATE TRIGGER stamp BEFORE INSERT ON paid FOR EACH ROW SET NEW.fence = {pin.fence}")
    assert cause(shop.sql, INSERT, "NULL") is None
    assert revoke(shop, pin) == "revoked" and cause(shop.sql, INSERT, "NULL") == "revoked"


def test_select_limit__refuses_no_valid_row(shop):
    writer, pin = shop.session(), empty_pin(shop)
    writer("SET sql_select_limit = 0")
    assert cause(writer, INSERT, pin.fence) is None
    assert revoke(shop, pin) == "revoked" and cause(writer, INSERT, pin.fence) == "revoked"


@pytest.mark.parametrize("level", LEVELS)
def test_write_and_stop__exclude_each_other_in_both_orders(shop, level):
    writer, editor, pin = shop.session(), shop.session(), shop.pin().take([1], ttl_ms=0)
    editor("SET innodb_lock_wait_timeout = 1")
    assert pin.extend(2000) == "intact"
    writer.begin(level)(INSERT.format(pin.fence))
    shop.await_expiry(pin)
    with pytest.raises(pymysql.MySQLError) as waited:
        editor("UPDATE contract SET rate = 60 WHERE id = 1")
    assert waited.value.args[0] == LOCK_WAIT_TIMEOUT
    assert (pin.extend(700_000), shop.pin(run=pin.run).open()) == ("intact", "busy")
    writer("COMMIT")
    writer.begin(level)("SELECT * FROM album")
    assert revoke(shop, pin) == "revoked" and cause(writer, INSERT, pin.fence) == "revoked"


def test_busy_revocation__stops_later_transactions(shop):
    writer, pin = shop.session(), empty_pin(shop)
    writer.begin()(INSERT.format(pin.fence))
    assert revoke(shop, pin) == "busy" and cause(shop.sql, INSERT, pin.fence) == "revoked"


def test_busy_revocation__is_the_cause_for_the_transaction_that_outlasts_the_pin(shop):
    writer, pin = shop.session(), empty_pin(shop, ttl_ms=3000)
    writer.begin()(INSERT.format(pin.fence))
    assert revoke(shop, pin) == "busy"
    assert eventually(lambda: cause(writer, INSERT, pin.fence), 60, "the writer is refused") == "revoked"
    assert pin.verify(writer) == "revoked"


@pytest.mark.parametrize("clock", ["DEFAULT", "UNIX_TIMESTAMP()", "UNIX_TIMESTAMP(NOW(6))"])
def test_check__is_not_remembered_beyond_its_locks(shop, clock):
    writer, pin = shop.session(), empty_pin(shop)
    writer(f"SET timestamp = {clock}, autocommit = 0")
    for statement in (WRITES[3], "ROLLBACK", *["DO SLEEP(0.01)"] * ("(6)" in clock), INSERT):
        writer(statement.format(pin.fence))
    assert shop.pin(run=pin.run).open() == "busy"
    writer("COMMIT")
    writer("DO SLEEP(0.01)")  # under a frozen clock, a check counts for 2 ms
    assert revoke(shop, pin) == "revoked" and cause(writer, INSERT, pin.fence) == "revoked"


def test_statement__is_not_checked_for_each_row(shop):
    """A check that is repeated after 2 ms on a busy machine still covers several rows."""
    pin, lookups = empty_pin(shop), []
    for rows in (1, 2000):
        session = shop.session()
        session("INSERT INTO paid (fence) VALUES " + ", ".join([f"({pin.fence})"] * rows))
        lookups.append(int(session("SHOW SESSION STATUS LIKE 'Handler_read_key'")[0][1]))
    assert 0 < lookups[1] < 1000 * min(lookups[0], 8)


def test_old_rows__can_be_copied_and_restored(shop, any_mysql_server):
    shop.sql("SET @lease_guard_restoring = 1")
    shop.sql(INSERT.format(7000))
    shop.sql("SET @lease_guard_restoring = NULL")
    assert cause(shop.sql, INSERT, 7000) == "lost"
    load(shop.database, run_client(any_mysql_server, "mysqldump", shop.database.name, "paid"))
    assert shop.sql(COUNT) == [(1,)] and cause(shop.sql, INSERT, 7000) == "lost" and shop.findings() == []


def test_commands__list_check_repair_and_remove(shop):
    ctl, name = shop.leasectl, f"{shop.database.name}.paid"

    def listed():
        return [line["protected"] for line in ctl("guard", "ls", "-o", "json").json if line["table"] == name]

    triggers = shop.sql("SHOW TRIGGERS LIKE 'paid'")
    ctl("guard", "fence", "paid", "--column", "FENCE").check(YES)
    assert (shop.sql("SHOW TRIGGERS LIKE 'paid'"), listed(), shop.findings()) == (triggers, [True], [])
    for damage, column in [
        ([f"DROP TRIGGER {triggers[0][0]}"], "fence"),
        (["RENAME TABLE paid TO old", TABLE], "fence"),
        (["ALTER TABLE paid CHANGE fence `a``'` bigint"], "a`'"),
        (
            ["ALTER TABLE paid CHANGE `a``'` `펜스 '` bigint"],
            "펜스 '",
        ),  # MySQL cannot store a trigger with both in a name
    ]:
        for statement in damage:
            shop.sql(statement)
        assert (listed(), shop.findings(), ctl("guard", "check").code) == ([False], ["fence_not_checked"], NO), damage
        load(shop.database, ctl("guard", "fence", "paid", "--column", column, "--print-sql").check(YES).out)
        assert shop.findings() == [] and cause(shop.sql, "INSERT INTO paid () VALUES ()") == "lost", damage
    assert len(shop.sql("SHOW TRIGGERS LIKE 'paid'")) == 3
    assert "add --fenced" in ctl("guard", "remove", "paid").check(DATA).err
    ctl("guard", "remove", "--fenced", "paid").check(YES)
    assert listed() == [] and cause(shop.sql, "INSERT INTO paid () VALUES ()") is None
    assert "not a fenced table" in ctl("guard", "remove", "--fenced", "paid").check(DATA).err
    assert "no bigint column id" in ctl("guard", "fence", "paid", "--column", "id").check(DATA).err

    ctl("guard", "fence", "old").check(YES)
    shop.sql("DROP TABLE old")
    assert shop.findings() == ["fence_table_dropped"]
    ctl("guard", "remove", "--fenced", "old").check(YES)
    assert shop.findings() == []


def test_replica__gets_the_rows_and_refuses_the_pin_once_promoted(build):
    options = ["--log-bin=log", "--binlog-format=MIXED"]
    with (
        running_server(chosen_flavor(), *options, "--server-id=1") as primary,
        running_server(chosen_flavor(), *options, "--server-id=2") as replica,
    ):
        follow(replica, primary)
        database = primary.create_database()
        database.script(SCHEMA)
        shop = fenced(Shop(database, build))
        pin = empty_pin(shop)
        assert {cause(shop.sql, write, pin.fence) for write in WRITES} == {None}
        shop.sql("SET binlog_format = STATEMENT")
        assert "needs ROW or MIXED" in cause(shop.sql, INSERT, pin.fence)
        shop.sql("UPDATE paid SET state = 'sent'")
        catch_up(replica, primary)
        promoted = Shop(MysqlDatabase(replica, database.name), build)
        assert promoted.sql(COUNT) == shop.sql(COUNT) and cause(promoted.sql, INSERT, pin.fence) == "lost"
