"""A broker that demands TLS and a login."""

import secrets
from pathlib import Path

import pytest

import system
from certificates import Authority
from kafka import Kafka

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
