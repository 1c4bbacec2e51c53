"""Runs java/TenantsTest on each server."""

import pytest

from file_junit import junit
from folders import among_tenants
from outboxes import SERVERS, app_on
from shops import mysql_shop, postgresql_shop


@pytest.mark.parametrize("server", SERVERS)
def test_tenants(request, tmp_path, server):
    with app_on(server, request) as app:
        login, password = among_tenants(app)
        url = (mysql_shop if app.is_mysql else postgresql_shop)(app.database).jdbc_url.partition("?")[0]
        environment = {"SPRING_DATASOURCE_URL": f"{url}?user={login}&password={password}", "STORE": str(tmp_path)}
        environment["SPRING_DATASOURCE_URL"] += "&allowPublicKeyRetrieval=true" * app.is_mysql
        environment["SUFFIX"] = login.removeprefix("worker_")
        for name, count in ("IgnoringTheSecret", 3), ("WithAnUnreadableSchema", 1), ("WithoutAnOutbox", 2):
            assert junit(4, name, environment, "TenantsTest") == count
        if not app.is_mysql:
            app.query("ALTER TABLE document ENABLE ROW LEVEL SECURITY")
            assert junit(4, "WithHiddenRows", environment, "TenantsTest") == 1
