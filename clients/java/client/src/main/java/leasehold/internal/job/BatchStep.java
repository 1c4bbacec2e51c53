package leasehold.internal.job;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import leasehold.LeaseException;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/**
 * A step of Spring Batch in one attempt. Each of its transactions commits together with the step's position or, if its
 * writer has none, with a row that makes a later attempt start over. Thread-safe.
 */
public final class BatchStep {
    private static final int NAME_CHARACTERS = 100;

    private final Period period;
    private final String name;
    private final Counts.Part counts;
    /** Null until a LeasedWriter has been called. */
    private volatile Items items;
    /** What the step's last row without a position says. Null if it has none. */
    private volatile Note loose;
    private volatile boolean isUncounted;

    BatchStep(Period period, String name) {
        this.period = period;
        this.name = name;
        counts = period.counts.new Part(period.record.parts.get(name));
    }

    /** Comes before the transaction's first statement. */
    public Chunk begin(Connection connection) throws SQLException {
        return new Chunk(connection);
    }

    /** Batch does not say which chunk is the last, so the output is counted after the step. */
    void end() {
        if (isUncounted && period.declared.output().isDeclared() && period.halt.get() == null) {
            isUncounted = false;
            try {
                Counts.Part.Probe[] probe = {null};
                Chunks.transact(period.history, period.run,
                        (open, scope) -> (probe[0] = counts.open(open.connection())).measure(true));
                probe[0].committed();
            } catch (LeaseException error) { // Batch must still record the step, and the attempt's end counts again
                Link.LOG.warn("{}", error.getMessage());
            }
        }
    }

    boolean hasCaughtUp() {
        return items == null || items.hasCaughtUp();
    }

    private synchronized Items openItems(Connection connection) {
        if (items == null) {
            period.admit(Steps.Step.ofKey(name), List.of(name), connection);
            items = new Items(period, name, period.record.parts.get(name));
            period.named.add(name);
        }
        return items;
    }

    /** One transaction. */
    public final class Chunk {
        private final Connection connection;
        private final Counts.Part.Probe probe;
        private Items.Chunk own;
        private boolean hasEndedWork;
        private String looseKey;
        private Row looseRow;

        private Chunk(Connection connection) throws SQLException {
            this.connection = connection;
            probe = counts.open(connection);
        }

        /** Gives the step a position. */
        public Items.Chunk items() {
            own = own != null ? own : openItems(connection).new Chunk();
            return own;
        }

        /** Whether it still matters if this transaction changes a row. */
        public boolean isProbing() {
            return !hasEndedWork && probe.isProbing();
        }

        /** Comes after the user's writes have been flushed, and before Batch writes its own tables. Idempotent. */
        public void endWork() throws SQLException {
            if (!hasEndedWork) {
                hasEndedWork = true;
                probe.noteWrites(Interceptor.mayHaveWritten(connection));
            }
        }

        public void beforeCommit() throws SQLException {
            endWork();
            if (own != null) {
                own.beforeCommit(connection, own.hasAdded() ? probe.measure(false) : null);
            } else if (Interceptor.mayHaveWritten(connection)) {
                addLooseRow(probe.measure(false));
            }
        }

        public void end(boolean hasCommitted) {
            if (hasCommitted) {
                probe.committed();
                isUncounted = true;
            }
            if (own != null) {
                own.end(hasCommitted);
            } else if (hasCommitted && looseRow != null) {
                loose = Note.of(looseRow);
                period.committed(looseKey, looseRow);
            } else if (hasCommitted && loose != null) {
                period.history.backend().afterChunk(period.history.run());
            }
        }

        /** One row is enough, and one more each when the step first writes, and first finds rows of the period. */
        private void addLooseRow(Note note) throws SQLException {
            if (loose == null
                    || note != null && (note.wrote() && !loose.wrote() || note.hasRows() && !loose.hasRows())) {
                long fence = period.run.fence();
                looseKey = Wire.reason(name, NAME_CHARACTERS) + " @" + fence + "." + period.looseRows.incrementAndGet();
                looseRow = period.history.add(connection, looseKey,
                        Row.of(fence, 1, State.Part.WROTE_APART).noting(note));
            }
        }
    }
}
