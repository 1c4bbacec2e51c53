"""The client does not fill an application's log with Kafka's settings, and leaves the application's own Kafka alone."""

import pytest

from java_client import JAVA
from kafka import JVM_QUICK
from processes import run
from spring_builds import compile_java, join, libraries, starter

MAIN = """public class Main {
    public static void main(String[] words) throws Exception {
        var root = (ch.qos.logback.classic.Logger) org.slf4j.LoggerFactory.getLogger("ROOT");
        root.setLevel(ch.qos.logback.classic.Level.INFO);
        root.getLoggerContext().getLogger("leasehold").setLevel(ch.qos.logback.classic.Level.toLevel(words[0]));
        try (var client = leasehold.Leasehold.builder().build()) {
            client.run("settlement", words[1]).execute(run -> System.out.println("at work"));
        }
        System.out.println("the application's own");
        var text = new org.apache.kafka.common.serialization.StringSerializer();
        java.util.Map<String, Object> own = java.util.Map.of("bootstrap.servers", System.getenv("LEASE_BROKERS"));
        new org.apache.kafka.clients.producer.KafkaProducer<>(own, text, text).close();
    }
}"""


@pytest.mark.parametrize("kafka_of", [3, 4])
def test_kafka_settings__are_logged_only_for_debugging(place, tmp_path, kafka_of):
    (tmp_path / "Main.java").write_text(MAIN)
    classpath = starter() + libraries(kafka_of)
    java = [*JAVA, *JVM_QUICK, "-cp", join([compile_java("logs", [tmp_path / "Main.java"], classpath), *classpath])]
    for level in ("INFO", "DEBUG"):
        said = run([*java, "Main", level, f"{level}-{kafka_of}"], env=place.environment())
        ours, own = said.split("the application's own")
        assert "at work" in ours and "ProducerConfig values" in own
        assert ("ConsumerConfig values" in ours) == (level == "DEBUG"), ours
        has_no_quiet_producer = kafka_of == 4 and "cannot keep Kafka's client from logging" in ours
        assert ("ProducerConfig values" in ours) == (level == "DEBUG" or has_no_quiet_producer), ours
