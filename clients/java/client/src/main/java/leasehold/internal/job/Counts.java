package leasehold.internal.job;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Function;
import leasehold.internal.link.Link;

/** Follows the declared output while an attempt's chunks write it. Thread-safe. */
final class Counts {
    private static final long LEAST_MS = 250; // counting may take this long, or a fiftieth of the attempt's time
    private static final long SHARE = 50;

    final Output output;
    /** The newest committed counts. */
    volatile Map<String, Long> latest = Map.of();
    private final Function<String, RuntimeException> onLoss;
    private final long since = Link.now();
    private final AtomicLong spentNanos = new AtomicLong();

    /** The function is told of rows that vanish under a part, and returns the error to throw. */
    Counts(Output output, Function<String, RuntimeException> onLoss) {
        this.output = output;
        this.onLoss = onLoss;
    }

    /** Names the first table that has fewer rows than before. Null if none has. */
    static String findLoss(Map<String, Long> before, Map<String, Long> now) {
        return now.keySet().stream().filter(entry -> now.get(entry) < before.getOrDefault(entry, 0L)).findFirst()
                .map(entry -> "its output " + entry + " has " + now.get(entry) + " rows, where " + before.get(entry)
                        + " were counted").orElse(null);
    }

    /** One loop, or one step of Spring Batch. */
    final class Part {
        private final Map<String, Long> atFirst = latest;
        private final Set<String> grown = ConcurrentHashMap.newKeySet();
        private volatile Note note;
        /** The thread whose chunk counted last. Another's snapshot may be older than that count. */
        private volatile Thread counter;

        /** The row may be null. */
        Part(Row row) {
            note = Note.of(row);
        }

        /** Comes before the user's code. */
        Probe open(Connection connection) throws SQLException {
            return new Probe(connection);
        }

        /** One transaction of the part. */
        final class Probe {
            private final Connection connection;
            private final Note before = note;
            private final boolean followsOwnCount = counter == Thread.currentThread();
            private final Long changes;
            private boolean wrote = before.wrote();
            private Map<String, Long> counted;

            private Probe(Connection connection) throws SQLException {
                this.connection = connection;
                changes = isProbing() ? Output.countChanges(connection) : null;
            }

            /** Comes after the user's code. MySQL also counts a query's temporary rows, so a write must be seen. */
            void noteWrites(boolean hasWriteStatement) throws SQLException {
                wrote = wrote || hasWriteStatement
                        && (changes == null || !changes.equals(Output.countChanges(connection)));
            }

            boolean isProbing() {
                return output.isDeclared() && !wrote;
            }

            void noteWritesApart() {
                wrote = true;
            }

            /** What to store with the position. Null without declared output. */
            Note measure(boolean mustCount) throws SQLException {
                if (!output.isDeclared()) {
                    return null;
                }
                if (mustCount || spentNanos.get() / 1_000_000 < Math.max(LEAST_MS, (Link.now() - since) / SHARE)) {
                    long began = System.nanoTime();
                    counted = output.count(connection);
                    spentNanos.addAndGet(System.nanoTime() - began);
                    refuseLoss();
                }
                return new Note(wrote, counted != null ? counted : note.rows());
            }

            void committed() {
                note = new Note(wrote || note.wrote(), counted != null ? counted : note.rows());
                if (counted != null) {
                    counted.keySet().stream().filter(entry -> counted.get(entry) > atFirst.getOrDefault(entry, 0L))
                            .forEach(grown::add);
                    latest = counted;
                    counter = Thread.currentThread();
                }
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
