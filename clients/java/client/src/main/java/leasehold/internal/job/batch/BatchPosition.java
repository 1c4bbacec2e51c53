package leasehold.internal.job.batch;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import leasehold.internal.basis.Digests;
import leasehold.internal.job.chunks.ChunkProbe;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobTable;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Wire;

/**
 * The position of a Spring Batch step: how many items it has written, and a sum of their keys' hashes. A later attempt
 * reads them again and leaves out that many. If they are other items, it starts over. Thread-safe.
 */
public final class BatchPosition {
    private record Tally(long count, long keys) {
        static final Tally NONE = new Tally(0, 0);

        Tally plus(long more, long hashes) {
            return new Tally(count + more, keys + hashes);
        }
    }

    private final BatchOwner owner;
    private final HeldPeriod held;
    private final String step;
    private final Tally earlier;
    /** A chunk holds this lock from its last statement to its end, because the position is one row. */
    private final ReentrantLock committing = new ReentrantLock();
    private Tally skipped = Tally.NONE;
    private Tally written;
    /** The step's row is null before its first commit. */
    private JobRow row;

    BatchPosition(BatchOwner owner, HeldPeriod held, String step, JobRow row) {
        this.owner = owner;
        this.held = held;
        this.step = step;
        this.row = row;
        try {
            JsonNode stored = Wire.JSON.readTree(row == null || row.position() == null ? "{}" : row.position());
            earlier = new Tally(stored.path("items").asLong(), stored.path("keys").asLong());
        } catch (JsonProcessingException error) {
            throw new IllegalStateException("invalid position of " + step + " in " + JobTable.NAME, error);
        }
        written = earlier;
    }

    synchronized boolean hasCaughtUp() {
        return skipped.equals(earlier);
    }

    /** The items of one transaction. */
    public final class Chunk {
        private Tally skippedHere = Tally.NONE;
        private Tally added = Tally.NONE;
        private JobRow next;

        /** Returns the items that no earlier attempt has written. */
        public <T> List<T> select(List<T> items, Function<? super T, ?> keyOf) {
            List<T> fresh = new ArrayList<>();
            boolean areOtherItems;
            synchronized (BatchPosition.this) {
                for (T item : items) {
                    if (skipped.count < earlier.count) {
                        skipped = skipped.plus(1, hash(keyOf.apply(item)));
                        skippedHere = skippedHere.plus(1, hash(keyOf.apply(item)));
                    } else {
                        fresh.add(item);
                    }
                }
                areOtherItems = skipped.count == earlier.count && !hasCaughtUp();
            }
            if (areOtherItems) {
                owner.refuseSteps("the step " + step + " reads other items, or in another order");
            }
            return fresh;
        }

        /** Call this before the writer, which may change the items. Run the result only if the writer returns. */
        public <T> Runnable count(List<T> items, Function<? super T, ?> keyOf) {
            long hashes = items.stream().mapToLong(item -> hash(keyOf.apply(item))).sum();
            return () -> added = added.plus(items.size(), hashes);
        }

        boolean hasAdded() {
            return added.count > 0;
        }

        void beforeCommit(Connection connection, ChunkProbe probe) throws SQLException {
            if (!hasAdded()) {
                return;
            }
            PartNote note = probe.measure(false);
            committing.lock();
            Tally sum = written.plus(added.count, added.keys);
            String position = Wire.object().put("items", sum.count).put("keys", sum.keys).toString();
            JobRow before = row != null ? row : JobRow.of(held.run().fence(), 0, RowState.Part.WORKING);
            JobRow after = before.next(RowState.Part.WORKING, position).withNote(note);
            if (row == null) {
                next = held.store().add(connection, step, after);
            } else {
                next = held.store().replace(connection, step, row, after);
            }
        }

        void end(boolean hasCommitted) {
            if (!hasCommitted) {
                synchronized (BatchPosition.this) {
                    skipped = skipped.plus(-skippedHere.count, -skippedHere.keys);
                }
            } else if (next != null) {
                written = written.plus(added.count, added.keys);
                row = next;
            }
            if (committing.isHeldByCurrentThread()) {
                committing.unlock();
            }
            if (hasCommitted && next != null) {
                owner.committed(step, next);
            }
        }
    }

    private static long hash(Object key) {
        Objects.requireNonNull(key, "an item's key is null; use one that it has before it is written");
        return Digests.shortHash(key.toString());
    }
}
