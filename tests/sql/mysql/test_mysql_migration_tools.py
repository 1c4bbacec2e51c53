"""Flyway and Liquibase load the script of `guard add --print-sql` as it is. Maven fetches them once."""

import pathlib

import pytest

from leasectl import YES
from mysql_guard import GUARD
from processes import run

POM = pathlib.Path(__file__).parent / "migration_tools/pom.xml"


@pytest.mark.parametrize("goal", ["flyway:migrate", "liquibase:update"])
def test_printed_script__is_a_migration(bare_shop, tmp_path, goal):
    shop = bare_shop
    (tmp_path / "V2__guard.sql").write_text(shop.leasectl("guard", "add", *GUARD, "--print-sql").check(YES).out)
    server = shop.database.server
    settings = {"url": shop.database.jdbc_url(), "user": server.user, "password": server.password, "folder": tmp_path}
    run(["mvn", "-B", "-q", "-f", POM, goal, *(f"-Dlease.{name}={value}" for name, value in settings.items())])
    pin = shop.pin().take([1])
    assert (shop.findings(), shop.sql.tries("DELETE FROM line"), pin.close()) == ([], False, "unchanged")
