# ctest: LABEL clients,slow TIMEOUT 600 TAKES 40
"""Kafka properties reach every producer and consumer of the Java and Python clients."""

import secrets
from pathlib import Path
from types import SimpleNamespace

import pytest

import system
from certificates import Authority
from kafka import Kafka

pytestmark = pytest.mark.parametrize("language", ["java", "python"])

PASSWORD = secrets.token_hex(8)
LOGIN = "org.apache.kafka.common.security.plain.PlainLoginModule required"


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(str(tmp_path_factory.mktemp("pki") / "pki"))


@pytest.fixture(scope="module")
def kafka(authority):
    with system.temporary_folder(in_memory=True) as folder:
        store = Path(folder, "server.pem")
        store.write_text("".join(Path(part).read_text() for part in authority.sign("localhost")))
        properties = {
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": store,
            "listener.name.sasl.sasl.enabled.mechanisms": "PLAIN",
            "listener.name.sasl.plain.sasl.jaas.config": f'{LOGIN} user_billing="{PASSWORD}";',
        }
        broker = Kafka(f"{folder}/kafka", properties=properties, listeners={"SASL": "SASL_SSL"})
        try:
            broker.start()
            yield broker
        finally:
            broker.stop()


@pytest.fixture
def log_in(kafka, authority, services, language):
    def start(password, **settings):
        if language == "java":
            settings["sasl.jaas.config"] = f'{LOGIN} username="billing" password="{password}";'
            settings |= {"ssl.truststore.type": "PEM", "ssl.truststore.location": authority.certificate}
        else:
            settings |= {"sasl.username": "billing", "sasl.password": password}
            settings["ssl.ca.location"] = authority.certificate
        return services.pool(**settings, **{"security.protocol": "SASL_SSL", "sasl.mechanism": "PLAIN"})

    services.kafka = SimpleNamespace(brokers=f"localhost:{kafka.ports['SASL']}")
    return start


def test_sasl_over_tls__carries_requests_items_and_results(log_in, name):
    service = log_in(PASSWORD)
    assert service.ask(f"request cleanup {name}")["status"] == "accepted"
    service.wait_for("settled", lease=name, outcome="finished")
    assert len(service.ask("results 2")["numbers"]) == 2


def test_wrong_password__is_named(log_in, name):
    assert "Authentication failed" in log_in("wrong").ask(f"request cleanup {name}")["message"]
