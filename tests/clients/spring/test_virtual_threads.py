"""Shutdown waits for a scheduled run on a virtual thread, which Spring's scheduler does not do."""

import re

import pytest

import conda
from applications import SCHEMA
from java_client import JAVA, jdbc_url
from kafka import JVM_QUICK
from processes import Child, run
from services import state_of
from spring_builds import CLIENTS, compile_java, join, payouts_classpath
from waiting import eventually


@pytest.fixture(scope="module")
def java():
    if int(re.search(r"\d+", run(["java", "--version"]))[0]) >= 21:
        return JAVA
    prefix = conda.environment("openjdk-21", "openjdk=21", alternative="put Java 21 or later first in PATH")
    return [prefix / "bin/java" if word == "java" else word for word in JAVA]


@pytest.mark.parametrize("boot", [3, 4])
def test_sigterm__lets_the_run_commit_and_finish(java, place, name, tmp_path, boot):
    if place.database.value("SELECT to_regclass('payout') IS NULL"):
        place.database.query(SCHEMA)
    libraries = [payouts_classpath(boot)]
    classpath = join([compile_java("nightly", [CLIENTS / "spring/Nightly.java"], libraries), *libraries])
    properties = {
        "spring.threads.virtual.enabled": "true",
        "spring.datasource.url": jdbc_url(place.database.conninfo),
        "leasehold.brokers": place.kafka.brokers,
        "leasehold.topic-prefix": place.prefix,
        "logging.level.org.apache.kafka": "WARN",
        "run": name,
    }
    command = [*java, *JVM_QUICK, "-cp", classpath, "nightly.Nightly", *(f"--{k}={v}" for k, v in properties.items())]
    app = Child("application", command, tmp_path / "application.log").start()
    try:
        eventually(lambda: app.must_run() or "began on" in app.log_tail(999), 300, "the run has begun")
        assert "began on VirtualThread" in app.log_tail(999)
    finally:
        app.stop()
    paid = place.database.value("SELECT count(*) FROM payout WHERE name = %s", [name])
    assert (state_of(place, name), paid) == ("finished", 1), app.log_tail(60)
