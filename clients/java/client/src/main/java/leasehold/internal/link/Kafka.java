package leasehold.internal.link;

import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import leasehold.LeaseException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.errors.AuthenticationException;
import org.apache.kafka.common.errors.AuthorizationException;
import org.apache.kafka.common.errors.InvalidTopicException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.utils.Utils;

/** Creates Kafka clients from the user's properties and those that the protocol fixes. */
public class Kafka implements Transport {
    private static final Duration PROBE = Duration.ofSeconds(3);
    // Command ids already make retries safe, and an idempotent producer can fail permanently after an outage.
    // A send never blocks: until the topic's metadata has arrived it fails, and is repeated.
    private static final Map<String, Object> PRODUCER = Map.of("acks", "all", "enable.idempotence", false,
            "max.in.flight.requests.per.connection", 1, "max.block.ms", 0, "partitioner.ignore.keys", false);
    private static final Map<String, Object> CONSUMER =
            Map.of("enable.auto.commit", false, "allow.auto.create.topics", false);
    // A frozen broker closes no connection. These lead to its successor while a renewal still has time.
    // While a client connects to one broker, it asks no other for metadata. So after a timeout the question must be due
    // before the next connection to the frozen broker is.
    private static final Map<String, Object> FAILOVER = Map.of("request.timeout.ms", 5000, "metadata.max.age.ms", 1000,
            "retry.backoff.max.ms", 100, "reconnect.backoff.ms", 250, "reconnect.backoff.max.ms", 1000);
    private static final Set<String> RESERVED =
            Set.of("auto.offset.reset", "group.id", "partitioner.class", "transactional.id");

    final String prefix;
    private final Map<String, Object> properties;
    private final OutageLog outages = new OutageLog();
    private KafkaConsumer<String, byte[]> prober;
    private volatile String installation;

    /** No broker's name resolves, as on a laptop outside the company's network. Trying again may help. */
    static final class UnresolvedException extends KafkaException {
        private static final long serialVersionUID = 1;

        UnresolvedException(String message) {
            super(message);
        }
    }

    public Kafka(Map<String, Object> properties, String prefix) {
        for (String key : properties.keySet()) {
            if (PRODUCER.containsKey(key) || CONSUMER.containsKey(key) || RESERVED.contains(key)) {
                throw new IllegalArgumentException("the protocol fixes the Kafka property " + key);
            }
        }
        this.properties = Map.copyOf(properties);
        this.prefix = prefix;
    }

    @Override
    public String topicPrefix() {
        return prefix;
    }

    @Override
    public String installation() {
        if (installation == null) {
            installation = readClusterId() + "/" + prefix;
        }
        return installation;
    }

    @Override
    public Channel connect(String holder) {
        return new KafkaChannel(this, holder);
    }

    @Override
    public synchronized void probe() {
        try {
            prober = prober != null ? prober : consumer("latest");
            countPartitions(prober, prefix + "lease.results", PROBE);
            prober.endOffsets(List.of(new TopicPartition(prefix + "lease.results", 0)), PROBE);
        } catch (KafkaException error) {
            throw new LeaseException("Kafka is unavailable: " + error.getMessage(), error);
        }
    }

    @Override
    public synchronized void close() {
        if (prober != null) {
            prober.close();
            prober = null;
        }
    }

    KafkaProducer<String, byte[]> producer() {
        requireAddress();
        return outages.attachTo(QuietClients.producer(merge(Map.of("linger.ms", 0), PRODUCER)));
    }

    @Override
    public KafkaConsumer<String, byte[]> consumer(String reset) {
        requireAddress();
        Map<String, Object> defaults = Map.of("fetch.max.wait.ms", 100, "auto.offset.reset", reset);
        return outages.attachTo(QuietClients.consumer(merge(defaults, CONSUMER), ByteArrayDeserializer.class));
    }

    /** Throws LeaseException if an operator must act, and KafkaException if trying again may help. */
    public static int countPartitions(KafkaConsumer<?, ?> consumer, String topic, Duration timeout) {
        try {
            int count = consumer.partitionsFor(topic, timeout).size();
            if (count == 0) {
                throw new LeaseException("cannot use topic " + topic + ": not found; check the kind and topic prefix");
            }
            return count;
        } catch (AuthenticationException | AuthorizationException | InvalidTopicException error) {
            throw new LeaseException("cannot use topic " + topic + ": " + error.getMessage(), error);
        }
    }

    /** The request for an offset makes the consumer fetch the cluster's metadata. */
    private String readClusterId() {
        requireAddress();
        var id = new AtomicReference<String>();
        Consumer<String> receiver = id::set;
        Map<String, Object> settings = merge(Map.of(ClusterIdReader.RECEIVER, receiver), CONSUMER);
        try (var reader = outages.attachTo(QuietClients.consumer(settings, ClusterIdReader.class))) {
            reader.endOffsets(List.of(new TopicPartition(prefix + "lease.results", 0)), PROBE);
        }
        return Objects.toString(id.get(), "");
    }

    /** Kafka's constructors take this outage for an invalid setting, and log it at each attempt. */
    private void requireAddress() {
        String key = "bootstrap.servers";
        var brokers = (List<?>) ConfigDef.parseType(key, properties.getOrDefault(key, ""), ConfigDef.Type.LIST);
        if (!brokers.isEmpty() && brokers.stream().map(Object::toString).allMatch(Kafka::isUnresolved)) {
            String cause = "no broker's name resolves: " + brokers;
            outages.note(cause);
            throw new UnresolvedException(cause);
        }
    }

    /** False for a malformed address, so that Kafka's constructor refuses it. */
    private static boolean isUnresolved(String broker) {
        String host = Utils.getHost(broker);
        return host != null && new InetSocketAddress(host, 0).isUnresolved();
    }

    private Map<String, Object> merge(Map<String, Object> defaults, Map<String, Object> fixed) {
        var all = new HashMap<>(defaults);
        all.putAll(FAILOVER);
        all.putAll(properties);
        all.putAll(fixed);
        return all;
    }
}
