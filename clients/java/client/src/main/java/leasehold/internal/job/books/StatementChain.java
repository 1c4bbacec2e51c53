package leasehold.internal.job.books;

import java.sql.Connection;
import java.sql.SQLException;
import leasehold.NotCommittedException;
import leasehold.internal.basis.Query;
import leasehold.internal.job.store.BookTables;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PayeeRange;
import leasehold.internal.job.store.RowState;
import leasehold.internal.job.store.StoredJson;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/**
 * The row {@code kind/~books/job} of leasehold_job. The statements of a job form a chain, in the order in which they
 * were first written, and the row names its end.
 */
public final class StatementChain {
    private static final JobRow EMPTY = JobRow.of(0, 0, RowState.Period.FINISHED);

    private final String job;
    private final JobStore store;
    private final JobRow row;

    /** The store is that of the job, or of any of its periods. */
    public StatementChain(Connection connection, JobStore ofJob) throws SQLException {
        job = ofJob.job();
        store = ofJob.ofRun(job.replaceFirst("/", "/~books/"));
        JobRow stored = store.readPeriod(connection);
        row = stored == null ? EMPTY : stored;
    }

    /** Returns null before the job's first statement. */
    public String lastPeriod() {
        return StoredJson.positionOf(row).path("last").textValue();
    }

    /**
     * Returns a query for the payees whose overpayment a later period has taken, and who still owe at the chain's end.
     * It returns null if the period is that end.
     */
    public Query laterDebtors(Connection connection, String period, PayeeRange payees) throws SQLException {
        if (lastPeriod() == null || lastPeriod().equals(period)) {
            return null;
        }
        BookTables books = store.hooks().bookTables();
        Query debts = books.entries().debtsAfter(connection, job, period);
        return books.statements().owing(connection, job + "/" + lastPeriod(), debts, payees);
    }

    /** Returns how many statements had been written when the row was read, including those of redos. */
    long writes() {
        return row.commits();
    }

    /** Locks the row until the commit. Throws if another period has changed it since it was read. */
    void claim(Connection connection, String lastPeriod) throws SQLException {
        store.table().insertIfAbsent(connection, store.run(), JobStore.PERIOD, EMPTY);
        JobRow next = row.next(RowState.Period.FINISHED, Wire.object().put("last", lastPeriod).toString());
        if (!store.table().replace(connection, store.run(), JobStore.PERIOD, row, next)) {
            throw new NotCommittedException(Messages.BOOKS_CHANGED.of(job), null);
        }
    }
}
