package leasehold.internal.job.batch;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.function.BooleanSupplier;
import leasehold.JobPeriod;
import leasehold.LeaseException;
import leasehold.NotCommittedException;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.job.chunks.ChunkLoop;
import leasehold.internal.job.chunks.ChunkProbe;
import leasehold.internal.job.chunks.OutputMonitor;
import leasehold.internal.job.chunks.PartMonitor;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.job.store.RowState;
import leasehold.internal.job.store.TransactionScope;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/**
 * A step of Spring Batch in one attempt. Each of its transactions commits together with the step's position or, if its
 * writer has none, with a row that makes a later attempt start over. Thread-safe.
 */
public final class BatchStep {
    private static final int NAME_CHARACTERS = 100;

    private final BatchWork batch;
    private final BatchOwner owner;
    private final HeldPeriod held;
    private final String name;
    private final PartMonitor monitor;
    /** This is set if an earlier attempt has left the step a position. */
    private final boolean hasEarlierItems;
    /** This is set once the step has written in a chunk's own transaction. */
    private volatile boolean hasWritten;
    /** The position is null until a LeasedWriter has been called. */
    private volatile BatchPosition position;
    /** A step without a position leaves marker rows. This is the note of its last one, or null. */
    private volatile PartNote markerNote;
    private volatile boolean isUncounted;

    BatchStep(BatchWork batch, BatchOwner owner, HeldPeriod held, String name, OutputMonitor outputMonitor) {
        this.batch = batch;
        this.owner = owner;
        this.held = held;
        this.name = name;
        JobRow row = held.record().parts.get(name);
        monitor = outputMonitor.follow(name, row);
        hasEarlierItems = row != null && row.commits() > 0;
    }

    /** Call this before the transaction's first statement. */
    public Chunk begin(Connection connection) throws SQLException {
        var chunk = new Chunk(connection);
        batch.enter(chunk);
        return chunk;
    }

    /** Batch does not say which chunk is the last, so the output is counted after the step. */
    void end() {
        if (!isUncounted || !held.spec().output().isDeclared() || owner.hasHalt()) {
            return;
        }
        isUncounted = false;
        try {
            ChunkProbe counted = TransactionScope.run(held.store(), held.run(), (transaction, scope) -> {
                ChunkProbe probe = monitor.openProbe(transaction.connection());
                probe.measure(true);
                return probe;
            });
            counted.committed();
        } catch (LeaseException error) { // Batch must still record the step, and the completion counts again.
            Link.LOG.warn("{}", error.getMessage());
        }
    }

    /** Returns the tables that the step has used, also in chunks that only read and so store no note. */
    TableUsage tables() {
        return monitor.tables();
    }

    boolean hasCaughtUp() {
        return position == null || position.hasCaughtUp();
    }

    boolean hasReplayed() {
        return hasEarlierItems && position != null;
    }

    private synchronized BatchPosition openPosition(Connection connection) {
        if (position == null) {
            owner.admitBatchStep(name, connection);
            position = new BatchPosition(owner, held, name, held.record().parts.get(name));
            batch.checkReplay();
        }
        return position;
    }

    /** One transaction of the step. */
    public final class Chunk {
        final Connection connection;
        /** This is set if the chunk began before the step had read all items of earlier attempts again. */
        final boolean isReplay = hasEarlierItems && (position == null || !position.hasCaughtUp());
        int otherCommits;
        private final ChunkProbe probe;
        /** The items are null unless a LeasedWriter has been called in this chunk. */
        private BatchPosition.Chunk items;
        /** What the connection's count of writes would be if only the wrapped writer had written. */
        private long expectedWrites;
        private boolean hasOtherWrites;
        private boolean hasFailedWriter;
        private boolean hasEndedWork;
        private String markerKey;
        private JobRow markerRow;

        private Chunk(Connection connection) throws SQLException {
            this.connection = connection;
            probe = monitor.openProbe(connection);
            expectedWrites = Interceptor.countWrites(connection);
        }

        /** Gives the step a position, and returns this chunk's share of it. */
        public BatchPosition.Chunk items() {
            if (items == null) {
                items = openPosition(connection).new Chunk();
            }
            return items;
        }

        /** Calls the wrapped writer. The framework's buffered writes are sent, where it matters whose they are. */
        public void write(JobPeriod.Action writer, Runnable flush, BooleanSupplier hasBuffered) throws Exception {
            if (isReplay) {
                flush.run();
            }
            long before = Interceptor.countWrites(connection);
            boolean hadBuffered = hasBuffered.getAsBoolean();
            try {
                writer.run();
                if (isReplay) {
                    flush.run();
                }
            } catch (Exception error) {
                boolean hasSentWrites = Interceptor.countWrites(connection) != before;
                if (hasSentWrites || (!hadBuffered && hasBuffered.getAsBoolean())) {
                    hasFailedWriter = true;
                }
                throw error;
            } finally {
                expectedWrites += Interceptor.countWrites(connection) - before;
            }
        }

        /** Tells whether it still matters what this transaction writes. */
        public boolean isWatched() {
            if (hasEndedWork) {
                return false;
            }
            return probe.awaitsFirstWrite() || probe.mayAskForTables() || hasEarlierItems || otherCommits > 0;
        }

        /** Call this after the application's writes are flushed, and before Batch writes its tables. Idempotent. */
        public void endWork() throws SQLException {
            if (hasEndedWork) {
                return;
            }
            noteWrites();
            probe.noteWrites(Interceptor.mayHaveWritten(connection));
            probe.noteTables(false);
        }

        public void beforeCommit() throws SQLException {
            endWork();
            if (repeatsWrite()) {
                owner.refuseSteps(
                        "the step '" + name + "' writes outside a LeasedWriter, which continuing would repeat");
            }
            if (hasFailedWriter) {
                throw Messages.WRITER_REPEATS.reason(name).prepend(held.run() + ": ")
                        .toException(text -> new NotCommittedException(text, null));
            }
            boolean isApart = !hasWritten && otherCommits > 0;
            if (isApart) {
                probe.noteWritesApart();
            }
            if (owner.defersComparison(false)) {
                probe.noteUncompared();
            }
            if (items != null && !isApart) {
                items.beforeCommit(connection, probe);
            } else if (isApart || Interceptor.mayHaveWritten(connection)) {
                addMarkerRow(probe.measure(false));
            }
            if (items != null || isApart || Interceptor.mayHaveWritten(connection)) {
                owner.beforeCommit(name, false);
            }
        }

        public void end(boolean hasCommitted) {
            batch.leave();
            if (hasCommitted) {
                afterCommit();
            } else {
                afterRollback();
            }
        }

        private void afterCommit() {
            probe.committed();
            isUncounted = true;
            if (items != null) {
                items.end(true);
            } else {
                held.record().batchChunks.merge(Wire.reason(name, NAME_CHARACTERS), 1L, Long::sum);
            }
            if (markerRow != null) {
                markerNote = PartNote.of(markerRow);
                owner.committed(markerKey, markerRow);
            } else if (markerNote != null && items == null) {
                owner.afterChunk();
            }
        }

        private void afterRollback() {
            noteWrites();
            boolean hasOutputElsewhere = !hasWritten && otherCommits > ChunkLoop.AUDIT_COMMITS;
            if (repeatsWrite() || hasOutputElsewhere) {
                batch.noteTear();
            }
            if (items != null) {
                items.end(false);
            }
        }

        private void noteWrites() {
            if (!hasEndedWork) {
                hasEndedWork = true;
                hasOtherWrites = Interceptor.countWrites(connection) != expectedWrites;
                hasWritten |= Interceptor.mayHaveWritten(connection);
            }
        }

        /** A processor and a listener also get the items that the writer leaves out. */
        private boolean repeatsWrite() {
            boolean bypassesPosition = hasEarlierItems && items == null;
            return hasOtherWrites && (isReplay || bypassesPosition);
        }

        /** One marker row makes a later attempt start over. Another is added only if its note says more. */
        private void addMarkerRow(PartNote note) throws SQLException {
            if (markerNote == null || saysMore(note, markerNote)) {
                long fence = held.run().fence();
                markerKey = Wire.reason(name, NAME_CHARACTERS) + " @" + fence + "." + batch.nextMarkerNumber();
                JobRow marker = JobRow.of(fence, 1, RowState.Part.WROTE_APART).withNote(note);
                markerRow = held.store().add(connection, markerKey, marker);
            }
        }

        private static boolean saysMore(PartNote note, PartNote earlier) {
            return (note.wrote() && !earlier.wrote())
                    || (note.hasRows() && !earlier.hasRows())
                    || (note.uncompared() && !earlier.uncompared())
                    || !note.tables().equals(earlier.tables());
        }
    }
}
