package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import java.util.stream.Stream;
import leasehold.annotation.Nullable;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/** A coordinator in this process, for an application's tests. Its clients are the real ones. Thread-safe. */
public final class TestLeasehold implements AutoCloseable {
    /** For framework integrations: what the kit needs to know of the thread's transaction. */
    public interface Transactions {
        /** Whether the test itself began it. */
        default boolean isTests() {
            return false;
        }

        default void afterCommit(Runnable action) {
            action.run();
        }

        /** Runs the action, if it can, right after the commit and before any callback of the application. */
        default void atCommit(Runnable action) {}

        /** Whether it is that of a Spring Batch step that reads no items, or has read them all in several chunks. */
        default boolean isOfTasklet() {
            return false;
        }

        /** Empties the framework's caches, in which earlier transactions have left rows. */
        default void clearCaches() {}

        /** The action learns whether it has committed. */
        default void afterCompletion(Consumer<Boolean> action) {
            afterCommit(() -> action.accept(true));
        }
    }

    private static final long DAY_MS = TimeUnit.DAYS.toMillis(1);
    private static final String CLOSED = "paid_elsewhere";
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    private final InProcess backend = new InProcess();
    private final List<Leasehold> clients = new CopyOnWriteArrayList<>();
    private final Leasehold client;

    public TestLeasehold() {
        this(Leasehold.builder());
    }

    /** The builder's Kafka settings are ignored. Throws unless JUnit or TestNG is on the class path. */
    public TestLeasehold(Leasehold.Builder options) {
        if (Stream.of("org/junit/platform/commons/JUnitException", "org/junit/Test", "org/testng/TestNG")
                .allMatch(name -> TestLeasehold.class.getResource("/" + name + ".class") == null)) {
            throw new IllegalStateException("Leasehold's test kit protects nothing, so it runs only beside JUnit or "
                    + "TestNG; give leasehold-test the scope test");
        }
        Link.LOG.warn("the test kit is in use: its leases exclude nothing outside this process");
        client = newClient(options);
    }

    public Leasehold client() {
        return client;
    }

    /** Another holder on the same coordinator. */
    public Leasehold newClient(Leasehold.Builder options) {
        var other = new Leasehold(options, backend);
        clients.add(other);
        return other;
    }

    /** A started run, for code that takes one. Until it ends, other starts of its name or resources are refused. */
    public Run run(String kind, String name, String... resources) {
        return client.run(kind, name).resources(resources).timeout(Duration.ofMillis(DAY_MS)).start();
    }

    /** A granted item, for a direct call of a handler. The payload may be null. */
    public Item item(String kind, String name, @Nullable Object payload) {
        Item item;
        synchronized (backend) {
            LeaseRow row = backend.decisions.obtain(kind, name, true);
            if (!row.is("ready")) {
                throw new IllegalStateException(kind + "/" + name + " is " + row.state);
            }
            if (backend.decisions.isPutOff(row)) {
                throw new IllegalStateException(kind + "/" + name + " is not granted while a run has its resource");
            }
            row.payload = Wire.payload("payload", client.payloads.toTree(payload)).get("payload");
            var terms = new Attempt.Terms(DAY_MS, DAY_MS, lease -> { });
            item = new Item(client, backend.decisions.grant(row, client.service, DAY_MS), Link.now(), terms);
        }
        backend.follow(item.grant, () -> item.attempt.lose(Attempt.Hold.OVER));
        return item;
    }

    /** Calls the handler on this thread as a worker would, reports its ending, and returns the item's state. */
    public String handle(Item item, Handler<Item, Exception> handler) {
        item.handle(handler);
        if (item.verdict != null && (item.isHeld() || !item.is("fail"))) {
            synchronized (backend) {
                backend.decisions.decide(item.kind(), item.verdict.verb(), item.name(), item.toJson(), null);
            }
        }
        item.attempt.lose(Attempt.Hold.OVER);
        return state(item.kind(), item.name());
    }

    /** The same for a handler of batches, which gets a batch of this one item. */
    public String handleBatch(Item item, Handler<Batch, Exception> handler) {
        return handle(item, one -> new Batch(one).handle(handler));
    }

    /** Ends a held lease as if its holder had been paused. The holder knows when this returns. */
    public void expire(String kind, String name) {
        takeAway(kind, name, row -> {
            if (!row.is("held")) {
                throw new IllegalStateException(kind + "/" + name + " is " + row.state + ", not held");
            }
            backend.decisions.lapse(row);
        });
    }

    /** Cancels a run or an item as an operator would. The holder knows when this returns. */
    public void cancel(String kind, String name) {
        takeAway(kind, name, row -> {
            ObjectNode result = backend.decisions.decide(kind, "cancel", name, Wire.object(), null);
            if (!Wire.outcome(result).equals("cancelled")) {
                throw RefusedException.of(result);
            }
        });
    }

    /** As {@code leasectl close --paid-elsewhere}, for a job's run named {@code job/period}, even before it begins. */
    public void closePeriod(String kind, String name) {
        synchronized (backend) {
            backend.decisions.obtain(kind, name, false);
        }
        takeAway(kind, name, row -> {
            if (row.is("finished")) {
                throw RefusedException.of(row.answer("final"));
            }
            row.state = "cancelled";
            row.code = CLOSED;
        });
    }

    /** As {@code leasectl retry}, for a run or an item that was cancelled or has failed. */
    public void retry(String kind, String name) {
        synchronized (backend) {
            LeaseRow row = row(kind, name);
            if (!row.isFinal() || row.is("finished") || CLOSED.equals(row.code)) {
                throw new IllegalStateException(kind + "/" + name + " is " + (CLOSED.equals(row.code) ? "closed"
                        : row.state) + ", so it cannot be retried");
            }
            row.reopen();
            row.attempt = row.isItem ? 0 : row.attempt;
            row.code = null;
            row.isReopened = true;
            if (row.isItem && row.payload != null && row.payload.has("seal") && row.payload.has("amount")) {
                row.remembered = Wire.object().put("reopened", true).put("retried_after", row.fence);
            }
        }
    }

    /** As {@code leasectl retry --accept-change}, for a period that a change has blocked. */
    public void acceptChange(String kind, String name, String actor) {
        synchronized (backend) {
            LeaseRow row = row(kind, name);
            if (!"basis_changed".equals(row.code) && !"must_keep".equals(row.code)) {
                throw new IllegalStateException(kind + "/" + name + " is not blocked by a change");
            }
            row.code = null;
            row.acceptedBy = actor;
        }
    }

    /** As {@code leasectl dismiss}, for the late changes that a finished period has reported. */
    public void dismissChanges(String kind, String name) {
        synchronized (backend) {
            if (!row(kind, name).is("finished")) {
                throw new IllegalStateException(kind + "/" + name + " has not finished");
            }
            row(kind, name).dismissedChanges += backend.decisions.reports.getOrDefault(kind + "/" + name, "");
            backend.decisions.reports.remove(kind + "/" + name);
        }
    }

    /** As {@code leasectl dismiss --doubts}, for a finished period. */
    public void dismissDoubts(String kind, String name) {
        synchronized (backend) {
            if (!row(kind, name).is("finished")) {
                throw new IllegalStateException(kind + "/" + name + " has not finished");
            }
            row(kind, name).dismissedBy = "test";
        }
    }

    /** Sets the time by which calendar jobs find their periods due, until the next reset. Leases ignore it. */
    public void setTime(Instant time) {
        backend.time = time;
    }

    /** What a job has last reported about a period, such as "waiting: …". Null if nothing is in its way. */
    public @Nullable String report(String kind, String name) {
        synchronized (backend) {
            return backend.decisions.reports.get(kind + "/" + name);
        }
    }

    /** Acts as if one of the run's rows had been edited, which a guard allows only while the run is not held. */
    public void editRows(String kind, String name) {
        synchronized (backend) {
            LeaseRow row = row(kind, name);
            if (row.is("held") || row.resources.isEmpty()) {
                throw new IllegalStateException(kind + "/" + name + " is held, or has no resources");
            }
            row.current = row.current.changed();
            backend.edits.merge(kind + "/" + name, 1, Integer::sum);
        }
    }

    /** Makes a job's run, named {@code job/period}, lose its lease and throw once it has committed that many chunks. */
    public void crashAfter(String kind, String name, int chunks) {
        Wire.checkRange("the number of chunks", chunks, 1, Integer.MAX_VALUE);
        backend.crashes.put(kind + "/" + name, new AtomicInteger(chunks));
    }

    /**
     * Runs a job with and without crashes, and throws an AssertionError unless its database ends up the same each time.
     * It also edits the job's inputs, and undoes that. It resets the kit, except for its time.
     *
     * @param reset restores and commits the test's data, which must fill several chunks
     * @param job calls the job as its timer would
     */
    public Rehearsal.Report rehearse(JobPeriod.Action reset, JobPeriod.Action job) throws Exception {
        return rehearse(reset, job, options -> { });
    }

    /** The same, with tables to ignore or further values to compare. */
    public Rehearsal.Report rehearse(JobPeriod.Action reset, JobPeriod.Action job, Consumer<Rehearsal> options)
            throws Exception {
        var rehearsal = new Rehearsal(this, backend, reset, job);
        options.accept(rehearsal);
        return rehearsal.run();
    }

    /** As {@code leasectl kind set KIND --covers TYPE}. The kind cleanup covers file from the start. */
    public void covers(String kind, String type) {
        synchronized (backend) {
            backend.decisions.covers.put(kind, type);
        }
    }

    /** Sends the kind's rows from the outbox whatever their delay, so that they can no longer be withdrawn. */
    public void forward(String kind) {
        synchronized (backend) {
            backend.outbox.forward(kind);
        }
    }

    /** One of free, ready, held, finished, failed, dead and cancelled. Null for a name that was never used. */
    public @Nullable String state(String kind, String name) {
        synchronized (backend) {
            backend.outbox.forward(null);
            LeaseRow row = backend.decisions.rows.get(kind + "/" + name);
            return row == null ? null : row.state;
        }
    }

    /** What the work passed to {@code finish}, or null. */
    public @Nullable JsonNode result(String kind, String name) {
        synchronized (backend) {
            return row(kind, name).result;
        }
    }

    /** What the item was requested with, or null. */
    public @Nullable JsonNode payload(String kind, String name) {
        synchronized (backend) {
            return row(kind, name).payload;
        }
    }

    /** Waits up to 30 seconds for the workers to bring an item to a final state, and returns that. */
    public String await(String kind, String name) {
        long until = Link.now() + PATIENCE.toMillis();
        while (Link.now() < until) {
            String state = state(kind, name);
            if (state != null && !List.of("free", "ready", "held").contains(state)) {
                return state;
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(5));
        }
        throw new AssertionError(kind + "/" + name + " is still " + state(kind, name) + " after " + PATIENCE);
    }

    /** Forgets all leases, effect keys and positions. Those that are held are lost, and workers keep running. */
    public void reset() {
        backend.forget();
        List.copyOf(backend.losses.keySet()).forEach(this::tellHolder);
    }

    /** Makes fenced tables take this kit's fences on a connection that the client never sees. */
    public void admitFences(Connection connection) throws SQLException {
        backend.beforeWrite(connection);
    }

    public void use(Transactions transactions) {
        backend.transactions = transactions;
    }

    @Override
    public void close() {
        clients.forEach(Leasehold::close);
    }

    private void takeAway(String kind, String name, Consumer<LeaseRow> change) {
        Runnable lose = backend.losses.get(kind + "/" + name); // a successor would replace it
        synchronized (backend) {
            change.accept(row(kind, name));
        }
        if (lose != null) {
            lose.run();
        }
    }

    private void tellHolder(String label) {
        Runnable lose = backend.losses.remove(label);
        if (lose != null) {
            lose.run();
        }
    }

    private LeaseRow row(String kind, String name) {
        LeaseRow row = backend.decisions.rows.get(kind + "/" + name);
        if (row == null) {
            throw new IllegalArgumentException("there is no lease " + kind + "/" + name + ", only "
                    + backend.decisions.rows.keySet());
        }
        return row;
    }
}
