package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import leasehold.annotation.Nullable;
import leasehold.internal.backend.Backend;
import leasehold.internal.link.Epochs;
import leasehold.internal.link.Kafka;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.header.Header;

/** Returns each record of lease.results once, and none of a grant whose successor it has seen. Not thread-safe. */
public final class Results implements AutoCloseable {
    /** How far a partition was read. */
    public record Position(long offset, long number, long epoch) {}

    /** The fence is 0 if the result has none. */
    public record Result(long number, String outcome, String kind, String name, long fence, JsonNode data) {}

    private static final int FENCES_KEPT = 100000;
    private static final Set<String> UNDER_A_GRANT =
            Set.of("granted", "covered", "renewed", "advanced", "finished", "failed", "released");

    private final KafkaConsumer<String, byte[]> consumer;
    private final Map<Integer, Position> positions;
    private final Map<String, Long> fences = new LinkedHashMap<>(16, 0.75f, true);
    /** By partition, the epoch of the record that caused it. */
    private final Map<Integer, Long> rewound = new HashMap<>();
    private Iterator<ConsumerRecord<String, byte[]>> fetched = Collections.emptyIterator();

    Results(Backend backend, Map<Integer, Position> stored, boolean fromEnd, Duration timeout) {
        positions = new HashMap<>(stored);
        consumer = backend.consumer("none");
        String topic = backend.topicPrefix() + "lease.results";
        try {
            var all = IntStream.range(0, Kafka.countPartitions(consumer, topic, timeout))
                    .mapToObj(partition -> new TopicPartition(topic, partition)).toList();
            var offsets = fromEnd ? consumer.endOffsets(all, timeout) : consumer.beginningOffsets(all, timeout);
            offsets.forEach((place, offset) -> positions.putIfAbsent(place.partition(), new Position(offset, 0, 0)));
            consumer.assign(all);
            all.forEach(place -> consumer.seek(place, positions.get(place.partition()).offset));
        } catch (KafkaException | LeaseException error) {
            consumer.close();
            throw new LeaseException("cannot read results: " + error.getMessage(), error);
        }
    }

    /** By partition. Store them with the effects of the results, and pass them to the client to resume. */
    public Map<Integer, Position> positions() {
        return Map.copyOf(positions);
    }

    /** Returns null after the timeout. Throws LeaseException if Kafka has deleted results that were not read. */
    public @Nullable Result poll(Duration timeout) {
        long since = Link.now();
        try {
            do {
                while (fetched.hasNext()) {
                    var record = fetched.next();
                    Result result = isNew(record) ? parse(Wire.JSON.readTree(record.value())) : null;
                    if (result != null && !isStale(result)) {
                        return result;
                    }
                }
                long left = Math.max(0, timeout.toMillis() - (Link.now() - since));
                fetched = consumer.poll(Duration.ofMillis(left)).iterator();
            } while (fetched.hasNext() || Link.now() - since < timeout.toMillis());
            return null;
        } catch (KafkaException | IOException error) {
            throw new LeaseException("cannot read results: " + error.getMessage(), error);
        }
    }

    @Override
    public void close() {
        consumer.close();
    }

    private static Result parse(JsonNode data) {
        return new Result(data.path("number").asLong(), Wire.outcome(data), data.path("kind").asText(),
                data.path("lease").asText(), data.path("fence").asLong(), data);
    }

    private static long header(ConsumerRecord<?, ?> record, String name) {
        Header header = record.headers().lastHeader(name);
        return header == null ? 0 : Long.parseLong(new String(header.value(), StandardCharsets.US_ASCII));
    }

    private boolean isNew(ConsumerRecord<?, ?> record) {
        long number = header(record, "lease_number");
        long epoch = header(record, "lease_epoch");
        Position last = positions.get(record.partition());
        boolean isMark = record.headers().lastHeader("lease_mark") != null;
        if (epoch > rewound.getOrDefault(record.partition(), 0L)
                && Epochs.hasSkipped(last.offset, last.epoch, isMark, epoch, header(record, "lease_rebuild"))) {
            rewind(record, epoch);
            return false;
        }
        boolean isNew = !isMark && number > last.number && epoch >= last.epoch;
        positions.put(record.partition(),
                new Position(record.offset() + 1, isNew ? number : last.number, Math.max(epoch, last.epoch)));
        return isNew;
    }

    /** What was fetched is dropped, so the other partitions go back to their positions too. */
    private void rewind(ConsumerRecord<?, ?> record, long epoch) {
        Link.LOG.warn(Messages.RESULTS_REPLACED.of(record.partition()));
        var place = new TopicPartition(record.topic(), record.partition());
        long first = consumer.beginningOffsets(Set.of(place)).get(place);
        positions.compute(record.partition(), (partition, last) -> new Position(first, last.number, last.epoch));
        rewound.put(record.partition(), epoch);
        fetched = Collections.emptyIterator();
        consumer.assignment().forEach(each -> consumer.seek(each, positions.get(each.partition()).offset));
    }

    private boolean isStale(Result result) {
        if (result.fence == 0 || !UNDER_A_GRANT.contains(result.outcome)) {
            return false;
        }
        long highest = fences.merge(Wire.label(result.data), result.fence, Math::max);
        if (fences.size() > FENCES_KEPT) {
            fences.remove(fences.keySet().iterator().next());
        }
        if (result.fence < highest) {
            Link.LOG.warn("dropped result {}: fence {} is below {}", result.number, result.fence, highest);
        }
        return result.fence < highest;
    }
}
