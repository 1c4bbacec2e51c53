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
import leasehold.internal.job.store.Transactions;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/** The loop of one part: each call of the user's function commits together with the position that it returns. */
public final class ChunkLoop<P> {
    /** Code that commits more often elsewhere, and writes nothing in a chunk, is taken to have its output there. */
    public static final int AUDIT_COMMITS = 1;
    private static final int POSITION_BYTES = 10000;
    private static final ThreadLocal<Scope> SCOPE = new ThreadLocal<>();

    /** The attempt that a loop works for, in this process or another. */
    public interface Owner {
        PeriodSpan span();

        /** Throws if the loop must end. */
        void beforeChunk();

        /** Whether a chunk that commits now leaves the watched queries to a later commit. */
        boolean defers(boolean endsLoop);

        /** Comes last in a chunk's transaction. */
        default void beforeCommit(String part, boolean endsLoop) {}

        void committed(String part, JobRow row);

        /** Whether a position that recurs is refused. Otherwise it is reported. */
        boolean isStrict();

        /** Returns the error to throw. */
        LeaseException refuteCycle(String reason);
    }

    /** What happens on a thread while it is in one of a job's transactions. */
    public static final class Scope {
        public Connection connection;
        /** Null outside a chunk. */
        public PeriodSpan span;
        boolean hasLentConnection;
        public int otherCommits;
        /** Whether the user's code has returned, and the next commit is the job's own. */
        boolean isClosing;
        public boolean mustCompare;
    }

    public interface Step {
        void in(Transactions.Open open, Scope scope) throws Exception;
    }

    private final JobStore history;
    private final Lease lease;
    private final Owner owner;
    private final String part;
    private final P start;
    private final Chunk<P> work;
    private final VisitedPositions positions = new VisitedPositions();
    private JobRow row;
    private OutputMonitor.Part.Probe probe;
    private boolean hasWritten;
    private boolean isTorn;

    public ChunkLoop(JobStore history, Lease lease, Owner owner, String part, P start, Chunk<P> work) {
        this.history = history;
        this.lease = lease;
        this.owner = owner;
        this.part = part;
        this.start = Objects.requireNonNull(start, "the first position gives the type of all, so it cannot be null");
        this.work = work;
    }

    /** That of the chunk or discard function that this thread is in. */
    public static Connection lendConnection() {
        Scope scope = SCOPE.get();
        if (scope == null) {
            throw new IllegalStateException("a job has a connection only inside a chunk, a check or its start-over "
                    + "function");
        }
        scope.hasLentConnection = true;
        return scope.connection;
    }

    /** That of the chunk that this thread is in. */
    public static PeriodSpan currentSpan() {
        Scope scope = SCOPE.get();
        if (scope == null || scope.span == null) {
            throw new IllegalStateException("a part knows the bounds of its period only inside a chunk");
        }
        return scope.span;
    }

    public static boolean hasLentConnection() {
        return SCOPE.get().hasLentConnection;
    }

    /** Null outside a job's transactions. */
    public static Scope scope() {
        return SCOPE.get();
    }

    public static void transact(JobStore history, Lease lease, Step step) {
        if (SCOPE.get() != null) {
            throw new IllegalStateException("a chunk is one transaction, so it cannot contain further chunks");
        }
        var scope = new Scope();
        lease.check();
        SCOPE.set(scope);
        try {
            history.transact(lease, open -> {
                scope.connection = open.connection();
                step.in(open, scope);
                scope.isClosing = true;
            });
        } finally {
            SCOPE.remove();
        }
    }

    /** Commits the chunks that follow {@code first}. The last one has {@code lastState} if it compares. */
    public void run(JobRow first, OutputMonitor.Part counts, RowState.Part lastState) {
        for (row = first; !row.hasEnded(); owner.committed(part, row)) {
            owner.beforeChunk();
            JobRow[] next = {null};
            isTorn = false;
            try {
                transact(history, lease, (open, scope) -> next[0] = chunk(open, scope, counts, lastState));
            } catch (RuntimeException | Error error) {
                if (isTorn) {
                    Link.LOG.warn(Say.CHUNK_TORN.of(lease));
                    recordTear(error);
                }
                throw error;
            }
            probe.committed();
            row = next[0];
        }
    }

    /** Makes the next attempt start over. */
    public void recordTear(Throwable failure) {
        try {
            history.transact(null,
                    open -> history.add(open.connection(), mark(), JobRow.of(row.fence(), 1, RowState.Part.TORN)));
        } catch (RuntimeException error) {
            failure.addSuppressed(error);
        }
    }

    /** The key of a row that remains only if the user's code commits by itself, and then fails. */
    private String mark() {
        return part + " @" + row.fence() + "." + row.commits();
    }

    private JobRow chunk(Transactions.Open open, Scope scope, OutputMonitor.Part counts, RowState.Part lastState) throws Exception {
        history.table().insert(open.connection(), history.run(), mark(), JobRow.of(row.fence(), 1, RowState.Part.TORN));
        scope.span = owner.span();
        probe = counts.open(open.connection());
        String before = row.position() != null ? row.position() : textOf(start);
        P result;
        try {
            result = work.call(positionOf(before));
            open.flush();
        } finally {
            hasWritten |= open.hasWrites();
            isTorn = !hasWritten && scope.otherCommits > AUDIT_COMMITS;
        }
        String after = result == null ? before : textOf(result);
        if (result != null) {
            checkPosition(before, after);
        }
        boolean wasLoose = row.is(RowState.Part.WROTE_APART);
        boolean isLoose = !hasWritten && (scope.otherCommits > 0 || !open.seesOthers() || wasLoose);
        if (isLoose && !wasLoose && result != null) {
            Link.LOG.warn(Say.CHUNK_WROTE_APART.of(lease));
        }
        probe.noteWrites(open.hasWrites());
        probe.noteTables(result == null);
        if (isTorn || isLoose && result != null) {
            probe.noteWritesApart();
        }
        if (!history.table().delete(open.connection(), history.run(), mark())) {
            throw new NotCommittedException(Say.CHUNK_AFTER_ROLLBACK.of(lease), null);
        }
        boolean isDeferred = owner.defers(result == null);
        scope.mustCompare = !isDeferred;
        if (isDeferred) {
            probe.noteUncompared();
        }
        RowState state = isLoose ? RowState.Part.WROTE_APART : RowState.Part.WORKING;
        if (result == null) {
            state = isDeferred ? RowState.Part.ENDED : lastState;
        }
        JobRow next = row.next(state, after).noting(probe.measure(result == null));
        history.replace(open.connection(), part, row, next);
        owner.beforeCommit(part, result == null);
        return next;
    }

    private void checkPosition(String before, String after) {
        if (after.equals(before)) {
            throw new IllegalStateException("a chunk returned the position " + after + " that it began at; return null "
                    + "to end");
        }
        positions.add(before);
        if (positions.contains(after)) {
            if (owner.isStrict()) {
                throw owner.refuteCycle(Say.POSITION_CYCLE.of(part, Wire.reason(after, 100)));
            }
            probe.noteRepeat(Say.POSITION_REPEATS.of(part, Wire.reason(after, 100)));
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
