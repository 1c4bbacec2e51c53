package leasehold.internal.job.store;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import javax.sql.DataSource;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import leasehold.LeaseScope;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.link.Link;
import leasehold.internal.text.Say;

/**
 * What a period has committed, as the database of its output records it. Each write names the fence that it expects, so
 * the database refuses an attempt that has a successor.
 *
 * @param run the label of the period's run
 */
public record JobStore(JobHooks backend, JobTable table, Transactions transactions, String run) {
    /** The part whose row stands for the whole period. */
    public static final String PERIOD = "";

    /** That of another run in the same database. */
    public JobStore of(String other) {
        return new JobStore(backend, table, transactions, other);
    }

    /** The row that has what this period's releases have noted. */
    public JobStore ofReleaseNote() {
        return of(releaseNoteOf(run));
    }

    public static String releaseNoteOf(String run) {
        return run.replaceFirst("/", "/~released/");
    }

    /** For transactions in another database, such as that of the guards. */
    public JobStore in(DataSource database) {
        return new JobStore(backend, table, new JdbcTransactions(database), run);
    }

    /** As {@code kind/job}. */
    public String job() {
        return String.join("/", List.of(run.split("/")).subList(0, 2));
    }

    /** One transaction, which the lease checks unless it is null. A checked exception is wrapped. */
    public void transact(Lease lease, Transactions.Work work) {
        var scope = lease == null ? null : new LeaseScope(lease);
        boolean hasCommitted = false;
        try (scope) {
            transactions.run(lease, work, backend.isInTestTransaction());
            hasCommitted = true;
        } catch (Exception error) {
            SQLException refusal = error instanceof LeaseException ? null : Attempt.refusalIn(error);
            if (refusal != null) {
                throw new LeaseLostException("a fenced table refused " + run + ", whose rows need job.fence(): "
                        + refusal.getMessage(), error);
            }
            if (error instanceof RuntimeException unchecked) {
                throw unchecked;
            }
            if (error instanceof InterruptedException) {
                Thread.currentThread().interrupt();
            }
            throw new LeaseException(run + ": a transaction of the job failed: " + error, error);
        } finally {
            table.ended(hasCommitted);
        }
    }

    public Map<String, JobRow> read() {
        Map<String, JobRow> rows = new TreeMap<>();
        transact(null, open -> rows.putAll(table.read(open.connection(), run)));
        return rows;
    }

    /** Null if there is none. */
    public JobRow readPeriod() {
        return read().get(PERIOD);
    }

    /** Null if the table did not exist. */
    public Map<String, JobRow> readOrCreate() {
        try {
            return read();
        } catch (LeaseException error) {
            if (!JobTable.isMissing(error.getCause())) {
                throw error;
            }
        }
        createTable(JobTable.NAME, JobTable.COLUMNS);
        Map<String, JobRow> rows = read();
        return rows.isEmpty() ? null : rows;
    }

    /** Returns whether it was missing. */
    public boolean createTable(String name, String columns) {
        Runnable probe = () -> transact(null,
                open -> Dialect.query(open.connection(), "SELECT 1 FROM " + name + " LIMIT 0"));
        try {
            probe.run();
            return false;
        } catch (LeaseException error) {
            if (!JobTable.isMissing(error.getCause())) {
                throw error;
            }
        }
        var statement = new StringBuilder();
        Throwable refusal = null;
        try {
            transact(null, open -> Dialect.query(open.connection(),
                    statement.append(JobTable.definition(name, columns, Dialect.of(open.connection()))).toString()));
        } catch (LeaseException error) { // another host may have been faster
            Link.LOG.debug("{}", error.getMessage());
            refusal = error.getCause();
        }
        try {
            probe.run();
            return true;
        } catch (LeaseException error) {
            throw new LeaseException(run + " cannot use the table " + name + ": "
                    + (refusal != null ? refusal : error.getCause()).getMessage()
                    + ". Run 'leasectl apply', or create the table and grant SELECT, INSERT, UPDATE and DELETE on it: "
                    + statement, error.getCause());
        }
    }

    /** Null unless the period has finished. */
    public Plan readFinishedPlan(String period) {
        try {
            JobRow row = of(run + "/" + period).readPeriod();
            return row != null && row.is(RowState.Period.FINISHED) ? Plan.of(row) : null;
        } catch (LeaseException error) {
            if (!JobTable.isMissing(error.getCause())) {
                throw error;
            }
            return null;
        }
    }

    public boolean isLeftOver() {
        boolean[] isLeftOver = {false};
        transact(null, open -> isLeftOver[0] = table.isLeftOver(open.connection(), run));
        return isLeftOver[0];
    }

    /** Writes the period's row unless another host has changed it from {@code last}, which is null for no row. */
    public void writeUnleased(JobRow last, JobRow next) {
        try {
            transact(null, open -> {
                if (last == null) {
                    table.insert(open.connection(), run, PERIOD, next);
                } else {
                    table.replace(open.connection(), run, PERIOD, last, next);
                }
            });
        } catch (LeaseException error) {
            if (last != null || readPeriod() == null) {
                throw error;
            }
        }
    }

    /** Records what the coordinator has told of the period, without a lease. */
    public void mark(RowState.Period state) {
        JobRow period = readPeriod();
        writeUnleased(period, period == null ? JobRow.of(0, 0, state) : period.next(state));
    }

    /** Afterwards no earlier attempt can commit a chunk. It waits for those that are committing one. */
    public Map<String, JobRow> takeOver(long fence) {
        boolean isNew = !read().containsKey(PERIOD);
        transact(null, open -> {
            if (isNew) {
                table.insert(open.connection(), run, PERIOD, JobRow.of(fence, 0, RowState.Period.WORKING));
            } else if (!table.raiseFence(open.connection(), run, PERIOD, fence)) {
                throw lost(fence);
            }
            table.noteTables(open.connection(), run);
        });
        Map<String, JobRow> rows = read();
        transact(null, open -> {
            for (String part : rows.keySet()) { // by key, because a range would wait for a paused holder's open chunk
                table.raiseFence(open.connection(), run, part, fence);
            }
        });
        Map<String, JobRow> taken = read();
        if (!taken.containsKey(PERIOD) || taken.values().stream().anyMatch(row -> row.fence() != fence)) {
            throw lost(fence);
        }
        return taken;
    }

    /** Returns the row. Refused if the period has a higher fence. */
    public JobRow add(Connection connection, String part, JobRow row) throws SQLException {
        if (!table.lock(connection, run, PERIOD, row.fence())) {
            throw lost(row.fence());
        }
        table.insert(connection, run, part, row);
        return row;
    }

    /** Returns {@code next}. Refused unless the row is still {@code last}. */
    public JobRow replace(Connection connection, String part, JobRow last, JobRow next) throws SQLException {
        if (!table.replace(connection, run, part, last, next)) {
            throw lost(last.fence());
        }
        return next;
    }

    /** Whether the period is complete. Under any fence, because the coordinator has finished the run. */
    public boolean markFinished() {
        JobRow period = readPeriod();
        if (period != null && period.is(RowState.Period.COMPLETE)) {
            writeUnleased(period, period.next(RowState.Period.FINISHED));
        }
        return period != null && (period.is(RowState.Period.COMPLETE) || period.is(RowState.Period.FINISHED));
    }

    public LeaseLostException lost(long fence) {
        return new LeaseLostException(Say.RECORD_TAKEN_OVER.of(run, fence, JobTable.NAME), null);
    }
}
