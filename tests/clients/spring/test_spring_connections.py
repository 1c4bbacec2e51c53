"""Runs connections/ on PostgreSQL and MariaDB, or the MySQL of LEASE_TEST_MYSQL."""

import pytest

from connections_runner import check


@pytest.mark.parametrize(("server", "boot"), [("postgres", 3), ("any_mysql_server", 4)])
def test_connections(place, request, server, boot):
    check(place, request.getfixturevalue(server), boot, request)
