"""Shutdown waits for a scheduled run on a virtual thread, which Spring's scheduler does not do."""

import pytest

from applications import SCHEMA
from java_client import JAVA, jdbc_url
from kafka import JVM_QUICK
from processes import Child
from services import state_of
from spring_builds import CLIENTS, compile_java, join, payouts_classpath
from waiting import eventually


@pytest.mark.parametrize("boot", [3, 4])
def test_sigterm__lets_the_run_commit_and_finish(place, name, tmp_path, boot):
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
    command = [*JAVA, *JVM_QUICK, "-cp", classpath, "nightly.Nightly", *(f"--{k}={v}" for k, v in properties.items())]
    app = Child("application", command, tmp_path / "application.log").start()
    try:
        eventually(lambda: app.must_run() or "began on" in app.log_tail(999), 300, "the run has begun")
        assert "began on VirtualThread" in app.log_tail(999)
    finally:
        app.stop()
    paid = place.database.value("SELECT count(*) FROM payout WHERE name = %s", [name])
    assert (state_of(place, name), paid) == ("finished", 1), app.log_tail(60)
