"""Kafka properties reach every producer and consumer of the Java and Python clients."""

from types import SimpleNamespace

import pytest

from secured_kafka import LOGIN, PASSWORD, authority, kafka  # noqa: F401

pytestmark = pytest.mark.parametrize("language", ["java", "python"])


@pytest.fixture
def log_in(kafka, authority, services, language):  # noqa: F811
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
