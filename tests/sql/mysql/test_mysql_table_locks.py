"""LOCK TABLES also locks what a table's triggers use. That must not reach another database, or end a run."""

import contextlib

import pymysql
import pytest

from leasectl import DATA, YES
from mysql_guard import GUARD, SCHEMA, Shop, leasectl_for, load, run_client

EDIT = "UPDATE contract SET rate = rate + 1 WHERE id = {}"


def prepare(shop):
    shop.database.script(SCHEMA + "CREATE TABLE paid (fence bigint)")
    shop.pins("SET @lease_guard_database = DATABASE()")
    shop.sql("SET lock_wait_timeout = 2")
    return shop


def protect(shop):
    shop.guard()
    shop.leasectl("guard", "fence", "paid").check(YES)
    return shop


def take(shop, ids, **options):
    return shop.pin().take(ids, f"contract@{shop.database.name}", **options)


@pytest.fixture
def shop(empty_shop):
    return protect(prepare(empty_shop))


@pytest.fixture
def twin(shop, build):
    database = shop.database.server.create_database()
    with contextlib.closing(Shop(database, build)) as twin:
        yield prepare(twin)
    database.drop()


@contextlib.contextmanager
def locked(shop, table):
    """MariaDB locks the triggers' tables against others only outside autocommit mode."""
    locker = shop.session()
    locker("SET autocommit = 0")
    locker(f"LOCK TABLES {table} WRITE")
    try:
        yield locker
    finally:
        locker("COMMIT")
        locker("UNLOCK TABLES")


@pytest.mark.parametrize("table", ["share", "paid"])
def test_lock__leaves_another_databases_edits_and_runs_alone(shop, twin, table):
    protect(twin)
    take(shop, [1], ttl_ms=0)
    with locked(shop, table):
        assert twin.sql.tries(EDIT.format(1))
        pin, late = take(twin, [1]), take(twin, [2], ttl_ms=0)
        assert (twin.sql.tries(EDIT.format(1)), pin.extend(9_000_000), pin.verify(twin.sql)) == (False, *["intact"] * 2)
        twin.age_terms(pin)
        assert not twin.sql.tries(EDIT.format(1))
        twin.sql(f"INSERT INTO paid VALUES ({pin.fence})")
        twin.sql(EDIT.format(2))
        assert (pin.close(), late.close()) == ("unchanged", "changed")


@pytest.mark.parametrize("is_edited", [False, True])
def test_lock__lets_its_own_databases_run_renew_and_hides_no_edit(shop, is_edited):
    pin = take(shop, [1])
    with locked(shop, "contract") as locker:
        assert locker.refusal(EDIT.format(1)).startswith("contract/1 is in use")
        assert pin.extend(9_000_000) == "intact"
    shop.age_terms(pin)
    if is_edited:
        shop.sql(EDIT.format(1))
        shop.sql("UPDATE contract SET rate = 70")
    assert pin.verify(shop.sql) == pin.extend(9_500_000) == ("changed" if is_edited else "intact")
    assert shop.sql.tries(EDIT.format(1)) == is_edited


def test_databases__that_ran_one_script_share_locks_until_one_is_taken_over(shop, twin):
    load(twin.database, shop.leasectl("guard", "add", *GUARD, "--print-sql").check(YES).out)
    with locked(shop, "share"):
        assert twin.pin().open() == "busy"
    for one, other in ((shop, twin), (twin, shop)):
        assert f"LOCK TABLES in {other.database.name} " in one.leasectl("guard", "check").check(YES).err
    twin.guard(*GUARD, "--take-over")
    assert "LOCK TABLES" not in shop.leasectl("guard", "check").check(YES).err
    with locked(shop, "share"):
        assert (take(twin, [1]).extend(700_000), twin.sql.tries(EDIT.format(1))) == ("intact", False)


def test_take_over__drops_no_procedure_under_another_databases_run(shop, twin, build, request):
    pin, drops = take(shop, [1]), shop.dropped_procedures()
    twin.guard(*GUARD, "--take-over")
    shop.sql("CREATE USER dba IDENTIFIED BY 'secret'")
    request.addfinalizer(lambda: shop.sql("DROP USER dba"))
    shop.sql("GRANT ALL ON *.* TO dba")
    dba = leasectl_for(build, twin.database.url("dba", "secret"))
    assert pin.run in dba("guard", "add", *GUARD, "--take-over").check(DATA).err
    assert (shop.dropped_procedures(), pin.close()) == (drops, "unchanged")
    dba("guard", "add", *GUARD, "--take-over").check(YES)
    assert shop.dropped_procedures() != drops


def test_copy__is_named_while_it_shares_the_originals_locks(shop, twin):
    load(twin.database, run_client(shop.database.server, "mysqldump", shop.database.name))
    assert f"LOCK TABLES in {twin.database.name} " in shop.leasectl("guard", "check").check(YES).err
    protect(twin)
    assert "LOCK TABLES" not in shop.leasectl("guard", "check").check(YES).err
    with locked(twin, "share"):
        assert shop.sql.tries(EDIT.format(1))


def test_scripts__wait_for_no_open_write_of_another_database(shop, twin):
    commands = (("add", *GUARD), ("fence", "paid"))
    scripts = [shop.leasectl("guard", *words, "--print-sql").check(YES).out for words in commands]
    pin, editor, results = take(shop, [1]), shop.session().begin(), shop.session().begin()
    editor(EDIT.format(2))
    results(f"INSERT INTO paid VALUES ({pin.fence})")
    if shop.database.server.is_mariadb:  # MySQL locks a procedure until its caller commits
        results("CALL lease_gate.require('r', %s, %s, 'e')", pin.fence, pin.claim_id)
        assert pin.verify(results) == "intact"
    try:
        for script in scripts:
            load(twin.database, script)
    finally:
        editor("COMMIT")
        results("COMMIT")
    assert (twin.findings(), pin.close()) == ([], "unchanged")


def test_fenced_table__of_a_copy_is_reported_until_it_is_fenced_there(shop, twin):
    dump = run_client(shop.database.server, "mysqldump", shop.database.name, "paid")
    run_client(shop.database.server, "mysql", twin.database.name, given=dump)
    twin.guard()
    assert twin.findings() == ["fence_not_listed"]
    twin.leasectl("guard", "fence", "paid").check(YES)
    twin.sql(f"INSERT INTO paid VALUES ({take(twin, [1]).fence})")
    assert twin.findings() == [] and twin.sql.refusal(f"INSERT INTO paid VALUES ({take(shop, [1]).fence})")


def test_pin__of_two_databases_meets_the_edits_of_both(shop, twin):
    twin.guard()
    pin = shop.pin()
    assert pin.open() == "intact"
    assert [pin.rows([1], f"contract@{one.database.name}") for one in (shop, twin)] == ["pinned"] * 2
    assert (pin.seal(2), shop.sql.tries(EDIT.format(1)), twin.sql.tries(EDIT.format(1))) == ("intact", False, False)
    with locked(twin, "share"):
        assert pin.extend(700_000) == "busy"

    twin.age_terms(pin)
    results = shop.session().begin()
    assert pin.verify(results) == "intact"
    twin.sql("SET innodb_lock_wait_timeout = 1")
    with pytest.raises(pymysql.MySQLError, match="Lock wait"):
        twin.sql(EDIT.format(1))
    results("COMMIT")
    twin.sql(EDIT.format(1))
    assert pin.verify(shop.sql) == pin.extend(9_000_000) == "changed"
    assert shop.pins("CALL lease_guard.find_late_edits(%s)", pin.run)[0][0].startswith("contract/1 was edited")


def test_fenced_table__that_was_printed_apart_from_its_guard_is_reported_and_sees_late_edits(shop, twin):
    twin.guard()
    load(twin.database, shop.leasectl("guard", "fence", "paid", "--print-sql").check(YES).out)
    pin = take(twin, [1], ttl_ms=0)
    editor = twin.session().begin()
    editor(EDIT.format(1))
    assert (twin.findings(), pin.extend()) == (["fence_apart"], "busy")
    editor("COMMIT")
    assert pin.extend() == "changed" and twin.sql.refusal(f"INSERT INTO paid VALUES ({pin.fence})")
    twin.leasectl("guard", "fence", "paid", "--take-over").check(YES)
    twin.sql(f"INSERT INTO paid VALUES ({take(twin, [1]).fence})")
    assert twin.findings() == []


def test_start__that_waits_for_a_lock_keeps_no_lock_that_other_databases_need(shop):
    with locked(shop, "share"):
        other = shop.session().begin()
        other("SELECT * FROM lease_guard.fence_floor FOR UPDATE")
        pin = shop.pin()
        assert (pin.open(), pin.detail) == ("busy", "a guarded or fenced table is locked")
        other("COMMIT")
