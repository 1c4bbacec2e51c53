"""The Java client's digests agree with other clients' and with those that its last release stored."""

import re

import pytest

import release
from digest_texts import check_text
from java_client import JAVA, ROOT, classpath, jdbc_url
from kafka import JVM_QUICK
from processes import run
from services import PROBES


@pytest.mark.parametrize("driver", ["mysql", "mariadb"])
def test_watched_values__are_the_servers_text(mariadb_server, driver):
    check_text(mariadb_server, driver)


def test_stored_digest__of_the_last_release_compares(place):
    def attempt(tree, name):
        java = [*JAVA, *JVM_QUICK, "-cp", classpath(root=tree), PROBES / "AttemptProbe.java"]
        said = run([*java, jdbc_url(place.database.conninfo), name, "SELECT * FROM fx;"], env=place.environment())
        return re.search(r"attempt (\w+)", said)[1]

    place.database.query("CREATE TABLE fx AS SELECT 0.7::float8 AS rate, now() AS since, NULL AS note")
    assert attempt(release.source(release.V0_3_0), "june") == "began"
    assert [attempt(ROOT, "june"), attempt(ROOT, "june")] == ["began", "began"]
    place.database.query("UPDATE fx SET rate = 0.6")
    assert attempt(ROOT, "june") == "refused"
