"""Several databases on one MySQL server: twins, copies, and a guard that spans two."""

import contextlib
import re
from concurrent.futures import ThreadPoolExecutor

import pytest

from leasectl import CONFIGURATION, DATA, YES
from mysql_guard import GUARD, SCHEMA, Shop, load, run_client

EDIT = "UPDATE contract SET rate = 60 WHERE id = 1"


@pytest.fixture
def other(shop, build):
    """An empty database beside the shop."""
    database = shop.database.server.create_database()
    with contextlib.closing(Shop(database, build)) as other:
        yield other
    database.drop()


@pytest.fixture
def twin(other):
    other.database.script(SCHEMA)
    return other


def name_in(shop):
    names = shop.sql("SELECT guard FROM lease_guard.types WHERE type = 'contract'")
    return names[0][0] if names else None


def dump_of(shop):
    return run_client(shop.database.server, "mysqldump", shop.database.name)


def test_type__is_hidden_from_a_database_with_its_own_table(shop, other):
    assert (name_in(shop), name_in(other)) == (f"contract@{shop.database.name}", "contract")
    other.database.script(SCHEMA)
    assert (name_in(other), other.leasectl("guard", "ls", "-o", "json").json) == (None, [])
    other.leasectl("guard", "check").check(CONFIGURATION)
    assert "contract@DATABASE" in other.leasectl("guard", "remove", "contract").check(DATA).err


def test_twins__each_have_their_guard_of_one_type(shop, twin):
    whole = shop.pin().take(None)
    load(twin.database, shop.leasectl("guard", "add", *GUARD, "--print-sql").check(YES).out)
    assert (shop.sql.tries(EDIT), twin.sql.tries(EDIT), shop.findings(), twin.findings()) == (False, True, [], [])
    assert twin.leasectl("who", "contract/1", "-o", "json").json["state"] == "free"

    pin = twin.pin().take([1], name_in(twin))
    assert twin.sql.refusal(EDIT).startswith(f"contract/1 is in use by {pin.run} ")
    assert twin.leasectl("who", "contract/1", "-o", "json").json["fence"] == pin.fence
    released = twin.pin()
    assert (released.open(), released.rows([2])) == ("intact", "not_guarded") and "2 databases" in released.detail

    assert pin.close() == "unchanged"
    twin.leasectl("guard", "remove", "contract").check(YES)
    assert (twin.sql("SHOW TRIGGERS"), shop.sql.tries(EDIT), whole.close()) == ([], False, "unchanged")


def test_bulk_edit__of_one_twin_does_not_open_the_other(shop, twin):
    twin.guard()
    shop.pin().take([1], name_in(shop))
    numbers = "JSON_TABLE(CONCAT('[0', REPEAT(',0', 599), ']'), '$[*]' COLUMNS (n FOR ORDINALITY)) j"
    twin.sql(
        "CREATE TRIGGER onward BEFORE INSERT ON contract FOR EACH ROW"
        f" UPDATE {shop.database.name}.contract SET rate = 60 WHERE id = 1 AND NEW.id = 600"
    )
    assert not twin.sql.tries(f"INSERT INTO contract (id) SELECT j.n + 3 FROM {numbers}")


def test_copy__meets_no_pin_of_the_original_and_its_removal_leaves_that_alone(shop, other):
    pin = shop.pin().take([1])
    load(other.database, dump_of(shop))
    assert other.sql.tries(EDIT) and other.findings() == ["not_installed"]
    other.leasectl("guard", "remove", "contract").check(YES)
    assert (other.sql("SHOW TRIGGERS"), shop.findings(), shop.sql.tries(EDIT)) == ([], [], False)
    assert pin.close() == "unchanged"


def test_dump__that_the_applications_login_restores_takes_writes_and_no_pin(shop, other):
    server, dump = shop.database.server, re.sub(r"/\*!50017 DEFINER=.*?\*/", "", dump_of(shop))
    server.query("SET GLOBAL log_bin_trust_function_creators = 1")
    server.query("CREATE USER IF NOT EXISTS application")
    for one in (other, shop):
        server.query(f"GRANT ALL ON {one.database.name}.* TO application")
        run_client(server, "mysql", "--user=application", "--password=", one.database.name, given=dump)
        assert one.sql.tries(EDIT)
    pin = shop.pin()
    assert (shop.findings(), pin.open(), pin.rows([1])) == (["trigger_replaced"], "intact", "not_guarded")
    shop.guard()
    assert (pin.rows([1]), shop.sql.tries(EDIT)) == ("pinned", False)


def test_dropped_database__is_forgotten_by_its_name(shop, twin):
    twin.guard()
    twin.sql(f"DROP DATABASE {twin.database.name}")
    assert shop.findings() == []
    shop.leasectl("guard", "remove", f"contract@{twin.database.name}").check(YES)
    shop.pin().take([1])


def test_printed_scripts__disturb_no_live_pin(shop, twin):
    for one in (shop, twin):
        one.sql("CREATE TABLE paid (fence bigint)")
    fence = shop.leasectl("guard", "fence", "paid", "--print-sql").check(YES).out
    guard = twin.leasectl("guard", "add", *GUARD, "--print-sql").check(YES).out
    load(shop.database, fence)
    pin = shop.pin().take([1])
    with ThreadPoolExecutor() as pool:
        migrations = pool.submit(lambda: [load(twin.database, guard), load(shop.database, fence)])
        while not migrations.done():
            assert shop.sql.refusal(EDIT) and shop.sql.refusal("INSERT INTO paid VALUES (NULL)")
            assert pin.verify(shop.sql) == "intact"
        migrations.result()


def test_printed_script__upgrades_only_if_it_was_printed_for_that(shop):
    current = shop.leasectl("guard", "add", *GUARD, "--print-sql").check(YES).out
    shop.sql("UPDATE lease_guard.version SET version = 1")
    with pytest.raises(AssertionError, match="print it from this server"):
        load(shop.database, current)
    upgrade = shop.leasectl("guard", "add", *GUARD, "--print-sql").check(YES).out
    assert "DROP PROCEDURE" not in current and "DROP PROCEDURE IF EXISTS lease_guard.meet_rivals\n" in upgrade
    load(shop.database, upgrade)
    load(shop.database, current)


def test_shared_table__serves_each_databases_guard(shop, twin):
    shared, price = f"{shop.database.name}.album", "UPDATE album SET price = 1 WHERE id = {}"
    words = (*GUARD[:5], "--reference", f"{shared}(id)=contract(album_id)")
    twin.guard(*words)
    pin = twin.pin().take([2], name_in(twin))
    assert [shop.sql.tries(price.format(album)) for album in (1, 2)] == [True, False]
    with pytest.raises(AssertionError, match="spans databases"):
        load(shop.database, twin.leasectl("guard", "add", *words, "--print-sql").check(YES).out)
    shop.leasectl("guard", "remove", "contract").check(YES)
    assert (shop.sql.tries(price.format(2)), pin.close()) == (False, "unchanged")
    twin.leasectl("guard", "remove", "contract").check(YES)
    assert shop.sql("SHOW TRIGGERS") == []


def test_separate_coordinators__may_use_the_same_fences_and_run_names(shop, twin):
    twin.guard()
    for one in (shop, twin):
        one.sql("CREATE TABLE paid (fence bigint)")
        one.leasectl("guard", "fence", "paid").check(YES)
        one.pins("SET @lease_guard_database = DATABASE()")
    first, second = (one.pin(run="settlement/june", fence=7).take([1], name_in(one)) for one in (shop, twin))
    assert (first.verify(shop.sql), second.verify(twin.sql)) == ("intact", "intact")
    assert shop.sql("SELECT fence FROM lease_guard.pinned") == [(7,), (7,)]
    assert twin.pin(fence=7).open() == "stale"
    assert "several databases" in shop.sql.refusal("CALL lease_guard.revoke_pin('settlement/june')")
    twin.sql("INSERT INTO paid VALUES (7)")

    successor = twin.pin(fence=900).take([1], name_in(twin))
    assert (second.extend(), first.extend()) == ("superseded", "intact")
    assert twin.sql.refusal("INSERT INTO paid VALUES (7)") and not shop.sql.refusal("INSERT INTO paid VALUES (7)")
    assert twin.pins("CALL lease_guard.revoke_pin('settlement/june')") == [("none", None)]
    assert (successor.close(), shop.sql.tries(EDIT), twin.sql.tries(EDIT)) == ("unchanged", False, True)

    twin.pins("SET timestamp = UNIX_TIMESTAMP() + 4000")
    twin.pins("CALL lease_guard.revoke_pin('nobody')")
    assert (twin.pin(fence=8).open(), shop.pin(fence=8).open()) == ("stale", "intact")
