"""Runs the tests of Deleter and FileKind in java/ on each server and in the kit."""

import hashlib

import pytest

from file_junit import junit
from file_service import lock_waits
from frameworks import client_of, leasehold, stack_of
from outboxes import app_on
from shops import mysql_shop, postgresql_shop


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
    assert on_a_server(request, small_place, server, boot, level, "DeleterTest") == 8


@pytest.mark.parametrize(
    ("server", "boot", "level"), [("postgresql", 3, "READ_COMMITTED"), ("any_mysql", 4, "REPEATABLE_READ")]
)
def test_file_kind_on_a_server(request, small_place, server, boot, level):
    assert on_a_server(request, small_place, server, boot, level, "FileKindTest") == 12
    split = "SELECT count(*) FROM lease.lease WHERE kind = 'files' AND lease ~ '^[0-9]+$'"
    assert small_place.database.query(split) == [(0,)]


@pytest.mark.default
def test_barriers_of_columns_and_erasure(request, small_place):
    methods = "keepsWhatALobOrAnotherSpellingNames", "testsItsStoreAndErases"
    methods += "purgesNoFileThatAnUndeclaredColumnNames", "changesNoStoreOfAnotherDatabase"
    assert on_a_server(request, small_place, "postgresql", 3, "READ_COMMITTED", "FileKindTest", *methods) == 4


def test_file_kind_on_h2_without_the_kit(tmp_path):
    assert junit(4, "WithoutAnOutbox", {"STORE": str(tmp_path)}, "FileKindTest") == 1


def mark_of(place, app):
    """The mark that the Python client gives the store of this database."""
    with client_of(place) as client, stack_of(shop_of(app), "driver") as stack:
        installation = hashlib.sha256(client._kafka.installation.encode()).hexdigest()
        return leasehold._db.outbox.place(stack.connection) + installation[:16]


def shop_of(app):
    return (mysql_shop if app.is_mysql else postgresql_shop)(app.database)


def on_a_server(request, small_place, server, boot, level, source, *methods):
    small_place.coordinator().start()
    for kind in "files", "race":
        small_place.ctl("kind", "add", kind, "--mode", "pool", "--bundle", "100")
    with app_on(server, request) as app:
        small_place.ctl("outbox", "install", app_database=app.url)
        if app.is_mysql:
            app.query("ALTER DATABASE CHARACTER SET utf8mb4")
        app.forwarder(small_place)
        environment = small_place.environment() | {
            "SPRING_DATASOURCE_URL": shop_of(app).jdbc_url,
            "MARK": mark_of(small_place, app),
            "SPRING_DATASOURCE_HIKARI_TRANSACTIONISOLATION": f"TRANSACTION_{level}",
            "OUTBOX_TABLE": app.table,
            "LOCK_WAITS": lock_waits(app),
            "STORE": str(request.getfixturevalue("tmp_path") / "store"),
        }
        return junit(boot, "OnServer", environment, source, methods)


@pytest.mark.parametrize("boot", [3, 4])
def test_deleter_in_the_kit(boot):
    assert junit(boot, "InKit", {}, "DeleterTest") == 7
