package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Clock;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import javax.sql.DataSource;
import leasehold.annotation.Nullable;
import leasehold.internal.attempt.Renewals;
import leasehold.internal.backend.Backend;
import leasehold.internal.backend.DisabledBackend;
import leasehold.internal.backend.KafkaBackend;
import leasehold.internal.basis.PinKeeper;
import leasehold.internal.job.Application;
import leasehold.internal.job.chunks.Shutdown;
import leasehold.internal.link.Command;
import leasehold.internal.link.Link;
import leasehold.internal.link.Payloads;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/** A thread-safe connection to Leasehold, opened on first use. */
public final class Leasehold implements AutoCloseable {
    /** Brokers and topic prefix default to LEASE_BROKERS and LEASE_TOPIC_PREFIX. */
    public static final class Builder {
        private final Map<String, Object> properties = new HashMap<>();
        private String topicPrefix = System.getenv().getOrDefault("LEASE_TOPIC_PREFIX", "");
        private String name = leasehold.internal.link.Host.DEFAULT_NAME;
        private Duration answerTimeout = Duration.ofSeconds(30);
        private DataSource database;
        private Application application = new Application() { };
        private Mapper mapper;
        private Clock clock = Clock.systemUTC();
        private LeaseObserver observer = new LeaseObserver() { };
        private Tracing tracing = Tracing.NONE;
        private boolean isEnabled = true;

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
        public Builder database(@Nullable DataSource database) {
            this.database = database;
            return this;
        }

        /** For framework integrations. */
        public Builder application(Application application) {
            this.application = application;
            return this;
        }

        /** The application's own mapper, for payloads and results. */
        public Builder mapper(@Nullable Mapper mapper) {
            this.mapper = mapper;
            return this;
        }

        /** Decides which periods of a calendar are due. Leases do not depend on it. */
        public Builder clock(Clock clock) {
            this.clock = clock;
            return this;
        }

        public Builder observer(LeaseObserver observer) {
            this.observer = observer;
            return this;
        }

        public Builder tracing(Tracing tracing) {
            this.tracing = tracing;
            return this;
        }

        /**
         * Pass false on a machine without Leasehold. The client then never connects: a job returns STOPPED without
         * running, a worker gets no items, and other commands throw LeaseException. The outbox works as usual.
         */
        public Builder enabled(boolean enabled) {
            isEnabled = enabled;
            return this;
        }

        public Leasehold build() {
            if (!isEnabled) {
                Link.LOG.warn(Messages.DISABLED.of(DisabledBackend.SETTING));
                return new Leasehold(this, new DisabledBackend(topicPrefix));
            }
            return new Leasehold(this, new KafkaBackend(properties, topicPrefix));
        }
    }

    final List<Worker> workers = new CopyOnWriteArrayList<>();
    final Map<Object, PinKeeper> pinKeepers = new ConcurrentHashMap<>();
    final Shutdown stopping = new Shutdown();
    final Clock clock;
    final DataSource database;
    final Application application;
    /** These are the latest calls of the jobs that hold on a change, whose releases repeat their watched queries. */
    final Map<String, JobCall> holdingJobs = new ConcurrentHashMap<>();
    final Backend backend;
    final Payloads payloads;
    final LeaseObserver observer;
    final Tracing tracing;
    final String service;
    final Duration answerTimeout;
    private Renewals runs;
    private volatile boolean isClosed;

    Leasehold(Builder options, Backend backend) {
        this.backend = backend;
        payloads = new Payloads(options.mapper);
        observer = options.observer;
        tracing = options.tracing;
        clock = options.clock;
        service = options.name;
        database = options.database;
        application = options.application;
        answerTimeout = options.answerTimeout;
    }

    public static Builder builder() {
        return new Builder();
    }

    /** See {@link Builder#enabled}. The test kit's client is always enabled. */
    public boolean isEnabled() {
        return backend.isEnabled();
    }

    /** The holder of this client's runs. */
    public String holder() {
        return runs().link.holder;
    }

    public RunBuilder run(String kind, String name) {
        return new RunBuilder(this, runs(), kind, name);
    }

    /** A job does its work exactly once for each period. Its run is named {@code name/period}. */
    public JobCall job(String name, String period) {
        return new JobCall(this, name, Objects.requireNonNull(period, "a job needs a period or a calendar"), null);
    }

    /** A job that settles each period of the calendar once it has ended, oldest first. */
    public JobCall job(String name, JobCalendar calendar) {
        return new JobCall(this, name, null, Objects.requireNonNull(calendar, "a job needs a period or a calendar"));
    }

    /**
     * A job without a calendar of its own, for {@link JobCall#release}. It takes the calendar and the kind of the job
     * that it comes {@link JobCall#after}, and in Spring also that job's database.
     */
    public JobCall job(String name) {
        return new JobCall(this, name, null, null);
    }

    /**
     * Makes this client's jobs stop before their next chunk, thaw their rows and return STOPPED, as all later calls do.
     * It waits that long for them. Closing the client, and the JVM's shutdown, do the same.
     */
    public void stopJobs(Duration wait) {
        stopping.request(wait);
    }

    public WorkerBuilder worker(String kind) {
        return new WorkerBuilder(this, kind);
    }

    public Pool pool(String kind) {
        return new Pool(this, kind, Wire.object());
    }

    public Outbox outbox(String kind) {
        return new Outbox(this, kind);
    }

    /** Returns the books of the job with that name, which has a seal and the kind settlement. */
    public Books books(String job) {
        return books(JobCall.DEFAULT_KIND, job);
    }

    public Books books(String kind, String job) {
        return new Books(this, Objects.requireNonNull(kind), job);
    }

    /** Cancels an item or run, so that its holder becomes stale. Throws FinalException if it has ended. */
    public void cancel(String kind, String name, String reason) {
        JsonNode data = Wire.object().put("actor", holder()).put("reason", Wire.reason(reason, Wire.REASON_CHARACTERS));
        runs().link.call(kind, "cancel", name, data, "cancelled");
    }

    /** Sends any command and returns its id once Kafka has it, without waiting for the result. */
    public String send(String kind, String command, String subject, Map<String, ?> data) {
        Link link = runs().link;
        Command sent = link.ask(kind, command, subject, payloads.toTree(data));
        try {
            link.require(sent, () -> sent.deliveries > 0);
        } finally {
            link.forget(sent);
        }
        return sent.id;
    }

    /** Reads the results of all holders, from the positions or else from the topic's beginning. */
    public Results results(Map<Integer, Results.Position> positions) {
        return new Results(backend, positions, false, answerTimeout);
    }

    public Results resultsFromEnd() {
        return new Results(backend, Map.of(), true, answerTimeout);
    }

    /**
     * Throws LeaseException if Kafka cannot be reached, commands have been unanswered for ten seconds, or a worker's
     * claims are refused. It sends no command, so an idle client does not notice that no coordinator runs.
     */
    public void checkHealth() {
        Renewals connected;
        synchronized (this) {
            requireOpen();
            connected = runs;
        }
        backend.probe();
        if (connected != null) {
            connected.link.requireAnswers();
        }
        workers.forEach(Worker::checkHealth);
    }

    /**
     * Stops the jobs, drains the workers and disconnects. Open runs are lost, and left to expire as they may still be
     * writing. A run whose ending waits for a transaction keeps the connection until then.
     */
    @Override
    public void close() {
        workers.forEach(Worker::stopClaiming);
        try {
            stopJobs(Duration.ZERO);
            workers.forEach(Worker::close);
            stopJobs(Shutdown.PATIENCE);
        } finally {
            disconnect();
            backend.close();
        }
    }

    Link newLink() {
        requireOpen();
        return new Link(backend, service, answerTimeout, tracing);
    }

    Link link() {
        return runs().link;
    }

    void requireOpen() {
        if (isClosed) {
            throw new LeaseException("the client is closed");
        }
    }

    private synchronized Renewals runs() {
        if (runs == null || isClosed) {
            runs = new Renewals(newLink(), observer);
            runs.link.isStopping = stopping::isRequested;
        }
        return runs;
    }

    private synchronized void disconnect() {
        isClosed = true;
        if (runs != null) {
            runs.close();
            runs = null;
        }
    }
}
