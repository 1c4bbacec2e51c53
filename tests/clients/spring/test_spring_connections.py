# ctest: LABEL clients TIMEOUT 1200 TAKES 110
"""Runs connections/ on PostgreSQL and MariaDB, or the MySQL of LEASE_TEST_MYSQL."""

import pytest

from connections_runner import check


@pytest.mark.parametrize(
    ("server", "boot"), [("postgres", 3), pytest.param("any_mysql_server", 4, marks=pytest.mark.slow)]
)
def test_connections(place, request, server, boot):
    check(place, request.getfixturevalue(server), boot, request)
