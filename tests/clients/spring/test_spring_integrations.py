"""Runs the JUnit tests in junit/ and in the guides, on Spring Boot 3 and 4."""

import pytest

from applications import SCHEMA
from integrations_runner import junit
from java_client import ROOT, jdbc_url
from processes import run
from spring_builds import CLIENTS, mysql_jdbc_url

pytestmark = pytest.mark.parametrize("boot", [3, 4])


def test_kit(boot, tmp_path):
    passed = junit(boot, tmp_path, ["KitTest", "BillingTest", "MailTest"], {})
    assert passed == (CLIENTS / "spring/junit/KitTest.java").read_text().count("@Test\n") + 4


def test_kit__writes_to_a_fenced_table(boot, request, build, tmp_path):
    database = request.getfixturevalue("postgres" if boot == 3 else "mariadb_server").create_database()
    request.addfinalizer(database.drop)
    database.query("CREATE TABLE payout (fence bigint)")
    address, url = (
        (database.uri(), jdbc_url(database.conninfo)) if boot == 3 else (database.url(), mysql_jdbc_url(database))
    )
    run([f"{build}/coordinator/cli/leasectl", "guard", "fence", "payout", "--app-database", address])
    assert junit(boot, tmp_path, ["FencedKitTest"], {"SPRING_DATASOURCE_URL": url}) == 5


def test_integrations(boot, small_place, tmp_path):
    place = small_place
    place.coordinator().start()
    place.database.query((ROOT / "sql/gate/gate.sql").read_text(encoding="utf-8"))
    place.database.query(SCHEMA)
    environment = {"DATABASE": jdbc_url(place.database.conninfo), "BROKERS": place.kafka.brokers}
    passed = junit(boot, tmp_path, ["IntegrationTest"], environment | {"LEASE_TOPIC_PREFIX": place.prefix})
    assert passed == (CLIENTS / "spring/junit/IntegrationTest.java").read_text().count("@Test\n")
