package leasehold.internal.job.chunks;

import com.fasterxml.jackson.core.JsonProcessingException;
import java.sql.Connection;
import java.util.Objects;
import leasehold.JobPeriod.Chunk;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.NotCommittedException;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.RowState;
import leasehold.internal.job.store.TransactionScope;
import leasehold.internal.job.store.Transactions;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** The loop of one part: each call of the user's function commits together with the position that it returns. */
public final class ChunkLoop<P> {
    /**
     * Code may commit this often in other transactions, as for an audit row. If it commits more often there, and writes
     * nothing in its chunk, it is taken to have its output there.
     */
    public static final int AUDIT_COMMITS = 1;
    private static final int POSITION_BYTES = 10000;

    /** The attempt that a loop works for, in this process or another. */
    public interface Owner {
        PeriodSpan span();

        /** Throws if the loop must end. */
        void beforeChunk();

        /** Tells whether a chunk that commits now leaves the watched queries to a later commit. */
        boolean defersComparison(boolean endsLoop);

        /** This is the last call in a chunk's transaction. */
        default void beforeCommit(String part, boolean endsLoop) {}

        void committed(String part, JobRow row);

        /** Notes that the loop has returned to a position, and returns the error to throw. */
        LeaseException refuseCycle(Reason reason);
    }

    private final JobStore store;
    private final Lease lease;
    private final Owner owner;
    private final String part;
    private final P start;
    private final Chunk<P> work;
    private final VisitedPositions visited = new VisitedPositions();
    private JobRow row;
    private ChunkProbe probe;
    /** This is set once any chunk of this loop has written in its own transaction. */
    private boolean hasWritten;
    /** This is set if the present chunk has committed its output elsewhere, so that a rollback cannot undo it. */
    private boolean isTorn;

    public ChunkLoop(JobStore store, Lease lease, Owner owner, String part, P start, Chunk<P> work) {
        this.store = store;
        this.lease = lease;
        this.owner = owner;
        this.part = part;
        this.start = Objects.requireNonNull(start, "the first position gives the type of all, so it cannot be null");
        this.work = work;
    }

    /** Commits the chunks that follow {@code first}. The part ends in {@code lastState} if its last chunk compares. */
    public void run(JobRow first, PartMonitor monitor, RowState.Part lastState) {
        row = first;
        while (!row.hasEnded()) {
            owner.beforeChunk();
            isTorn = false;
            try {
                row = TransactionScope.run(store, lease,
                        (transaction, scope) -> runChunk(transaction, scope, monitor, lastState));
            } catch (RuntimeException | Error error) {
                if (isTorn) {
                    Link.LOG.warn(Messages.CHUNK_TORN.of(lease));
                    recordTear(error);
                }
                throw error;
            }
            probe.committed();
            owner.committed(part, row);
        }
    }

    /** Makes the next attempt start over. */
    void recordTear(Throwable failure) {
        try {
            store.transactUnleased(connection -> store.add(connection, markerKey(), markerRow()));
        } catch (RuntimeException error) {
            failure.addSuppressed(error);
        }
    }

    /**
     * Each chunk inserts a marker row and deletes it again. The row remains if the application's code commits the
     * transaction itself and then fails, and is missing at the end if that code has rolled the transaction back.
     */
    private String markerKey() {
        return part + " @" + row.fence() + "." + row.commits();
    }

    private JobRow markerRow() {
        return JobRow.of(row.fence(), 1, RowState.Part.TORN);
    }

    /** Does all the work of one transaction, and returns the part's new row. */
    private JobRow runChunk(Transactions.Open transaction, TransactionScope scope, PartMonitor monitor,
            RowState.Part lastState) throws Exception {
        Connection connection = transaction.connection();
        store.table().insert(connection, store.run(), markerKey(), markerRow());
        scope.span = owner.span();
        probe = monitor.openProbe(connection);

        String before = row.position() != null ? row.position() : textOf(start);
        P result = callWork(transaction, scope, before);
        boolean isLast = result == null;
        String after = isLast ? before : textOf(result);
        if (!isLast) {
            checkPosition(before, after);
        }

        boolean writesApart = !isLast && writesApart(transaction, scope);
        if (writesApart && !row.is(RowState.Part.WROTE_APART)) {
            Link.LOG.warn(Messages.CHUNK_WROTE_APART.of(lease));
        }
        probe.noteWrites(transaction.hasWrites());
        probe.noteTables(isLast);
        if (isTorn || writesApart) {
            probe.noteWritesApart();
        }
        if (!store.table().delete(connection, store.run(), markerKey())) {
            throw new NotCommittedException(Messages.CHUNK_AFTER_ROLLBACK.of(lease), null);
        }

        scope.mustCompare = !owner.defersComparison(isLast);
        if (!scope.mustCompare) {
            probe.noteUncompared();
        }
        RowState state;
        if (isLast) {
            state = scope.mustCompare ? lastState : RowState.Part.ENDED;
        } else {
            state = writesApart ? RowState.Part.WROTE_APART : RowState.Part.WORKING;
        }
        JobRow next = row.next(state, after).withNote(probe.measure(isLast));
        store.replace(connection, part, row, next);
        owner.beforeCommit(part, isLast);
        return next;
    }

    private P callWork(Transactions.Open transaction, TransactionScope scope, String position) throws Exception {
        try {
            P result = work.call(positionOf(position));
            transaction.flush();
            return result;
        } finally {
            hasWritten |= transaction.hasWrites();
            isTorn = !hasWritten && scope.otherCommits > AUDIT_COMMITS;
        }
    }

    /** Tells whether the loop's output may commit in other transactions than its position does. */
    private boolean writesApart(Transactions.Open transaction, TransactionScope scope) {
        if (hasWritten) {
            return false;
        }
        return scope.otherCommits > 0 || !transaction.seesOthers() || row.is(RowState.Part.WROTE_APART);
    }

    private void checkPosition(String before, String after) {
        if (after.equals(before)) {
            throw new IllegalStateException("a chunk returned the position " + after + " that it began at; return null "
                    + "to end");
        }
        visited.add(before);
        if (visited.contains(after)) {
            throw owner.refuseCycle(Messages.POSITION_REPEATS.reason(part, Wire.reason(after, 100)));
        }
    }

    @SuppressWarnings("unchecked")
    private P positionOf(String text) {
        try {
            return (P) Wire.JSON.readValue(text, start.getClass());
        } catch (JsonProcessingException error) {
            throw new IllegalArgumentException("the position " + text + " is not a " + start.getClass().getName()
                    + "; use a number, text, UUID or a record of those", error);
        }
    }

    private static String textOf(Object position) {
        String text = Wire.JSON.valueToTree(position).toString();
        Wire.checkRange("a position's size in bytes", Wire.utf8(text).length, 1, POSITION_BYTES);
        return text;
    }
}
