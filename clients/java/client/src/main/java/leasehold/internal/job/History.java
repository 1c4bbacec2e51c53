package leasehold.internal.job;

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
public record History(JobHooks backend, Table table, Transactions transactions, String run) {
    /** The part whose row stands for the whole period. */
    static final String PERIOD = "";

    /** That of another run in the same database. */
    public History of(String other) {
        return new History(backend, table, transactions, other);
    }

    /** The row that has what this period's releases have noted. */
    History ofReleaseNote() {
        return of(releaseNoteOf(run));
    }

    public static String releaseNoteOf(String run) {
        return run.replaceFirst("/", "/~released/");
    }

    /** For transactions in another database, such as that of the guards. */
    History in(DataSource database) {
        return new History(backend, table, new JdbcTransactions(database), run);
    }

    /** As {@code kind/job}. */
    String job() {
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

    Map<String, Row> read() {
        Map<String, Row> rows = new TreeMap<>();
        transact(null, open -> rows.putAll(table.read(open.connection(), run)));
        return rows;
    }

    /** Null if there is none. */
    public Row readPeriod() {
        return read().get(PERIOD);
    }

    /** Null if the table did not exist. */
    public Map<String, Row> readOrCreate() {
        try {
            return read();
        } catch (LeaseException error) {
            if (!Table.isMissing(error.getCause())) {
                throw error;
            }
        }
        createTable(Table.NAME, Table.COLUMNS);
        Map<String, Row> rows = read();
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
            if (!Table.isMissing(error.getCause())) {
                throw error;
            }
        }
        var statement = new StringBuilder();
        Throwable refusal = null;
        try {
            transact(null, open -> Dialect.query(open.connection(),
                    statement.append(Table.definition(name, columns, Dialect.of(open.connection()))).toString()));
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
            Row row = of(run + "/" + period).readPeriod();
            return row != null && row.is(State.Whole.FINISHED) ? Plan.of(row) : null;
        } catch (LeaseException error) {
            if (!Table.isMissing(error.getCause())) {
                throw error;
            }
            return null;
        }
    }

    boolean isLeftOver() {
        boolean[] isLeftOver = {false};
        transact(null, open -> isLeftOver[0] = table.isLeftOver(open.connection(), run));
        return isLeftOver[0];
    }

    /** Writes the period's row unless another host has changed it from {@code last}, which is null for no row. */
    public void writeUnleased(Row last, Row next) {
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
    void mark(State.Whole state) {
        Row period = readPeriod();
        writeUnleased(period, period == null ? Row.of(0, 0, state) : period.next(state));
    }

    /** Afterwards no earlier attempt can commit a chunk. It waits for those that are committing one. */
    Map<String, Row> takeOver(long fence) {
        boolean isNew = !read().containsKey(PERIOD);
        transact(null, open -> {
            if (isNew) {
                table.insert(open.connection(), run, PERIOD, Row.of(fence, 0, State.Whole.WORKING));
            } else if (!table.raiseFence(open.connection(), run, PERIOD, fence)) {
                throw lost(fence);
            }
            table.noteTables(open.connection(), run);
        });
        Map<String, Row> rows = read();
        transact(null, open -> {
            for (String part : rows.keySet()) { // by key, because a range would wait for a paused holder's open chunk
                table.raiseFence(open.connection(), run, part, fence);
            }
        });
        Map<String, Row> taken = read();
        if (!taken.containsKey(PERIOD) || taken.values().stream().anyMatch(row -> row.fence() != fence)) {
            throw lost(fence);
        }
        return taken;
    }

    /** Returns the row. Refused if the period has a higher fence. */
    Row add(Connection connection, String part, Row row) throws SQLException {
        if (!table.lock(connection, run, PERIOD, row.fence())) {
            throw lost(row.fence());
        }
        table.insert(connection, run, part, row);
        return row;
    }

    /** Returns {@code next}. Refused unless the row is still {@code last}. */
    Row replace(Connection connection, String part, Row last, Row next) throws SQLException {
        if (!table.replace(connection, run, part, last, next)) {
            throw lost(last.fence());
        }
        return next;
    }

    /** Whether the period is complete. Under any fence, because the coordinator has finished the run. */
    boolean markFinished() {
        Row period = readPeriod();
        if (period != null && period.is(State.Whole.COMPLETE)) {
            writeUnleased(period, period.next(State.Whole.FINISHED));
        }
        return period != null && (period.is(State.Whole.COMPLETE) || period.is(State.Whole.FINISHED));
    }

    LeaseLostException lost(long fence) {
        return new LeaseLostException(Say.RECORD_TAKEN_OVER.of(run, fence, Table.NAME), null);
    }
}
