"""A broker with SASL over TLS, ACLs and a topic policy: every program names the reason why it is turned away."""

import concurrent.futures
import pathlib
import secrets
import subprocess

import pytest

import audit
from certificates import Authority
from fileserver import FileServer
from kafka import Kafka, jars
from leasectl import PERMISSION, TOPICS, YES, Leasectl
from place import Place
from processes import run
from royalty import LeaseRoyalty, Royalty
from stage import Stage
from system import temporary_folder
from waiting import eventually
from workers import LeaseWorker

pytestmark = pytest.mark.long

HERE = pathlib.Path(__file__).resolve().parent
PASSWORD = secrets.token_hex(16)
SIGNED = "--actor operator --reason test"
SEND = "send settlement.start other holder=a"
COMMANDS = (
    *("topics", "topics apply", "doctor", "lag", "top", "tail results", "jump --plan", SEND, f"{SEND} --wait"),
    "accept settlement.events --plan",
    f"release settlement/run --fence 1 {SIGNED}",
    f"extend settlement/run --fence 1 --for 1m {SIGNED}",
    f"resolve settlement/run --done --fence 1 {SIGNED}",
    f"hold file/1 --for 1m {SIGNED}",
    "leave settlement/run --holder a",
    f"dlq replay 2 {SIGNED}",
)


class HostedKafka(Kafka):
    def __init__(self, folder):
        self.authority = Authority(folder)
        store = pathlib.Path(folder, "server.store")
        store.write_text("".join(pathlib.Path(path).read_text() for path in self.authority.sign("localhost")))
        run(["javac", "-proc:none", "-cp", f"{jars()}/*", "-d", folder, str(HERE / "FixedCompression.java")])
        properties = {
            "create.topic.policy.class.name": "FixedCompression",
            "ssl.keystore.type": "PEM",
            "ssl.keystore.location": store,
            "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
            "super.users": "User:ANONYMOUS",
            "listener.name.sasl.sasl.enabled.mechanisms": "PLAIN",
            "listener.name.sasl.plain.sasl.jaas.config": "org.apache.kafka.common.security.plain.PlainLoginModule"
            f' required user_customer="{PASSWORD}";',
        }
        super().__init__(f"{folder}/kafka", properties=properties, listeners={"SASL": "SASL_SSL"}, classes=folder)

    def login(self):
        return {
            "brokers": f"localhost:{self.ports['SASL']}",
            "kafka_broker_address_family": "v4",
            "kafka_security_protocol": "SASL_SSL",
            "kafka_ssl_ca_location": self.authority.certificate,
            "kafka_sasl_mechanisms": "PLAIN",
            "kafka_sasl_username": "customer",
            "kafka_sasl_password": PASSWORD,
        }


@pytest.fixture(scope="module")
def hosted(postgres, build):
    """A test environment with one lease (fence 1) and one dead letter (number 2)."""
    with temporary_folder(in_memory=True) as folder:
        broker = HostedKafka(folder)
        try:
            place = Place(postgres, broker.start(), build, folder, prefix="").prepare()
            stage = Stage(place)
            stage.ask("settlement", "start", "run", {"holder": "a", "ttl_ms": 600000})
            stage.events.send_raw("settlement.events", b"key", b"not an event")
            stage.events.flush()
            place.wait_idle()
            stage.coordinator.stop()
            yield place
            place.close()
        finally:
            broker.stop()


def test_topics_are_accepted_without_the_compression_setting(hosted):
    assert {row["state"] for row in Leasectl.of(hosted)("topics", "-o", "json").check(YES).json} == {"there"}


@pytest.mark.parametrize("fault", ["password", "authority"])
def test_every_program_names_a_failed_login_or_handshake(hosted, folder, fault):
    change, cause = {
        "password": ({"kafka_sasl_password": "not-the-password"}, "Invalid username or password"),
        "authority": ({"kafka_ssl_ca_location": Authority(folder).certificate}, "the broker's certificate"),
    }[fault]
    # Clients that reconnect at once would keep the broker busy with handshakes.
    slowly = {"kafka_reconnect_backoff_ms": 10000, "kafka_reconnect_backoff_max_ms": 10000}
    settings = hosted.kafka.login() | change | slowly
    leasectl = Leasectl.of(hosted, **settings)
    files, royalty = FileServer(hosted.database, folder / "files").load(), Royalty(hosted.database).load()
    daemons = [
        hosted.coordinator(**settings).child,
        LeaseWorker(hosted, fault, "cleanup", files=files, log_level="info", **settings).child,
        LeaseRoyalty(hosted, royalty, fault, log_level="info", **settings).child,
    ]
    try:
        for child in daemons:
            child.start()
        for child in daemons:
            eventually(lambda child=child: cause in child.log_tail(1000), 60, f"{child.name} names the cause")
            child.kill()
        with concurrent.futures.ThreadPoolExecutor(6) as pool:
            results = list(pool.map(lambda command: leasectl(*command.split()), COMMANDS))
        vague = [done for done in results if cause not in done.out + done.err or "Kafka is running" in repr(done)]
        assert not vague, "\n".join(map(repr, vague))
        assert settings["kafka_sasl_password"] not in repr(results)
    finally:
        for child in daemons:
            child.kill()
    properties = folder / "audit.properties"
    properties.write_text(
        "security.protocol=SASL_SSL\nsasl.mechanism=PLAIN\nssl.truststore.type=PEM\n"
        f"ssl.truststore.location={settings['kafka_ssl_ca_location']}\n"
        "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required"
        f' username="customer" password="{settings["kafka_sasl_password"]}";\n'
    )
    found = audit.run(["--kafka-config", properties], hosted.environment(brokers=settings["brokers"]))
    assert {"password": cause, "authority": "SSL handshake failed"}[fault] in found.told


def test_each_missing_acl_is_named(hosted):
    leasectl = Leasectl.of(hosted, **hosted.kafka.login())

    def is_missing(acl, command):
        def is_named():
            assert f"missing Kafka ACL: {acl}" in leasectl(*command.split()).check(PERMISSION).err
            return True

        eventually(is_named)

    def allow(operation, topics=(*TOPICS, "new.events")):
        rules = "".join(f"customer {operation} topic {topic}\n" for topic in topics)
        rules += "customer Read group lease-coordinator\n"
        command = [
            "java",
            audit.QUICK,
            "-cp",
            f"{jars()}/*",
            HERE.parent / "support" / "Access.java",
            hosted.kafka.brokers,
        ]
        subprocess.run(command, input=rules.encode(), check=True, timeout=120)

    is_missing("Describe on topic settlement.events", "topics")
    allow("Describe")
    is_missing("DescribeConfigs on topic settlement.events", "topics apply")
    is_missing("Read on topic lease.results", "tail results")
    is_missing("Write on", SEND)
    allow("Write", ["cleanup.events"])
    is_missing("Write on topic settlement.events", SEND)
    allow("Describe_Configs")
    is_missing("Create on topic new.events", "topics apply --kind new")
    allow("Create")
    eventually(lambda: leasectl("topics", "apply", "--kind", "new").check(YES))
