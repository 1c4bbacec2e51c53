package leasehold.internal.job.store;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Collectors;
import javax.sql.DataSource;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import leasehold.LeaseScope;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/**
 * What a period has committed, as the database of its output records it. Each write names the fence that it expects, so
 * the database refuses an attempt that has a successor.
 *
 * @param run {@code kind/job/period}, or {@code kind/job} for what concerns a job as a whole
 */
public record JobStore(JobHooks hooks, JobTable table, Transactions transactions, String run) {
    /** The row with this key in the column {@code part} stands for the whole period. */
    public static final String PERIOD = "";

    public interface Statements {
        void run(Connection connection) throws SQLException;
    }

    public interface Reading<T> {
        T read(Connection connection) throws SQLException;
    }

    /** Returns the store of another run in the same database. */
    public JobStore ofRun(String other) {
        return new JobStore(hooks, table, transactions, other);
    }

    /** Returns the store of one of this job's periods. */
    public JobStore ofPeriod(String period) {
        return ofRun(run + "/" + period);
    }

    /** Returns the store whose only row has this period's {@link ReleaseNote}. */
    public JobStore ofReleaseNote() {
        return ofRun(run.replaceFirst("/", "/~released/"));
    }

    /** Returns a store for transactions in another database, such as the one with the guards. */
    public JobStore inDatabase(DataSource database) {
        return new JobStore(hooks, table, new JdbcTransactions(database), run);
    }

    /** Returns the run's {@code kind/job}. */
    public String job() {
        return String.join("/", List.of(run.split("/")).subList(0, 2));
    }

    public String kind() {
        return run.split("/")[0];
    }

    public String periodName() {
        return run.split("/", 3)[2];
    }

    /** Runs one transaction, whose commit the lease checks unless it is null. A checked exception is wrapped. */
    public void transact(Lease lease, Transactions.Work work) {
        var scope = lease == null ? null : new LeaseScope(lease);
        boolean hasCommitted = false;
        try (scope) {
            transactions.run(lease, work, hooks.isInTestTransaction());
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
            throw Reason.quote(error).prepend(run + ": a transaction of the job failed: ").toException(error);
        } finally {
            table.ended(hasCommitted);
        }
    }

    /** Runs one transaction that needs no lease. */
    public void transactUnleased(Statements statements) {
        transact(null, transaction -> statements.run(transaction.connection()));
    }

    /** Runs one transaction that needs no lease, and returns its result. */
    public <T> T query(Reading<T> reading) {
        var result = new AtomicReference<T>();
        transactUnleased(connection -> result.set(reading.read(connection)));
        return result.get();
    }

    /** Returns all rows of the run, by part. */
    public Map<String, JobRow> read() {
        return query(connection -> table.read(connection, run));
    }

    /** Returns the period's own row, or null if it has none. */
    public JobRow readPeriod() {
        return read().get(PERIOD);
    }

    /** Returns the period's own row as an open transaction sees it, or null. */
    public JobRow readPeriod(Connection connection) throws SQLException {
        return table.readPeriods(connection, List.of(run)).get(run);
    }

    /** Returns all rows of the run. If leasehold_job is missing, it creates the table and returns null. */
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

    /**
     * Creates the missing tables, whose columns the map has by name. If the login may not create them, one error has
     * all the statements, so that a DBA is asked only once.
     */
    public void createTables(Map<String, String> definitions) {
        List<LeaseException> refusals = new ArrayList<>();
        new TreeMap<>(definitions).forEach((name, columns) -> {
            try {
                createTable(name, columns);
            } catch (LeaseException refusal) {
                refusals.add(refusal);
            }
        });
        if (!refusals.isEmpty()) {
            String message = refusals.stream().map(Throwable::getMessage).collect(Collectors.joining("; "));
            throw new LeaseException(message, refusals.get(0).getCause());
        }
    }

    /** Creates the table unless it exists. */
    public void createTable(String name, String columns) {
        try {
            requireTable(name);
            return;
        } catch (LeaseException error) {
            if (!JobTable.isMissing(error.getCause())) {
                throw error;
            }
        }
        var statement = new AtomicReference<>("");
        Throwable refusal = null;
        try {
            transactUnleased(connection -> {
                statement.set(JobTable.definition(name, columns, Dialect.of(connection)));
                Dialect.query(connection, statement.get());
            });
        } catch (LeaseException error) { // Another host may have been faster.
            Link.LOG.debug("{}", error.getMessage());
            refusal = error.getCause();
        }
        try {
            requireTable(name);
        } catch (LeaseException error) {
            Throwable cause = refusal != null ? refusal : error.getCause();
            throw new LeaseException(run + " cannot use the table " + name + ": " + cause.getMessage()
                    + ". Run 'leasectl apply', or create the table and grant SELECT, INSERT, UPDATE and DELETE on it: "
                    + statement.get(), error.getCause());
        }
    }

    private void requireTable(String name) {
        transactUnleased(connection -> Dialect.query(connection, "SELECT 1 FROM " + name + " LIMIT 0"));
    }

    /** Returns the plan of one of this job's periods, or null unless that period has finished. */
    public Plan readFinishedPlan(String period) {
        try {
            JobRow row = ofPeriod(period).readPeriod();
            return row != null && row.is(RowState.Period.FINISHED) ? Plan.of(row) : null;
        } catch (LeaseException error) {
            if (!JobTable.isMissing(error.getCause())) {
                throw error;
            }
            return null;
        }
    }

    /** Returns this period's plan as an open transaction sees it, or null unless the period has finished. */
    public Plan readFinishedPlan(Connection connection) throws SQLException {
        JobRow row = table.exists(connection) ? readPeriod(connection) : null;
        return row != null && row.is(RowState.Period.FINISHED) ? Plan.of(row) : null;
    }

    /** Tells whether a restore has replaced every table but leasehold_job since the period's last attempt. */
    public boolean isLeftOver() {
        return query(connection -> table.isLeftOver(connection, run));
    }

    /** Writes the period's row unless another host has changed it from {@code last}, which is null for no row. */
    public void writeUnleased(JobRow last, JobRow next) {
        try {
            transactUnleased(connection -> {
                if (last == null) {
                    table.insert(connection, run, PERIOD, next);
                } else {
                    table.replace(connection, run, PERIOD, last, next);
                }
            });
        } catch (LeaseException error) {
            boolean wasInsertedByOther = last == null && readPeriod() != null;
            if (!wasInsertedByOther) {
                throw error;
            }
        }
    }

    /** Records what the coordinator has told of the period, without a lease. */
    public void mark(RowState.Period state) {
        JobRow period = readPeriod();
        writeUnleased(period, period == null ? JobRow.of(0, 0, state) : period.next(state));
    }

    /**
     * Gives all rows this fence, and returns them. Afterwards no earlier attempt can commit a chunk. It waits for the
     * chunks that are committing.
     */
    public Map<String, JobRow> takeOver(long fence) {
        boolean isNew = !read().containsKey(PERIOD);
        transactUnleased(connection -> {
            if (isNew) {
                table.insert(connection, run, PERIOD, JobRow.of(fence, 0, RowState.Period.WORKING));
            } else if (!table.raiseFence(connection, run, PERIOD, fence)) {
                throw takenOverError(fence);
            }
            table.noteTables(connection, run);
        });
        Map<String, JobRow> rows = read();
        transactUnleased(connection -> {
            // Each row is updated by its key, because a range would wait for a paused holder's open chunk.
            for (String part : rows.keySet()) {
                table.raiseFence(connection, run, part, fence);
            }
        });
        Map<String, JobRow> taken = read();
        if (!taken.containsKey(PERIOD) || taken.values().stream().anyMatch(row -> row.fence() != fence)) {
            throw takenOverError(fence);
        }
        return taken;
    }

    /** Inserts a part's row, and returns it. Throws if a later attempt has taken the period over. */
    public JobRow add(Connection connection, String part, JobRow row) throws SQLException {
        if (!table.lock(connection, run, PERIOD, row.fence())) {
            throw takenOverError(row.fence());
        }
        table.insert(connection, run, part, row);
        return row;
    }

    /** Replaces a row, and returns {@code next}. Throws unless the row is still {@code last}. */
    public JobRow replace(Connection connection, String part, JobRow last, JobRow next) throws SQLException {
        if (!table.replace(connection, run, part, last, next)) {
            throw takenOverError(last.fence());
        }
        return next;
    }

    /**
     * Records that the coordinator has finished the run, under whatever fence. Returns false, and changes nothing, if
     * the record does not show the period as complete or finished.
     */
    public boolean markFinished() {
        JobRow period = readPeriod();
        if (period == null) {
            return false;
        }
        if (period.is(RowState.Period.COMPLETE)) {
            writeUnleased(period, period.next(RowState.Period.FINISHED));
            return true;
        }
        return period.is(RowState.Period.FINISHED);
    }

    public LeaseLostException takenOverError(long fence) {
        return new LeaseLostException(Messages.RECORD_TAKEN_OVER.of(run, fence, JobTable.NAME), null);
    }
}
