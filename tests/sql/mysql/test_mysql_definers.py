"""The account that the guard runs as: when it is gone, has only a role, or is replaced."""

import pymysql
import pytest

from leasectl import NO, PERMISSION, YES
from mysql_guard import GUARD, leasectl_for, run_client

EDIT = "UPDATE contract SET rate = rate + 1 WHERE id = 1"
SEND = "UPDATE paid SET sent = sent + 1"
PASSWORD = "secret"


@pytest.fixture
def owner(bare_shop, build):
    """The leasectl of a login with the documented privileges."""
    bare_shop.database.script(f"""
        SET GLOBAL log_bin_trust_function_creators = 1; DROP USER IF EXISTS owner;
        CREATE USER owner IDENTIFIED BY '{PASSWORD}';
        GRANT ALL ON lease_guard.* TO owner; GRANT ALL ON lease_gate.* TO owner;
        GRANT SELECT, TRIGGER ON {bare_shop.database.name}.* TO owner;
        CREATE TABLE paid (sent int, fence bigint); INSERT INTO paid VALUES (0, 1)""")
    return leasectl_for(build, bare_shop.database.url("owner", PASSWORD))


@pytest.fixture
def shop(bare_shop, owner):
    owner("guard", "add", *GUARD).check(YES)
    owner("guard", "fence", "paid").check(YES)
    return bare_shop


def assert_works(shop):
    shop.sql(SEND)
    pin = shop.pin().take([1])
    assert (shop.findings(), shop.sql.tries(EDIT), pin.close(), shop.sql.tries(EDIT)) == ([], False, "unchanged", True)
    assert shop.sql("CALL lease_gate.require('r', %s, %s, 'e')", pin.fence, pin.claim_id) == [("admit",)]


@pytest.mark.parametrize("repair", ["add", "remove"])
def test_dropped_definer__is_found_and_repaired(shop, repair):
    shop.sql("DROP USER owner")
    with pytest.raises(pymysql.MySQLError, match="definer"):
        shop.sql(EDIT)
    assert set(shop.findings()) == {"definer_missing"}
    shop.leasectl("guard", "fence", "paid").check(YES)
    if repair == "add":
        shop.guard()
        assert_works(shop)
    else:
        shop.leasectl("guard", "remove", "contract").check(YES)
        assert shop.sql.tries(EDIT) and shop.findings() == []


def test_dropped_definer__is_found_and_repaired_by_a_login_that_may_not_write(shop, build):
    shop.database.script(f"""
        DROP USER owner; DROP USER IF EXISTS heir; CREATE USER heir IDENTIFIED BY '{PASSWORD}';
        GRANT ALL ON lease_guard.* TO heir; GRANT ALL ON lease_gate.* TO heir;
        GRANT SELECT, TRIGGER ON {shop.database.name}.* TO heir""")
    heir = leasectl_for(build, shop.database.url("heir", PASSWORD))
    heir("guard", "add", *GUARD).check(YES)
    assert "guard fence" in heir("guard", "check").check(NO).out
    heir("guard", "fence", "paid").check(YES)
    heir("guard", "check").check(YES)
    assert_works(shop)


def test_take_over__hands_everything_to_another_login(shop):
    shop.guard(*GUARD, "--take-over")
    shop.leasectl("guard", "fence", "paid", "--take-over").check(YES)
    shop.sql("DROP USER owner")
    assert_works(shop)


def test_role__is_refused_before_any_change_and_found_afterwards(bare_shop, owner):
    shop, name = bare_shop, bare_shop.database.name
    if not shop.database.server.is_mariadb:
        pytest.skip("MySQL gives a trigger its definer's default roles")
    direct = f"SELECT, TRIGGER ON {name}.*"
    shop.database.script(f"""
        CREATE OR REPLACE ROLE keeper; GRANT {direct} TO keeper; GRANT keeper TO owner;
        SET DEFAULT ROLE keeper FOR owner; REVOKE {direct} FROM owner""")
    assert "not through a role" in owner("guard", "add", *GUARD).check(PERMISSION).err
    script = owner("guard", "add", *GUARD, "--print-sql").check(YES).out
    with pytest.raises(AssertionError, match="denied"):
        run_client(shop.database.server, "mysql", "--user=owner", f"--password={PASSWORD}", name, given=script)
    assert shop.sql("SHOW TRIGGERS") == []

    shop.sql(f"GRANT {direct} TO owner")
    owner("guard", "add", *GUARD).check(YES)
    assert shop.findings() == []
    shop.sql(f"REVOKE {direct} FROM owner")
    with pytest.raises(pymysql.MySQLError, match="denied"):
        shop.sql(EDIT)
    assert "definer_denied" in shop.findings()


def test_triggers__whose_definer_cannot_use_the_guard_fail_pins(bare_shop, owner):
    """The procedures belong to another login, and go on working."""
    shop = bare_shop
    shop.leasectl("guard", "fence", "paid").check(YES)
    owner("guard", "add", *GUARD).check(YES)
    pin, later = shop.pin().take([1]), shop.pin()
    shop.sql("REVOKE EXECUTE ON lease_guard.* FROM owner")
    assert not shop.session().tries(EDIT)
    shop.sql("REVOKE ALL ON lease_guard.* FROM owner")
    shop.session()(EDIT)
    assert (pin.verify(shop.sql), pin.close()) == ("changed", "changed")
    assert (later.open(), later.rows([2]), shop.findings()) == ("intact", "not_guarded", ["definer_denied"])
    shop.guard()
    assert_works(shop)


@pytest.mark.parametrize(
    "damage", ["REVOKE SELECT ON {}.* FROM owner", "REVOKE TRIGGER ON {}.* FROM owner", "DROP USER owner"]
)
def test_failing_writes__are_found_and_repaired_by_a_login_that_sees_no_other_account(bare_shop, owner, build, damage):
    shop, name = bare_shop, bare_shop.database.name
    shop.database.script(f"""
        DROP USER IF EXISTS deployer; CREATE USER deployer IDENTIFIED BY '{PASSWORD}';
        GRANT ALL ON {name}.* TO deployer; GRANT ALL ON lease_guard.* TO deployer;
        GRANT ALL ON lease_gate.* TO deployer""")
    deployer = leasectl_for(build, shop.database.url("deployer", PASSWORD))
    deployer("guard", "fence", "paid").check(YES)
    owner("guard", "add", *GUARD).check(YES)
    before, pin = shop.sql("CHECKSUM TABLE contract, share, paid"), shop.pin().take([1])
    deployer("guard", "check").check(YES)
    assert (shop.sql("CHECKSUM TABLE contract, share, paid"), pin.close()) == (before, "unchanged")

    shop.sql(damage.format(name))
    with pytest.raises(pymysql.MySQLError, match=r"denied|definer"):
        shop.session()(EDIT)
    assert "writes fail" in deployer("guard", "check").check(NO).out
    deployer("guard", "add", *GUARD).check(YES)
    assert_works(shop)


def test_add__leaves_no_trigger_that_fails_writes(bare_shop, owner):
    """MySQL gives a session the roles of init_connect, and a trigger none of them."""
    shop, direct = bare_shop, f"SELECT, TRIGGER ON {bare_shop.database.name}.*"
    if shop.database.server.is_mariadb:
        pytest.skip("on MariaDB, the installation runs without roles")
    shop.database.script(f"""
        DROP ROLE IF EXISTS keeper; CREATE ROLE keeper; GRANT {direct} TO keeper; GRANT keeper TO owner;
        GRANT UPDATE ON {shop.database.name}.* TO owner; REVOKE TRIGGER ON {shop.database.name}.* FROM owner""")
    shop.sql("CREATE TABLE other (fence bigint)")
    shop.leasectl("guard", "fence", "other").check(YES)
    shop.sql("SET GLOBAL init_connect = 'SET ROLE keeper'")
    try:
        for words in (("add", *GUARD), ("fence", "paid")):
            assert "dropped again" in owner("guard", *words).check(PERMISSION).err
    finally:
        shop.sql("SET GLOBAL init_connect = ''")
    shop.sql(EDIT)
    shop.sql(SEND)


def test_check__runs_no_trigger_of_the_application(shop):
    shop.sql("CREATE TABLE calls (id int) ENGINE = MyISAM")
    shop.sql("CREATE TRIGGER noted AFTER UPDATE ON contract FOR EACH ROW INSERT INTO calls VALUES (1)")
    assert (shop.findings(), shop.sql("SELECT * FROM calls")) == ([], [])
