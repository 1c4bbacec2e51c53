package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.sql.DataSource;

/** A thread-safe connection to Leasehold, opened on first use. */
public final class Leasehold implements AutoCloseable {
    /** Brokers and topic prefix default to LEASE_BROKERS and LEASE_TOPIC_PREFIX. */
    public static final class Builder {
        private final Map<String, Object> properties = new HashMap<>();
        private String topicPrefix = System.getenv().getOrDefault("LEASE_TOPIC_PREFIX", "");
        private String name = "java";
        private Duration answerTimeout = Duration.ofSeconds(30);
        private DataSource database;

        private Builder() {
            brokers(System.getenv().getOrDefault("LEASE_BROKERS", "localhost:9092"));
        }

        public Builder brokers(String brokers) {
            return kafka(Map.of("bootstrap.servers", brokers));
        }

        public Builder topicPrefix(String topicPrefix) {
            this.topicPrefix = topicPrefix;
            return this;
        }

        /** The service's name, which begins its holder names. */
        public Builder name(String name) {
            this.name = Wire.checkName(name, 150);
            return this;
        }

        /** Adds properties for every producer and consumer, such as those for TLS and SASL. */
        public Builder kafka(Map<String, ?> more) {
            properties.putAll(more);
            return this;
        }

        /** How long a call waits before it throws UnansweredException. The default is 30 seconds. */
        public Builder answerTimeout(Duration answerTimeout) {
            this.answerTimeout = answerTimeout;
            return this;
        }

        /** The default for {@link RunBuilder#database}. */
        public Builder database(DataSource database) {
            this.database = database;
            return this;
        }

        public Leasehold build() {
            return new Leasehold(this);
        }
    }

    final List<Worker> workers = new CopyOnWriteArrayList<>();
    final Map<DataSource, PinKeeper> pinKeepers = new ConcurrentHashMap<>();
    final DataSource database;
    private final Kafka kafka;
    private final String service;
    private final Duration answerTimeout;
    private final Set<Run> ending = new HashSet<>();
    private Renewals<Run> runs;
    private volatile boolean isClosed;

    private Leasehold(Builder options) {
        kafka = new Kafka(options.properties, options.topicPrefix);
        service = options.name;
        database = options.database;
        answerTimeout = options.answerTimeout;
    }

    public static Builder builder() {
        return new Builder();
    }

    /** The holder of this client's runs. */
    public String holder() {
        return runs().link.holder;
    }

    public RunBuilder run(String kind, String name) {
        return new RunBuilder(this, runs(), kind, name);
    }

    public WorkerBuilder worker(String kind) {
        return new WorkerBuilder(this, kind);
    }

    public Pool pool(String kind) {
        return new Pool(() -> runs().link, kind, Wire.object());
    }

    /** Cancels an item or run, so that its holder becomes stale. Throws FinalException if it has ended. */
    public void cancel(String kind, String name, String reason) {
        JsonNode data = Wire.object().put("actor", holder()).put("reason", Wire.reason(reason, Wire.REASON_CHARACTERS));
        runs().link.call(kind, "cancel", name, data, "cancelled");
    }

    /** Sends any command and returns its id once Kafka has it, without waiting for the result. */
    public String send(String kind, String command, String subject, Map<String, ?> data) {
        Link link = runs().link;
        Command sent = link.ask(kind, command, subject, Wire.JSON.valueToTree(data));
        try {
            link.require(sent, () -> sent.deliveries > 0);
        } finally {
            link.forget(sent);
        }
        return sent.id;
    }

    /** Reads the results of all holders, from the positions or else from the topic's beginning. */
    public Results results(Map<Integer, Results.Position> positions) {
        return new Results(kafka, positions, false, answerTimeout);
    }

    public Results resultsFromEnd() {
        return new Results(kafka, Map.of(), true, answerTimeout);
    }

    /**
     * Drains the workers and disconnects. Open runs are lost, and left to expire as they may still be writing. A run
     * whose ending waits for a transaction keeps the connection until then.
     */
    @Override
    public void close() {
        workers.forEach(Worker::stopClaiming);
        try {
            workers.forEach(Worker::close);
        } finally {
            disconnect();
        }
    }

    Link newLink() {
        if (isClosed) {
            throw new LeaseException("the client is closed");
        }
        return new Link(kafka, service, answerTimeout);
    }

    synchronized void keepOpenFor(Run run) {
        ending.add(run);
    }

    synchronized void letGo(Run run) {
        ending.remove(run);
        if (isClosed) {
            disconnect();
        }
    }

    private synchronized Renewals<Run> runs() {
        if (runs == null || isClosed) {
            runs = new Renewals<>(newLink(), run -> { });
        }
        return runs;
    }

    private synchronized void disconnect() {
        isClosed = true;
        if (runs != null && ending.isEmpty()) {
            synchronized (runs.link) {
                runs.loseAll();
            }
            runs.link.close();
            runs = null;
        }
    }
}
