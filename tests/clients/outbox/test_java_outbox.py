# ctest: LABEL clients,slow TIMEOUT 900 TAKES 60
"""Runs the tests in java/ on each server and in the kit."""

from pathlib import Path

import pytest

from file_service import lock_waits
from folders import among_tenants
from outboxes import SERVERS, App, app_on
from shops import mysql_shop, postgresql_shop, shop_on
from spring_builds import kit, libraries, run_junit, starter


def junit(boot, name, environment, source="OutboxTest"):
    sources = [Path(__file__).parent / f"java/{one}.java" for one in (source, "Misplaced")]
    return run_junit(sources, starter() + kit() + libraries(boot), [f"{source}${name}"], environment)


@pytest.mark.parametrize(("server", "boot"), [("postgresql", 4), ("any_mysql", 3)])
def test_on_a_server(request, place, server, boot):
    with shop_on(server, request) as shop, shop_on(server, request) as bare:
        place.ctl("outbox", "install", app_database=shop.url)
        environment = {"SPRING_DATASOURCE_URL": shop.jdbc_url, "BARE_DATABASE": bare.jdbc_url}
        assert junit(boot, "OnServer", environment | {"OUTBOX_TABLE": App.table_of(shop.dialect == "mysql")}) == 4


def test_in_the_kit():
    assert junit(4, "InKit", {}) == 4


@pytest.mark.parametrize(
    ("server", "boot", "level"),
    [
        ("postgresql", 3, "READ_COMMITTED"),
        ("postgresql", 4, "REPEATABLE_READ"),
        ("mariadb", 3, "REPEATABLE_READ"),
        ("mysql", 4, "REPEATABLE_READ"),
    ],
)
def test_deleter_on_a_server(request, small_place, server, boot, level):
    assert on_a_server(request, small_place, server, boot, level, "DeleterTest") == 7


@pytest.mark.parametrize(
    ("server", "boot", "level"), [("postgresql", 3, "READ_COMMITTED"), ("any_mysql", 4, "REPEATABLE_READ")]
)
def test_file_kind_on_a_server(request, small_place, server, boot, level):
    assert on_a_server(request, small_place, server, boot, level, "FileKindTest") == 6


def test_file_kind_on_h2_without_the_kit(tmp_path):
    assert junit(4, "WithoutAnOutbox", {"STORE": str(tmp_path)}, "FileKindTest") == 1


@pytest.mark.parametrize("server", SERVERS)
def test_tenants(request, tmp_path, server):
    with app_on(server, request) as app:
        login, password = among_tenants(app)
        url = (mysql_shop if app.is_mysql else postgresql_shop)(app.database).jdbc_url.partition("?")[0]
        environment = {"SPRING_DATASOURCE_URL": f"{url}?user={login}&password={password}", "STORE": str(tmp_path)}
        environment["SPRING_DATASOURCE_URL"] += "&allowPublicKeyRetrieval=true" * app.is_mysql
        for name, count in ("Released", 3), ("WithAFileKind", 1), ("WithoutAnOutbox", 1):
            assert junit(4, name, environment, "TenantsTest") == count
        if not app.is_mysql:
            app.query("ALTER TABLE document ENABLE ROW LEVEL SECURITY")
            assert junit(4, "WithHiddenRows", environment, "TenantsTest") == 1


def on_a_server(request, small_place, server, boot, level, source):
    small_place.coordinator().start()
    for kind in "files", "race":
        small_place.ctl("kind", "add", kind, "--mode", "pool", "--bundle", "100")
    with app_on(server, request) as app:
        small_place.ctl("outbox", "install", app_database=app.url)
        if app.is_mysql:
            app.query("ALTER DATABASE CHARACTER SET utf8mb4")
        app.forwarder(small_place)
        environment = small_place.environment() | {
            "SPRING_DATASOURCE_URL": (mysql_shop if app.is_mysql else postgresql_shop)(app.database).jdbc_url,
            "SPRING_DATASOURCE_HIKARI_TRANSACTIONISOLATION": f"TRANSACTION_{level}",
            "OUTBOX_TABLE": app.table,
            "LOCK_WAITS": lock_waits(app),
            "STORE": str(request.getfixturevalue("tmp_path") / "store"),
        }
        return junit(boot, "OnServer", environment, source)


@pytest.mark.parametrize("boot", [3, 4])
def test_deleter_in_the_kit(boot):
    assert junit(boot, "InKit", {}, "DeleterTest") == 7
