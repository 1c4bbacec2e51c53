package leasehold.internal.link;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.utils.Utils;

/**
 * Sends one holder's commands, and reads the partitions of lease.grants and lease.results on which it expects records.
 * One thread does all the reading.
 */
final class KafkaChannel implements Transport.Channel {
    private static final Duration QUERY = Duration.ofSeconds(2);
    private static final Duration POLL = Duration.ofMillis(50);
    // How long an unused partition stays assigned, because assigning it again costs a round trip.
    private static final long IDLE_MS = 10000;

    private final Kafka kafka;
    private final String grants;
    private final String results;
    private final String holder;
    private final Map<String, Integer> partitions = new ConcurrentHashMap<>();
    private final Map<TopicPartition, Long> used = new ConcurrentHashMap<>();
    // The three clients are null until the name of a broker has resolved.
    private volatile KafkaConsumer<String, byte[]> consumer;
    // A broker answers one connection's requests in order, so a lookup on the consumer would wait out its fetch.
    private volatile KafkaConsumer<String, byte[]> lookups;
    private volatile KafkaProducer<String, byte[]> producer;
    private volatile Thread reader;
    private boolean hasStoppedSending;
    private long lastGrant;

    KafkaChannel(Kafka kafka, String holder) {
        this.kafka = kafka;
        this.grants = kafka.prefix + "lease.grants";
        this.results = kafka.prefix + "lease.results";
        this.holder = holder;
        try {
            openClients();
        } catch (Kafka.UnresolvedException outage) {
            Link.LOG.debug("{} will connect later", holder, outage);
        }
    }

    @Override
    public void send(Command command, Consumer<Exception> delivered) {
        try {
            producer.send(command.toRecord(), (metadata, error) -> delivered.accept(error));
        } catch (KafkaException error) {
            delivered.accept(error);
        }
    }

    /** Other threads may ask, unless {@link #dropIdle} is running. */
    @Override
    public boolean isFollowing(String topic, String subject) {
        return partitions.containsKey(topic)
                && places(subject).stream().allMatch(place -> used.replace(place, Link.now()) != null);
    }

    /** Checks a command's topic and fixes the read positions, so that its result cannot be missed. */
    @Override
    public void follow(String topic, String subject) {
        openClients();
        for (String name : List.of(grants, results, topic)) {
            partitions.computeIfAbsent(name, absent -> Kafka.countPartitions(lookups, name, QUERY));
        }
        var missing = new HashSet<>(places(subject));
        missing.removeAll(used.keySet());
        if (!missing.isEmpty()) {
            var ends = lookups.endOffsets(missing, QUERY);
            missing.forEach(place -> used.put(place, Link.now()));
            consumer.assign(used.keySet());
            ends.forEach(consumer::seek);
        }
    }

    @Override
    public void dropIdle(Set<String> awaited) {
        if (used.entrySet().removeIf(place -> Link.now() - place.getValue() > IDLE_MS
                && awaited.stream().noneMatch(subject -> places(subject).contains(place.getKey())))) {
            consumer.assign(used.keySet());
        }
    }

    /** The holder's new grants, and the results under the keys that are awaited once the records have arrived. */
    @Override
    public List<JsonNode> poll(Supplier<Set<String>> awaited) {
        List<JsonNode> found = new ArrayList<>();
        var records = fetch();
        Set<String> keys = awaited.get();
        for (var record : records) {
            boolean isGrant = record.topic().equals(grants);
            if (record.value() == null || !(isGrant ? holder.equals(record.key()) : keys.contains(record.key()))) {
                continue;
            }
            try {
                JsonNode value = Wire.JSON.readTree(record.value());
                Header trace = record.headers().lastHeader("ce_traceparent");
                if (isGrant && trace != null && value instanceof ObjectNode grant) {
                    grant.put("traceparent", new String(trace.value(), StandardCharsets.US_ASCII));
                }
                Header time = record.headers().lastHeader("ce_time"); // a job learns the coordinator's clock from it
                if (time != null && value instanceof ObjectNode answer && Wire.outcome(answer).equals("reported")) {
                    answer.put("time", new String(time.value(), StandardCharsets.US_ASCII));
                }
                long number = value.path("number").asLong();
                if (isGrant ? number > lastGrant : value.has("outcome")) {
                    lastGrant = isGrant ? number : lastGrant;
                    found.add(value);
                }
            } catch (IOException invalid) {
                Link.LOG.warn("skipped an invalid record on {} at offset {}", record.topic(), record.offset());
            }
        }
        return found;
    }

    /** Ends the current or the next {@link #poll} early. Any thread. */
    @Override
    public void wake() {
        if (consumer != null) {
            consumer.wakeup();
        }
        LockSupport.unpark(reader);
    }

    @Override
    public void stopReading() {
        Stream.of(lookups, consumer).filter(Objects::nonNull).forEach(KafkaConsumer::close);
    }

    @Override
    public synchronized void stopSending() {
        hasStoppedSending = true;
        if (producer != null) {
            producer.close(Duration.ZERO);
        }
    }

    private void openClients() {
        if (consumer == null) {
            consumer = kafka.consumer("latest");
        }
        if (lookups == null) {
            lookups = kafka.consumer("latest");
        }
        if (producer == null) {
            keep(kafka.producer());
        }
    }

    /** The link does not wait for a slow name server, so it may have been closed meanwhile. */
    private synchronized void keep(KafkaProducer<String, byte[]> opened) {
        producer = opened;
        if (hasStoppedSending) {
            stopSending();
        }
    }

    private ConsumerRecords<String, byte[]> fetch() {
        reader = Thread.currentThread();
        if (used.isEmpty()) {
            LockSupport.parkNanos(POLL.toNanos());
            return ConsumerRecords.empty();
        }
        try {
            return consumer.poll(POLL);
        } catch (WakeupException woken) {
            return ConsumerRecords.empty();
        }
    }

    private List<TopicPartition> places(String subject) {
        return List.of(place(grants, holder), place(results, holder), place(results, subject));
    }

    private TopicPartition place(String topic, String key) {
        return new TopicPartition(topic, Utils.toPositive(Utils.murmur2(Wire.utf8(key))) % partitions.get(topic));
    }
}
