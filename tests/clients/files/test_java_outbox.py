"""Runs java/OutboxTest on each server and in the kit."""

import pytest

from file_junit import junit
from outboxes import App
from shops import shop_on


@pytest.mark.default_for("any_mysql-3")
@pytest.mark.parametrize(("server", "boot"), [("postgresql", 4), ("any_mysql", 3)])
def test_on_a_server(request, place, server, boot):
    with shop_on(server, request) as shop, shop_on(server, request) as bare:
        place.ctl("outbox", "install", app_database=shop.url)
        environment = {"SPRING_DATASOURCE_URL": shop.jdbc_url, "BARE_DATABASE": bare.jdbc_url}
        assert junit(boot, "OnServer", environment | {"OUTBOX_TABLE": App.table_of(shop.dialect == "mysql")}) == 4


def test_in_the_kit():
    assert junit(4, "InKit", {}) == 4
