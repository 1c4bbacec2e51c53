"""The image's programs log in to Kafka 4 with SCRAM and with OAuth (OIDC), and a wrong secret is refused."""

import contextlib
import pathlib
import secrets
import subprocess
import threading

import pytest

import images
import stack
from engine import Engine, missing
from harness import Kafka, Place, Postgres
from identity_provider import AUDIENCE, ISSUER, IdentityProvider
from kafka import jars
from system import temporary_folder

pytestmark = [pytest.mark.long, pytest.mark.alone, pytest.mark.needs("docker")]

CLIENT, SECRET = "coordinator", secrets.token_hex(16)
SECURITY = "org.apache.kafka.common.security"
OAUTH = "listener.name.sasl.oauthbearer.sasl"
BROKER = {
    "listener.name.sasl.sasl.enabled.mechanisms": "SCRAM-SHA-512,OAUTHBEARER",
    "listener.name.sasl.scram-sha-512.sasl.jaas.config": f"{SECURITY}.scram.ScramLoginModule required;",
    f"{OAUTH}.jaas.config": f"{SECURITY}.oauthbearer.OAuthBearerLoginModule required;",
    f"{OAUTH}.server.callback.handler.class": f"{SECURITY}.oauthbearer.OAuthBearerValidatorCallbackHandler",
    "sasl.oauthbearer.expected.audience": AUDIENCE,
    "sasl.oauthbearer.expected.issuer": ISSUER,
}


@pytest.fixture(scope="module")
def folder():
    with temporary_folder() as path:
        yield pathlib.Path(path)


@pytest.fixture(scope="module")
def engine(folder):
    assert not missing()
    with Engine("host") as started:
        images.build(started, stack.copy_project(f"{folder}/leasehold"), print)
        yield started


@pytest.fixture(scope="module")
def provider(folder):
    with IdentityProvider(folder, CLIENT, SECRET) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(scope="module")
def servers(folder, provider):
    keys = provider.key_set.as_uri()
    properties = {**BROKER, "sasl.oauthbearer.jwks.endpoint.url": keys}
    broker = Kafka(folder / "kafka", properties=properties, listeners={"SASL": "SASL_PLAINTEXT"})
    assert broker.version().startswith("Kafka 4.")
    postgres = Postgres(folder / "postgres")
    with contextlib.ExitStack() as cleanup, pytest.MonkeyPatch.context() as patch:
        patch.setenv("JDK_JAVA_OPTIONS", f"-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls={keys}")
        for server in (postgres, broker):
            cleanup.callback(server.stop)
            server.start()
        add_user = ["java", "-cp", f"{jars()}/*", f"{stack.ROOT}/tests/support/Access.java", broker.brokers]
        subprocess.run(add_user, input=f"{CLIENT} {SECRET}\n".encode(), check=True, timeout=120)
        yield postgres, broker


def scram(_provider, secret):
    return {"mechanisms": "SCRAM-SHA-512", "username": CLIENT, "password": secret}


def oauth(provider, secret):
    return {
        "mechanisms": "OAUTHBEARER",
        "oauthbearer_method": "oidc",
        "oauthbearer_token_endpoint_url": provider.url,
        "oauthbearer_client_id": CLIENT,
        "oauthbearer_client_secret": secret,
    }


@pytest.mark.parametrize("login", [scram, oauth])
def test_a_command_is_granted_over_an_authenticated_listener(engine, servers, provider, folder, login):
    place = Place(*servers, build=folder, folder=folder)

    def in_image(*command, secret=SECRET, mode="--rm"):
        environment = place.environment(
            brokers=f"localhost:{place.kafka.ports['SASL']}",
            http="127.0.0.1:0",
            kafka_security_protocol="SASL_PLAINTEXT",
            kafka_broker_address_family="v4",
            **{f"kafka_sasl_{name}": value for name, value in login(provider, secret).items()},
        )
        settings = [f"--env={name}={value}" for name, value in environment.items()]
        return engine.docker("run", mode, "--network=host", *settings, "leasehold:local", *command, limit=180)

    in_image("leasectl", "migrate")
    in_image("leasectl", "topics", "apply", "--wait=60")
    coordinator = in_image("lease-coordinator", mode="--detach")
    try:
        assert "granted" in in_image("leasectl", "send", "settlement.start", "run", "holder=a", "--wait=90")
        assert SECRET not in engine.docker("logs", coordinator)
    finally:
        print(engine.docker("logs", coordinator))
        engine.docker("rm", "--force", coordinator)
    with pytest.raises(RuntimeError, match="ended with (69|77)") as refused:
        in_image("leasectl", "topics", "apply", secret="wrong")
    print(refused.value)
