"""SASL/SCRAM by a broker that the oldest client still gets on with: Debian's librdkafka, which newer brokers refuse as if the password were wrong
(docs/operating/security.md). With a newer librdkafka, integration/test_secured.py logs in at a new one.
"""
import pathlib
import secrets
import subprocess

import pytest

from harness import Kafka, Place, eventually
from kafka import jars
from leasectl import small_topics
from stage import Stage

pytestmark = pytest.mark.long

ACCESS = pathlib.Path(__file__).resolve().parents[2] / "support" / "Access.java"
PASSWORD = secrets.token_hex(16)
PROPERTIES = {"listener.name.sasl.sasl.enabled.mechanisms": "SCRAM-SHA-512",
              "listener.name.sasl.scram-sha-512.sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required;"}


@pytest.fixture(name="place")
def fixture_place(postgres, build, folder):
    broker = Kafka(f"{folder}/kafka", properties=PROPERTIES, listeners={"SASL": "SASL_PLAINTEXT"}, release="kafka-3.7")
    try:
        broker.start()
        subprocess.run(["java", "-XX:TieredStopAtLevel=1", "-cp", f"{jars()}/*", ACCESS, broker.brokers], check=True, timeout=60, input=f"coordinator {PASSWORD}\n".encode())
        place = Place(postgres, broker, build, folder)
        place.ctl("migrate")
        yield small_topics(place)
        place.close()
    finally:
        broker.stop()


def settings(place, password):
    return {"brokers": f"localhost:{place.kafka.ports['SASL']}", "kafka_security_protocol": "SASL_PLAINTEXT", "kafka_broker_address_family": "v4",
            "kafka_sasl_mechanisms": "SCRAM-SHA-512", "kafka_sasl_username": "coordinator", "kafka_sasl_password": password}


def test_a_coordinator_logs_in_by_scram_and_not_with_another_password(place):
    stage = Stage(place, **settings(place, PASSWORD))
    granted = stage.ask("settlement", "start", "run-1", {"holder": "a"})
    assert granted["outcome"] == "granted" and stage.grant(granted["fence"])["holder"] == "a"
    assert PASSWORD not in stage.coordinator.log_text() and stage.coordinator.stop()
    refused = place.coordinator(**settings(place, "wrong-one")).start(wait=False)
    eventually(lambda: "code=kafka_not_authenticated" in refused.log_text(), 60, "it says why")
    assert refused.get("/readyz")[0] != 200
    refused.kill()
