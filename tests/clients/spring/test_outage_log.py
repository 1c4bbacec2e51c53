"""With each version of Kafka's client, the Java client logs few lines about a broker that it cannot reach."""

import re
import socket

import pytest

from java_client import JAVA
from kafka import JVM_QUICK
from processes import run
from spring_builds import compile_java, join, libraries, starter

MAIN = """import java.nio.file.*;
import java.time.Duration;

public class Main {
    public static void main(String[] words) throws Exception {
        var root = (ch.qos.logback.classic.Logger) org.slf4j.LoggerFactory.getLogger("ROOT");
        root.setLevel(ch.qos.logback.classic.Level.INFO);
        var options = leasehold.Leasehold.builder().brokers(words[0]);
        if (words.length > 1) {
            startOnceResolved(options.topicPrefix(words[1]), Path.of(words[2]));
        } else {
            startTwice(options.answerTimeout(Duration.ofSeconds(3)));
        }
    }

    static void startOnceResolved(leasehold.Leasehold.Builder options, Path hosts) throws Exception {
        try (var client = options.build()) {
            client.holder();
            Files.writeString(hosts, "127.0.0.1 kafka.invalid", StandardOpenOption.APPEND);
            client.run("settlement", "june").start().finish();
            System.out.println("-- it has the lease");
        }
    }

    static void startTwice(leasehold.Leasehold.Builder options) {
        var hasTrace = new java.util.ArrayList<Boolean>();
        try (var client = options.build()) {
            client.holder();
            System.out.println("-- it has its Kafka clients");
            for (String month : java.util.List.of("june", "july")) {
                try {
                    client.run("settlement", month).start();
                } catch (leasehold.UnansweredException expected) {
                    hasTrace.add(expected.getStackTrace().length > 0);
                }
            }
            System.out.println("-- it has given up");
            System.out.println("stack traces: " + hasTrace);
        }
    }
}"""


def run_main(folder, kafka_of, broker):
    """The program resolves names only by the folder's file `hosts`, so it asks no name server."""
    (folder / "Main.java").write_text(MAIN)
    (folder / "hosts").write_text("127.0.0.1 localhost\n")
    classpath = starter() + libraries(kafka_of)
    classes = compile_java("outage", [folder / "Main.java"], classpath)
    names = [f"-Djdk.net.hosts.file={folder}/hosts", "-Dsun.net.inetaddr.negative.ttl=0"]
    return run([*JAVA, *JVM_QUICK, *names, "-cp", join([classes, *classpath]), "Main", *broker])


@pytest.mark.parametrize("host", ["127.0.0.1", "kafka.invalid"])
@pytest.mark.parametrize("kafka_of", [3, 4])
def test_unreachable_broker__is_explained_once(tmp_path, kafka_of, host):
    with socket.socket() as broker:
        broker.bind(("127.0.0.1", 0))
        said = run_main(tmp_path, kafka_of, [f"{host}:{broker.getsockname()[1]}"])
    _, outage, traces = re.split(r"(?m)^-- it has.*\n", said, maxsplit=2)
    assert said.count("a Kafka broker cannot be reached") == 1, said
    assert len(outage.splitlines()) <= 5, outage
    assert "stack traces: [true, false]" in traces


def test_name_that_resolves_later__is_connected_to(tmp_path, small_place):
    small_place.coordinator().start()
    port = small_place.kafka.brokers.rpartition(":")[2]
    said = run_main(tmp_path, 3, [f"kafka.invalid:{port}", small_place.prefix, f"{tmp_path}/hosts"])
    assert "no broker's name resolves" in said and "-- it has the lease" in said
