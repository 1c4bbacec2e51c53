# ctest: LABEL clients,slow TIMEOUT 1200 TAKES 150
"""Runs the JUnit tests in junit/ and in the guides, on Spring Boot 3 and 4."""

import re

import pytest

from applications import SCHEMA
from java_client import JAVA, ROOT, jdbc_url
from kafka import JVM_QUICK
from maven import snippets
from processes import run
from spring_builds import CLIENTS, compile_java, join, kit, kotlin_beans, libraries, starter

SPRING = "beans.factory.annotation boot.test.context jdbc.core jdbc.datasource scheduling.annotation stereotype"
IMPORTS = ["java.sql", "java.util", "javax.sql", "leasehold", "leasehold.spring", "org.junit.jupiter.api"]
IMPORTS += [f"org.springframework.{name}" for name in (*SPRING.split(), "transaction.annotation")]
IMPORTS += ["static org.junit.jupiter.api.Assertions"]
PROPERTIES = "logging.level.root=WARN\nspring.batch.job.enabled=false\nspring.data.jpa.repositories.enabled=false\n"

pytestmark = pytest.mark.parametrize("boot", [3, 4])


def junit(boot, folder, classes, environment):
    guides = [snippets("spring.md", "java")[0], *snippets("shedlock.md", "java"), *snippets("testing-java.md", "java")]
    (folder / "Guides.java").write_text("".join(["package shop;", *(f"import {it}.*;" for it in IMPORTS), *guides]))
    (folder / "schema.sql").write_text('CREATE TABLE bill ("month" text, id int)')
    (folder / "application.properties").write_text(PROPERTIES)
    sources = [*sorted(CLIENTS.glob("spring/junit/*.java")), folder / "Guides.java"]
    classpath = starter() + kit() + libraries(boot)
    classpath = [compile_java("junit", sources, classpath), folder, *classpath, kotlin_beans()[0]]
    said = run([*JAVA, *JVM_QUICK, "-cp", join(classpath), "shop.Launch", *classes], env=environment)
    failures = re.findall(r"(?m)^junit FAILED.*(?:\n(?!junit ).*){0,12}|^Caused by.*", said)
    assert "junit FAILED" not in said, "\n".join(failures)
    return said.count("junit SUCCESSFUL")


def test_kit(boot, tmp_path):
    passed = junit(boot, tmp_path, ["KitTest", "BillingTest", "MailTest"], {})
    assert passed == (CLIENTS / "spring/junit/KitTest.java").read_text().count("@Test\n") + 4


def test_integrations(boot, small_place, tmp_path):
    place = small_place
    place.coordinator().start()
    place.database.query((ROOT / "sql/gate/gate.sql").read_text(encoding="utf-8"))
    place.database.query(SCHEMA)
    environment = {"DATABASE": jdbc_url(place.database.conninfo), "BROKERS": place.kafka.brokers}
    passed = junit(boot, tmp_path, ["IntegrationTest"], environment | {"LEASE_TOPIC_PREFIX": place.prefix})
    assert passed == (CLIENTS / "spring/junit/IntegrationTest.java").read_text().count("@Test\n")
