package leasehold.internal.job.batch;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Savepoint;
import java.util.function.BooleanSupplier;
import leasehold.JobPeriod;
import leasehold.LeaseException;
import leasehold.NotCommittedException;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.job.chunks.ChunkLoop;
import leasehold.internal.job.chunks.OutputMonitor;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.period.PeriodWork;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/**
 * A step of Spring Batch in one attempt. Each of its transactions commits together with the step's position or, if its
 * writer has none, with a row that makes a later attempt start over. Thread-safe.
 */
public final class BatchStep {
    private static final int NAME_CHARACTERS = 100;

    private final PeriodWork period;
    private final HeldPeriod held;
    private final String name;
    private final OutputMonitor.Part counts;
    /** Whether an earlier attempt has left it a position. */
    private final boolean hasEarlierItems;
    /** Whether it has written in a chunk's own transaction. */
    private volatile boolean hasWritten;
    /** Null until a LeasedWriter has been called. */
    private volatile BatchPosition items;
    /** What the step's last row without a position says. Null if it has none. */
    private volatile PartNote loose;
    private volatile boolean isUncounted;
    /** Whether this attempt has committed an item. */
    private volatile boolean hasAdvanced;
    private volatile boolean acceptsFailedWriter;

    public BatchStep(PeriodWork period, HeldPeriod held, String name, OutputMonitor all) {
        this.period = period;
        this.held = held;
        this.name = name;
        JobRow row = held.record().parts.get(name);
        counts = all.new Part(name, row);
        hasEarlierItems = row != null && row.commits() > 0;
    }

    /** Comes before the transaction's first statement. */
    public Chunk begin(Connection connection) throws SQLException {
        var chunk = new Chunk(connection);
        period.batch().enter(chunk);
        return chunk;
    }

    /** Batch does not say which chunk is the last, so the output is counted after the step. */
    public void end() {
        if (isUncounted && held.declared().output().isDeclared() && !period.hasHalt()) {
            isUncounted = false;
            try {
                OutputMonitor.Part.Probe[] probe = {null};
                ChunkLoop.transact(held.history(), held.run(),
                        (open, scope) -> (probe[0] = counts.open(open.connection())).measure(true));
                probe[0].committed();
            } catch (LeaseException error) { // Batch must still record the step, and the attempt's end counts again
                Link.LOG.warn("{}", error.getMessage());
            }
        }
    }

    /** Also those of chunks that only read, and so store nothing. */
    public TableUsage touched() {
        return counts.touched();
    }

    public boolean hasCaughtUp() {
        return items == null || items.hasCaughtUp();
    }

    public boolean isWriter() {
        return hasWritten || items != null || loose != null;
    }

    public boolean hasReplayed() {
        return hasEarlierItems && items != null;
    }

    private synchronized BatchPosition openItems(Connection connection) {
        if (items == null) {
            period.admitBatchStep(name, connection);
            items = new BatchPosition(period, held, name, held.record().parts.get(name));
            period.batch().checkReplay();
        }
        return items;
    }

    /** One transaction. */
    public final class Chunk {
        final Connection connection;
        /** Whether it began before the step had read the items of earlier attempts again. */
        final boolean isReplay = hasEarlierItems && (items == null || !items.hasCaughtUp());
        int otherCommits;
        private final OutputMonitor.Part.Probe probe;
        /** Null unless the chunk must undo writes that it repeats. */
        private final Savepoint beginning;
        private BatchPosition.Chunk own;
        /** What the connection's count of writes would be if only the wrapped writer had written. */
        private long expectedWrites;
        private boolean hasOtherWrites;
        private boolean hasFailedWriter;
        /** Of one call of the writer, and of all that have returned. */
        private int mostItems;
        private int writtenItems;
        private boolean hasEndedWork;
        private String looseKey;
        private JobRow looseRow;

        private Chunk(Connection connection) throws SQLException {
            this.connection = connection;
            probe = counts.open(connection);
            beginning = isReplay && period.mustGoOn() ? connection.setSavepoint() : null;
            expectedWrites = Interceptor.countWrites(connection);
        }

        /** Gives the step a position. */
        public BatchPosition.Chunk items() {
            own = own != null ? own : openItems(connection).new Chunk();
            return own;
        }

        /** Calls the wrapped writer. The framework's buffered writes are sent, where it matters whose they are. */
        public void write(int count, JobPeriod.Action writer, Runnable flush, BooleanSupplier hasBuffered)
                throws Exception {
            mostItems = Math.max(mostItems, count);
            if (isReplay) {
                flush.run();
            }
            long before = Interceptor.countWrites(connection);
            boolean hadBuffered = hasBuffered.getAsBoolean();
            try {
                writer.run();
                writtenItems += count;
                if (isReplay) {
                    flush.run();
                }
            } catch (Exception error) {
                hasFailedWriter |= Interceptor.countWrites(connection) != before
                        || !hadBuffered && hasBuffered.getAsBoolean();
                throw error;
            } finally {
                expectedWrites += Interceptor.countWrites(connection) - before;
            }
        }

        /** Whether it still matters what this transaction writes. */
        public boolean isWatched() {
            return !hasEndedWork && (probe.isProbing() || probe.mayAsk() || hasEarlierItems || otherCommits > 0);
        }

        /** Comes after the user's writes have been flushed, and before Batch writes its own tables. Idempotent. */
        public void endWork() throws SQLException {
            if (!hasEndedWork) {
                noteWrites();
                probe.noteWrites(Interceptor.mayHaveWritten(connection));
                probe.noteTables(false);
                if (beginning != null && hasOtherWrites && own != null && !own.hasAdded()) {
                    connection.rollback(beginning);
                    hasOtherWrites = false;
                    period.batch().doubt(Say.REPLAY_DIFFERS.of("the step '" + name + "' read the items of an earlier "
                            + "attempt again, and what a processor or listener wrote in those chunks was rolled back. "
                            + "That can lose such writes only if the chunk size has changed"));
                }
            }
        }

        public void beforeCommit() throws SQLException {
            endWork();
            if (repeatsWrite()) {
                period.misfit("the step '" + name + "' writes outside a LeasedWriter, which continuing would repeat");
            }
            if (hasFailedWriter) {
                judgeFailedWriter();
            }
            boolean isApart = !hasWritten && otherCommits > 0;
            if (isApart) {
                probe.noteWritesApart();
            }
            if (period.defers(false)) {
                probe.noteUncompared();
            }
            if (own != null && !isApart) {
                own.beforeCommit(connection, own.hasAdded() ? probe.measure(false) : null);
            } else if (isApart || Interceptor.mayHaveWritten(connection)) {
                addLooseRow(probe.measure(false));
            }
            if (own != null || isApart || Interceptor.mayHaveWritten(connection)) {
                period.beforeCommit(name, false);
            }
        }

        public void end(boolean hasCommitted) {
            period.batch().leave();
            if (hasCommitted) {
                probe.committed();
                isUncounted = true;
                hasAdvanced |= own != null && own.hasAdded();
            } else {
                noteWrites();
                if (repeatsWrite() || !hasWritten && otherCommits > ChunkLoop.AUDIT_COMMITS) {
                    period.batch().noteTear();
                }
            }
            if (own != null) {
                own.end(hasCommitted);
            }
            if (hasCommitted && own == null) {
                held.record().batchChunks.merge(Wire.reason(name, NAME_CHARACTERS), 1L, Long::sum);
            }
            if (hasCommitted && looseRow != null) {
                loose = PartNote.of(looseRow);
                period.committed(looseKey, looseRow);
            } else if (hasCommitted && loose != null && own == null) {
                period.afterChunk();
            }
        }

        /** The next attempt gets past a passing error. An item that it skips again would stop the job for good. */
        private void judgeFailedWriter() {
            String reason = Say.WRITER_REPEATS.of(name);
            boolean isAgain = acceptsFailedWriter || held.run().attempt() > 1 && !hasAdvanced;
            if (period.isStrict() || !isAgain || writtenItems >= mostItems) {
                throw new NotCommittedException(held.run() + ": " + reason, null);
            }
            acceptsFailedWriter = true;
            probe.noteRepeat(reason);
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
            return hasOtherWrites && (isReplay || hasEarlierItems && own == null);
        }

        /** One row is enough, and one more each when the step first writes, finds rows, or uses another table. */
        private void addLooseRow(PartNote note) throws SQLException {
            if (loose == null || note.wrote() && !loose.wrote() || note.hasRows() && !loose.hasRows()
                    || !note.touched().equals(loose.touched()) || note.uncompared() && !loose.uncompared()) {
                long fence = held.run().fence();
                looseKey = Wire.reason(name, NAME_CHARACTERS) + " @" + fence + "."
                        + period.batch().nextLooseNumber();
                looseRow = held.history().add(connection, looseKey,
                        JobRow.of(fence, 1, RowState.Part.WROTE_APART).noting(note));
            }
        }
    }
}
