package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Clock;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import leasehold.internal.backend.Backend;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.job.spec.JobOutline;
import leasehold.internal.job.store.BookTables;
import leasehold.internal.job.store.ChunkEnd;
import leasehold.internal.job.store.JobTable;
import leasehold.internal.job.store.Transactions;
import leasehold.internal.link.Command;
import leasehold.internal.link.Pass;
import leasehold.internal.link.Wire;
import leasehold.internal.money.ReleasedTables;
import leasehold.internal.money.TransferTables;
import org.apache.kafka.clients.consumer.KafkaConsumer;

/** Takes the place of Kafka, the coordinator and the SQL gate. Its monitor is taken after a link's, never before. */
final class InProcess implements Backend {
    private static final long POLL_MS = 10;
    private static final JsonNode END_OF_POLL = Wire.JSON.missingNode();

    final Decisions decisions = new Decisions(this::deliver);
    /** The newest grant of each lease, and how to take it from its holder. */
    final Map<String, Runnable> losses = new ConcurrentHashMap<>();
    volatile TestLeasehold.Transactions transactions = new TestLeasehold.Transactions() { };
    /** Null while the clients' own clocks apply. */
    volatile Instant time;
    /** Null outside a rehearsal. */
    volatile Play play;
    final MemoryOutbox outbox = new MemoryOutbox(this);
    final MemoryTable jobs = new MemoryTable();
    final MemoryTransfers transfers = new MemoryTransfers(this, jobs);
    private final MemoryRows books = new MemoryRows(this);
    private final MemoryEntries entries = new MemoryEntries(books);
    private final MemoryStatements statements = new MemoryStatements(books);
    private final MemoryAccounts accounts = new MemoryAccounts(books);
    private final BookTables bookTables = new BookTables(entries, statements, accounts, List.of());
    /** For each run, how often a test has edited its rows, and after how many more chunks it crashes. */
    final Map<String, Integer> edits = new ConcurrentHashMap<>();
    final Map<String, AtomicInteger> crashes = new ConcurrentHashMap<>();
    private final Map<String, BlockingQueue<JsonNode>> inboxes = new ConcurrentHashMap<>();
    private final Map<String, Long> gated = new HashMap<>();
    private final Set<Pass> effects = new HashSet<>();

    @Override
    public String topicPrefix() {
        return "";
    }

    @Override
    public Channel connect(String holder) {
        BlockingQueue<JsonNode> inbox = new LinkedBlockingQueue<>();
        inboxes.put(holder, inbox);
        return new Channel() {
            @Override
            public void send(Command command, Consumer<Exception> delivered) {
                inbox.add(decide(command));
                delivered.accept(null);
            }

            @Override
            public boolean isFollowing(String topic, String subject) {
                return true;
            }

            @Override
            public void follow(String topic, String subject) {}

            @Override
            public void dropIdle(Set<String> awaited) {}

            @Override
            public List<JsonNode> poll(Supplier<Set<String>> awaited) {
                return receive(inbox);
            }

            @Override
            public void beforeClose() {
                inbox.add(END_OF_POLL);
            }

            @Override
            public void stopReading() {
                inboxes.remove(holder);
            }

            @Override
            public void stopSending() {}
        };
    }

    @Override
    public KafkaConsumer<String, byte[]> consumer(String reset) {
        throw new UnsupportedOperationException("the test kit has no topics; use TestLeasehold.result");
    }

    @Override
    public synchronized Boolean[] admit(JsonNode grant, List<Pass> passes, Predicate<Pass> isPending) {
        long fence = grant.path("fence").asLong();
        if (passes.stream().anyMatch(pass -> gated.getOrDefault(pass.resource(), 0L) > fence)) {
            throw new LeaseLostException(Wire.label(grant) + " (fence " + fence + ") is stale at the gate", null);
        }
        passes.forEach(pass -> gated.put(pass.resource(), fence));
        return passes.stream().map(pass -> pass.effect() == null || !effects.contains(pass) && !isPending.test(pass))
                .toArray(Boolean[]::new);
    }

    @Override
    public boolean isInProcess() {
        return true;
    }

    @Override
    public void follow(JsonNode grant, Runnable lose) {
        losses.put(Wire.label(grant), lose);
    }

    /** Nothing is pinned, so it marks the session. PostgreSQL takes the mark back with a rollback. */
    @Override
    public void beforeWrite(Connection connection) throws SQLException {
        Dialect dialect = Dialect.isUnopened(connection) ? Dialect.OTHER : Dialect.of(connection);
        if (dialect == Dialect.MYSQL) {
            Dialect.query(connection, "SET @lease_guard_test_kit = 1");
        } else if (dialect == Dialect.POSTGRESQL && !"FAILED".equals(Dialect.stateOf(connection))) {
            Dialect.query(connection, "SET lease.test_kit = on");
        }
    }

    @Override
    public synchronized void committed(Set<Pass> passes) {
        effects.addAll(passes);
    }

    @Override
    public void afterCommit(Runnable action) {
        transactions.afterCommit(action);
    }

    @Override
    public void checkRequest(String name, JsonNode data) throws SQLException {
        JsonNode fault = Decisions.findFault("request", Wire.checkName(name, Wire.NAME_BYTES), data);
        if (fault != null) {
            throw new SQLException("cannot enqueue: " + fault.get("detail").asText(), "22023");
        }
    }

    @Override
    public OutboxTable outboxTable() {
        return outbox;
    }

    @Override
    public TransferTables transferTables() {
        return transfers;
    }

    @Override
    public ReleasedTables releasedTables() {
        return new MemoryReleases(transfers, entries, statements, accounts);
    }

    @Override
    public BookTables bookTables() {
        return bookTables;
    }

    @Override
    public JobTable jobTable() {
        return jobs;
    }

    @Override
    public Instant now(Clock clients) {
        Instant set = time;
        return set != null ? set : clients.instant();
    }

    @Override
    public String basisOf(JsonNode grant) {
        return edits.getOrDefault(Wire.label(grant), 0).toString();
    }

    @Override
    public void beforeFirstChunk(String run, Transactions database, JobOutline outline) {
        Optional.ofNullable(play).ifPresent(one -> one.begin(run, database, outline));
    }

    @Override
    public void beforeRead(String sql, boolean isInChunk) {
        Optional.ofNullable(play).ifPresent(one -> one.noteQuery(sql, isInChunk));
    }

    @Override
    public void beforeCommit(ChunkEnd chunk) {
        Optional.ofNullable(play).ifPresent(one -> one.beforeCommit(chunk));
    }

    @Override
    public void afterChunk(String run) {
        Optional.ofNullable(play).ifPresent(one -> one.afterCommit(run));
        if (crashes.containsKey(run) && crashes.get(run).decrementAndGet() == 0) {
            throw crash(run);
        }
    }

    @Override
    public boolean isInTestTransaction() {
        return transactions.isTests();
    }

    /** Makes the run's lease expire. Returns the error that ends its holder's call. */
    LeaseLostException crash(String run) {
        synchronized (this) {
            if (decisions.rows.get(run).is("held")) {
                decisions.lapse(decisions.rows.get(run));
            }
        }
        losses.get(run).run();
        return new LeaseLostException(run + " has crashed, as the test asked", null);
    }

    /** Spring Batch refuses a fence that its tables have kept from an earlier test process. */
    synchronized void useNewFences() {
        decisions.lastFence = Math.max(decisions.lastFence, System.currentTimeMillis());
    }

    synchronized void forget() {
        decisions.rows.clear();
        decisions.reports.clear();
        time = null;
        gated.clear();
        effects.clear();
        jobs.clear();
        transfers.clear();
        books.clear();
        outbox.clear();
        edits.clear();
        crashes.clear();
    }

    private synchronized JsonNode decide(Command command) {
        int dot = command.type.lastIndexOf('.');
        try {
            decisions.advanceTime();
            ObjectNode result = decisions.decide(command.type.substring(0, dot), command.type.substring(dot + 1),
                    command.subject, Wire.JSON.readTree(command.data), command);
            result.putObject("command").put("id", command.id);
            decisions.advanceTime();
            return result;
        } catch (IOException impossible) {
            throw new UncheckedIOException(impossible);
        }
    }

    private void deliver(ObjectNode grant) {
        inboxes.getOrDefault(grant.get("holder").asText(), new LinkedBlockingQueue<>()).add(grant);
    }

    private List<JsonNode> receive(BlockingQueue<JsonNode> inbox) {
        synchronized (this) {
            outbox.forward(null);
            decisions.advanceTime();
        }
        List<JsonNode> records = new ArrayList<>();
        try {
            JsonNode first = inbox.poll(POLL_MS, TimeUnit.MILLISECONDS);
            if (first != null) {
                records.add(first);
                inbox.drainTo(records);
                records.remove(END_OF_POLL);
            }
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
        }
        return records;
    }
}
