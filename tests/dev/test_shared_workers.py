"""What one test file leaves behind does not reach the next file of its worker."""

import os

import pytest

from mysql_fixtures import restored_afterwards
from sanitizers import Reports

LEFTOVERS = ["CREATE DATABASE lease_guard", "CREATE USER clerk", "CREATE ROLE keeper"]
SETTINGS = "SELECT @@GLOBAL.max_connections, @@GLOBAL.log_bin_trust_function_creators"


@pytest.mark.parametrize("flavor", ["mariadb", "mysql"])
def test_server__is_restored(request, flavor):
    server = request.getfixturevalue(f"{flavor}_server")
    settings = server.query(SETTINGS)
    for _ in range(2):
        with restored_afterwards(server):
            for statement in LEFTOVERS:
                server.query(statement)
            server.query("SET GLOBAL max_connections = 77, GLOBAL log_bin_trust_function_creators = 1")
        assert server.query(SETTINGS) == settings


def test_sanitizers_report__fails_one_test_and_is_kept(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "environ", dict(os.environ))
    reports = Reports(tmp_path / "reports")
    (tmp_path / "reports/report.7").write_text("a leak")
    with pytest.raises(AssertionError, match="a leak"):
        reports.assert_none()
    reports.assert_none()
    assert (tmp_path / "report.7").read_text() == "a leak"
