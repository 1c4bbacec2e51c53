"""With each version of Kafka's client, the Java client logs few lines about a broker that refuses connections."""

import re
import socket

import pytest

from java_client import JAVA
from kafka import JVM_QUICK
from processes import run
from spring_builds import compile_java, join, libraries, starter

MAIN = """public class Main {
    public static void main(String[] words) throws Exception {
        var root = (ch.qos.logback.classic.Logger) org.slf4j.LoggerFactory.getLogger("ROOT");
        root.setLevel(ch.qos.logback.classic.Level.INFO);
        var options = leasehold.Leasehold.builder().brokers(words[0]).answerTimeout(java.time.Duration.ofSeconds(5));
        try (var client = options.build()) {
            client.holder();
            System.out.println("-- it has its Kafka clients");
            try {
                client.run("settlement", "june").start();
            } catch (leasehold.UnansweredException expected) {
                System.out.println("-- it has given up");
            }
        }
    }
}"""


@pytest.mark.parametrize("kafka_of", [3.2, 3, 4])
def test_refused_connections__are_explained_once(tmp_path, kafka_of):
    (tmp_path / "Main.java").write_text(MAIN)
    classpath = starter() + libraries(kafka_of)
    java = [*JAVA, *JVM_QUICK, "-cp", join([compile_java("outage", [tmp_path / "Main.java"], classpath), *classpath])]
    with socket.socket() as broker:
        broker.bind(("127.0.0.1", 0))
        said = run([*java, "Main", f"127.0.0.1:{broker.getsockname()[1]}"])
    _, outage, _ = re.split(r"(?m)^-- it has.*\n", said)
    assert said.count("a Kafka broker cannot be reached") == 1, said
    assert len(outage.splitlines()) <= 5, outage
