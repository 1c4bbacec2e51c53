# ctest: LABEL compat,slow TIMEOUT 900 TAKES 20
"""A MySQL guard of 0.3.0, which belonged to the whole server, beside the guards of other databases."""

import contextlib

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
        leasectl_for(release.build(release.THIRD), old.database.url())("guard", "add", *GUARD).check(YES)
        triggers, pin = old.sql("SHOW TRIGGERS"), old.pin().take(None)
        assert old.findings() == [] and twin.leasectl("guard", "ls", "-o", "json").json == []
        twin.leasectl("guard", "remove", "contract").check(DATA)

        if upgrade == "script":
            load(twin.database, twin.leasectl("guard", "add", *GUARD, "--print-sql").check(YES).out)
        for shop in (old, twin):
            shop.guard()
        assert (old.sql("SHOW TRIGGERS"), old.findings(), twin.findings()) == (triggers, [], [])
        assert (old.sql.tries(EDIT), twin.sql.tries(EDIT), pin.close()) == (False, True, "unchanged")

        for words in (GUARD, (*GUARD, "--take-over")):
            old.guard(*words)
            again = old.pin().take(None, f"contract@{old.database.name}")
            assert (old.sql.tries(EDIT), again.digest, again.close()) == (False, pin.digest, "unchanged")
        assert len(old.sql("SHOW TRIGGERS")) == len(triggers) and old.sql("SHOW TRIGGERS") != triggers
        assert old.sql("SELECT COUNT(*) FROM lease_guard.guard") == [(2,)]
