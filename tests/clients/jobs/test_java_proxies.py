"""A Java job behind a routing DataSource, PgBouncer, and AWS's wrapper without its plugins."""

import re
from pathlib import Path

import pytest

from java_client import JAVA, jdbc_url
from kafka import JVM_QUICK, jars
from pgbouncer import pgbouncer
from processes import run
from royalties import CONTRACTS, fill, java_sources, royalty_shop
from shops import postgresql_shop, shop_on
from spring_builds import CLIENTS, compile_java, join, kit, libraries, run_junit, starter

# A million rows of 200 bytes do not fit the probe's memory.
WIDE = """SELECT REPEAT('x', 200), CAST('2026-06-01 00:00:00.50' AS datetime(3)), CAST(1e20 AS double), b'101'
            FROM numbers a, numbers b"""


def probe(place, *words):
    classpath = starter() + libraries(4) + sorted(Path(jars(name="aws-wrapper")).glob("*.jar"))
    classpath.insert(0, compile_java("proxies", [CLIENTS / "probes/ProxiesProbe.java"], classpath))
    command = [*JAVA, *JVM_QUICK, "-Xmx96m", "-cp", join(classpath), "leasehold.ProxiesProbe", *words]
    return re.findall(r"(?m)^answer (.*)", run(command, env=place.environment()))


def wrapped(url):
    """No plugin is loaded, so it connects to nothing but that URL."""
    dialect = "mariadb" if "jdbc:mariadb" in url else "mysql"
    return f"{url.replace('jdbc:', 'jdbc:aws-wrapper:')}&wrapperPlugins=&wrapperDialect={dialect}"


@pytest.mark.parametrize("server", ["postgresql", "mysql"])
def test_routing_data_source(request, place, server):
    with royalty_shop(server, request, place) as shop, shop_on(server, request) as replica:
        environment = {
            "DATABASE": shop.jdbc_url,
            "REPLICA": replica.jdbc_url,
            "LEASECTL": str(place.program("leasectl")),
        }
        classpath = starter() + kit() + libraries(4)
        assert run_junit(java_sources(4), classpath, ["ReplicaTest"], environment | place.environment()) == 1


def test_pgbouncer__keeps_the_applications_isolation_level(request, place, postgres):
    database = postgres.create_database()
    request.addfinalizer(database.drop)
    shop = fill(postgresql_shop(database).create(), place, CONTRACTS)
    shop.query(f"ALTER DATABASE {database.name} SET default_transaction_isolation = 'repeatable read'")
    with pgbouncer(database, pool_mode="transaction") as pooled:
        answers = probe(place, "isolation", f"{jdbc_url(pooled.conninfo)}&prepareThreshold=0")
    assert answers == ["repeatable read"] * 4 + ["FINISHED"]


@pytest.mark.parametrize("server", ["mysql", "mariadb"])
def test_aws_wrapper__streams_a_watch_and_gives_the_drivers_digest(request, place, server):
    with shop_on(server, request) as shop:
        shop.query("CREATE TABLE numbers (id int)")
        shop.query("INSERT INTO numbers VALUES " + ", ".join(["(1)"] * 1000))
        (digest,) = probe(place, "digest", shop.jdbc_url, WIDE)
        assert probe(place, "digest", wrapped(shop.jdbc_url), WIDE) == [digest]


def test_aws_wrapper__may_change_its_url(request, place):
    with royalty_shop("mysql", request, place) as shop:
        assert probe(place, "moving", wrapped(shop.jdbc_url)) == ["FINISHED"]
