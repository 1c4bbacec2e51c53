"""The released guards and gates on MySQL. A guard of 0.3.0 belonged to the whole server."""

import contextlib
import uuid

import pytest

import release
from leasectl import DATA, YES
from mysql_guard import GUARD, SCHEMA, Shop, leasectl_for, load

EDIT = "UPDATE contract SET rate = 60 WHERE id = 1"


@pytest.mark.parametrize("upgrade", ["command", "script"])
def test_released_guard__keeps_its_pin_and_its_database(any_mysql_server, build, upgrade):
    with contextlib.ExitStack() as stack:
        old, twin = (Shop(any_mysql_server.create_database(), build) for _ in range(2))
        for shop in (old, twin):
            stack.callback(shop.database.drop)
            shop.database.script(SCHEMA)
        leasectl_for(release.build(release.V0_3_0), old.database.url())("guard", "add", *GUARD).check(YES)
        triggers, pin = old.sql("SHOW TRIGGERS"), old.pin().take(None)
        assert old.findings() == ["not_installed"] and twin.leasectl("guard", "ls", "-o", "json").json == []
        twin.leasectl("guard", "remove", "contract").check(DATA)

        if upgrade == "script":
            load(twin.database, twin.leasectl("guard", "add", *GUARD, "--print-sql", "--beside-runs").check(YES).out)
        for shop in (old, twin):
            shop.guard(*GUARD, "--beside-runs")
        assert (old.sql("SHOW TRIGGERS"), old.findings(), twin.findings()) == (triggers, [], [])
        assert (old.sql.tries(EDIT), twin.sql.tries(EDIT), pin.close()) == (False, True, "unchanged")

        old.guard()
        again = old.pin().take(None, f"contract@{old.database.name}")
        assert (old.sql.tries(EDIT), again.digest, again.close()) == (False, pin.digest, "unchanged")
        assert len(old.sql("SHOW TRIGGERS")) == len(triggers) and old.sql("SHOW TRIGGERS") != triggers
        assert old.sql("SELECT COUNT(*) FROM lease_guard.guard") == [(2,)]


def test_triggers_of_0_3_0__take_no_pin_once_their_procedure_is_lost(any_mysql_server, build):
    with contextlib.ExitStack() as stack:
        old, twin = (Shop(any_mysql_server.create_database(), build) for _ in range(2))
        for shop in (old, twin):
            stack.callback(shop.database.drop)
            shop.database.script(SCHEMA)
        leasectl_for(release.build(release.V0_3_0), old.database.url())("guard", "add", *GUARD).check(YES)
        old.sql("DROP PROCEDURE lease_guard.meet")
        twin.guard()
        assert old.findings() == ["incomplete"]
        old.guard()
        pin = old.pin().take(None, f"contract@{old.database.name}")
        assert (old.findings(), old.sql.tries(EDIT), pin.close()) == ([], False, "unchanged")


@pytest.mark.parametrize("released", [release.V0_3_0, release.V0_4_0], ids=["0.3.0", "0.4.0"])  # whose guards are older
def test_upgrade__replaces_no_procedure_until_the_live_run_has_ended(mysql_database, build, released):
    with contextlib.closing(Shop(mysql_database, build)) as shop:
        mysql_database.script(SCHEMA + "CREATE TABLE paid (fence bigint)")
        leasectl_for(release.build(released), mysql_database.url())("guard", "add", *GUARD).check(YES)
        script = shop.leasectl("guard", "add", *GUARD, "--print-sql").check(YES).out
        shop.pin().take([2], ttl_ms=0)
        pin, drops = shop.pin(run="settlement/유월").take([1]), shop.dropped_procedures()
        for words in (("add", *GUARD), ("fence", "paid"), ("remove", "contract")):
            assert f"after the end of {pin.run}" in shop.leasectl("guard", *words).check(DATA).err
        assert pin.run in shop.leasectl("outbox", "install").check(DATA).err
        with pytest.raises(AssertionError, match=pin.run):
            load(mysql_database, script)
        assert (shop.dropped_procedures(), shop.sql.tries(EDIT), pin.close()) == (drops, False, "unchanged")
        shop.guard()
        assert (shop.sql("SELECT MAX(version) FROM lease_guard.version"), shop.findings()) == ([(3,)], [])


@pytest.mark.parametrize(
    ("released", "version"),
    [("0.3.0", 1), ("0.4.0", 2), ("0.5.0", 3), ("0.6.0", 3), ("0.7.0", 3), ("0.8.0", 3), ("0.9.0", 3)],
)
@pytest.mark.parametrize("upgrade", ["guard", "outbox", "script"])
def test_released_gate__keeps_its_fences_and_effects(mysql_database, build, upgrade, released, version):
    def admit(fence, effect):
        shop.sql("SET @lease_gate_database = DATABASE()")
        return shop.sql("CALL lease_gate.admit('r', %s, %s, %s)", fence, str(uuid.UUID(int=fence)), effect)[0][0]

    with contextlib.closing(Shop(mysql_database, build)) as shop:
        mysql_database.script(SCHEMA)
        leasectl_for(release.build(release.VERSIONS[released]), mysql_database.url())("guard", "add", *GUARD).check(YES)
        load(mysql_database, shop.leasectl("outbox", "install", "--print-sql").check(YES).out)
        assert (admit(5, "pay"), shop.sql("SELECT MAX(version) FROM lease_gate.version")) == ("admit", [(version,)])
        if upgrade == "script":
            load(mysql_database, shop.leasectl("guard", "add", *GUARD, "--print-sql").check(YES).out)
        else:
            shop.leasectl(upgrade, *(("add", *GUARD) if upgrade == "guard" else ("install",))).check(YES)
        assert [admit(4, "new"), admit(5, "pay"), admit(6, "new")] == ["stale", "duplicate", "admit"]
        assert shop.sql("SELECT home FROM lease_gate.resource WHERE resource = 'r'") == [(mysql_database.name,)]
        outdated_guard = ["not_installed"] if (upgrade, released) == ("outbox", "0.3.0") else []
        assert (shop.sql("SELECT MAX(version) FROM lease_gate.version"), shop.findings()) == ([(3,)], outdated_guard)


def test_triggers_of_0_4_0__stay_under_a_live_pin_and_are_replaced_after_it(mysql_database, build):
    with contextlib.closing(Shop(mysql_database, build)) as shop:
        mysql_database.script(SCHEMA + "CREATE TABLE paid (id int PRIMARY KEY, amount int, fence bigint)")
        released = leasectl_for(release.build(release.VERSIONS["0.4.0"]), mysql_database.url())
        for words in (("add", *GUARD), ("fence", "paid")):
            released("guard", *words).check(YES)
        triggers, pin = shop.sql("SHOW TRIGGERS"), shop.pin().take(None)
        shop.guard(*GUARD, "--beside-runs")
        assert (shop.sql("SHOW TRIGGERS"), shop.findings()) == (triggers, ["fence_not_checked"])
        shop.leasectl("guard", "fence", "paid").check(YES)
        upsert = f"INSERT INTO paid VALUES (1, 70, {pin.fence}) ON DUPLICATE KEY UPDATE amount = 60"
        assert (shop.sql.refusal(upsert), pin.verify(shop.sql), pin.close()) == (None, "intact", "unchanged")
        assert shop.sql.refusal(upsert).startswith("ended")
        shop.guard()
        assert not {row[0] for row in triggers} & {row[0] for row in shop.sql("SHOW TRIGGERS")}
        assert (shop.pin().take(None).digest, shop.findings()) == (pin.digest, [])
