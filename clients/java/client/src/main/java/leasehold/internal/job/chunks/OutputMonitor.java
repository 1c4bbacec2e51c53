package leasehold.internal.job.chunks;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import leasehold.internal.job.checks.StepCheck;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.link.Link;

/** Follows the declared output, and the tables that an attempt's chunks use, at a bounded cost. Thread-safe. */
public final class OutputMonitor {
    private static final long LEAST_MS = 250; // counting may take this long, or a fiftieth of the attempt's time
    private static final long SHARE = 50;
    private static final long LEAST_ASKING_MS = 100; // the same for asking which tables a part uses
    private static final long ASKING_SHARE = 100;

    final Output output;
    /** The newest committed counts. */
    public volatile Map<String, Long> latest = Map.of();
    private final Function<String, RuntimeException> onLoss;
    private final String job;
    private final Map<String, Integer> steps = new HashMap<>();
    private final boolean isInProcess;
    private volatile boolean canAsk;
    private final long since = Link.now();
    private final AtomicLong spentNanos = new AtomicLong();

    /** The function is told of rows that vanish under a part, and returns the error to throw. */
    public OutputMonitor(JobStore history, Output output, Function<String, RuntimeException> onLoss) {
        job = history.job();
        isInProcess = history.backend().isInProcess();
        canAsk = !isInProcess;
        this.output = output;
        this.onLoss = onLoss;
    }

    /** Names the first table that has fewer rows than before. Null if none has. */
    public static String findLoss(Map<String, Long> before, Map<String, Long> now) {
        return now.keySet().stream().filter(entry -> now.get(entry) < before.getOrDefault(entry, 0L)).findFirst()
                .map(entry -> "its output " + entry + " has " + now.get(entry) + " rows, where " + before.get(entry)
                        + " were counted").orElse(null);
    }

    private synchronized int numberOf(String step) {
        return steps.computeIfAbsent(step, name -> steps.size());
    }

    /** One loop, or one step of Spring Batch. */
    public final class Part {
        private final Map<String, Long> atFirst = latest;
        private final Set<String> grown = ConcurrentHashMap.newKeySet();
        private final int step;
        private final long began = Link.now();
        private final AtomicLong askingNanos = new AtomicLong();
        private volatile PartNote note;
        /** The thread whose chunk counted last. Another's snapshot may be older than that count. */
        private volatile Thread counter;

        /** The row may be null. */
        public Part(String key, JobRow row) {
            note = PartNote.of(row);
            step = numberOf(StepCheck.Step.ofKey(key).name().split(":", 2)[0]); // a partition's name follows a colon
        }

        public TableUsage touched() {
            return note.touched();
        }

        /** Comes before the user's code. */
        public Probe open(Connection connection) throws SQLException {
            return new Probe(connection);
        }

        /** One transaction of the part. */
        public final class Probe {
            private final Connection connection;
            private final PartNote before = note;
            private final boolean followsOwnCount = counter == Thread.currentThread();
            private final Long changes;
            private boolean wrote = before.wrote();
            private Map<String, Long> counted;
            private TableUsage touched = TableUsage.NONE;
            private String repeat;
            private boolean isUncompared;

            private Probe(Connection connection) throws SQLException {
                this.connection = connection;
                changes = isProbing() ? Output.countChanges(connection) : null;
            }

            /** Comes after the user's code. MySQL also counts a query's temporary rows, so a write must be seen. */
            public void noteWrites(boolean hasWriteStatement) throws SQLException {
                wrote = wrote || hasWriteStatement
                        && (changes == null || !changes.equals(Output.countChanges(connection)));
            }

            /** Comes after the user's code, too. */
            public void noteTables(boolean isLast) throws SQLException {
                if (canAsk && isLast || mayAsk()) {
                    long start = System.nanoTime();
                    TableUsage found = TableUsage.find(connection, job);
                    askingNanos.addAndGet(System.nanoTime() - start);
                    canAsk &= found != null;
                    touched = found != null ? found : touched;
                }
                if (!canAsk && !isInProcess) {
                    touched = touched.merge(TableUsage.ofStatements(connection));
                }
            }

            public boolean mayAsk() {
                return canAsk && askingNanos.get() / 1_000_000
                        < Math.max(LEAST_ASKING_MS, (Link.now() - began) / ASKING_SHARE);
            }

            public boolean isProbing() {
                return output.isDeclared() && !wrote;
            }

            public void noteWritesApart() {
                wrote = true;
            }

            public void noteUncompared() {
                isUncompared = true;
            }

            /** Only the part's first reason is kept. */
            public void noteRepeat(String reason) {
                if (note.repeat() == null) {
                    Link.LOG.warn("{}: {}", job, reason);
                    repeat = reason;
                }
            }

            /** What to store with the position. */
            public PartNote measure(boolean mustCount) throws SQLException {
                if (mustCount || spentNanos.get() / 1_000_000 < Math.max(LEAST_MS, (Link.now() - since) / SHARE)) {
                    long start = System.nanoTime();
                    counted = output.count(connection);
                    spentNanos.addAndGet(System.nanoTime() - start);
                    refuseLoss();
                }
                return toNote();
            }

            public void committed() {
                note = toNote();
                if (counted != null) {
                    counted.keySet().stream().filter(entry -> counted.get(entry) > atFirst.getOrDefault(entry, 0L))
                            .forEach(grown::add);
                    latest = counted;
                    counter = Thread.currentThread();
                }
            }

            private PartNote toNote() {
                PartNote last = note;
                return new PartNote(wrote || last.wrote(), counted != null ? counted : last.rows(),
                        last.touched().merge(touched), Math.max(step, last.step()),
                        last.repeat() != null ? last.repeat() : repeat, isUncompared || last.uncompared());
            }

            /** A part that has only ever lowered a count is one that deletes. */
            private void refuseLoss() {
                for (String entry : followsOwnCount ? grown : Set.<String>of()) {
                    String loss = findLoss(before.rows(), Map.of(entry, counted.get(entry)));
                    if (loss != null) {
                        throw onLoss.apply(loss);
                    }
                }
            }
        }
    }
}
