"""The check async_replica, with real replicas of MySQL and MariaDB.

faults/failover/test_lagging_replica.py has PostgreSQL.
"""

import pytest

from leasectl import Leasectl
from mysql import MARIADB, MYSQL
from mysql_fixtures import follow, running_server
from outboxes import App
from waiting import eventually


@pytest.fixture
def is_reported(place, tmp_path):
    def ask(url):
        rows = Leasectl.of(place, app_database=url)("doctor", file, "-o", "json").json
        return "async_replica" in {row["check"] for row in rows if row["state"] != "ok"}

    (file := tmp_path / "leasehold.ini").write_text("[application]\nname = shop\n[transfers]\n")
    return ask


@pytest.mark.parametrize("flavor", [MARIADB, MYSQL], ids=["mariadb", "mysql"])
def test_mysql__is_reported_until_it_replicates_semisynchronously(is_reported, flavor):
    with (
        running_server(flavor, "--log-bin=log", "--server-id=1") as primary,
        running_server(flavor, "--log-bin=log", "--server-id=2") as replica,
    ):
        url = App(primary.create_database(), True).url
        assert not is_reported(url)
        follow(replica, primary)
        eventually(lambda: is_reported(url), 30, every=0.5)
        if not primary.is_mariadb:
            primary.query("INSTALL PLUGIN rpl_semi_sync_source SONAME 'semisync_source.so'")
        primary.query(f"SET GLOBAL rpl_semi_sync_{'master' if primary.is_mariadb else 'source'}_enabled = ON")
        assert not is_reported(url)
