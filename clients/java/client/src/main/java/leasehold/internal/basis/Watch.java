package leasehold.internal.basis;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import javax.sql.DataSource;
import leasehold.LeaseException;
import leasehold.NotCommittedException;
import leasehold.internal.jdbc.Borrowed;
import leasehold.internal.jdbc.Database;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;

/** A watched query of one attempt, in one database. Each reading looks where the first one did. Thread-safe. */
public final class Watch {
    // A missing table, column, function, schema or privilege.
    private static final Pattern NOT_THERE = Pattern.compile("42...|3[DF]000");
    private static final int DEADLOCK_S = 2;
    private static final int LOCK_TIMEOUT_MYSQL = 1205;

    private final Query query;
    private final DataSource source;
    private final Database database;
    /** Null unless the work reads a replica. */
    private final Watch replica;
    /** Whether it is meant for the run's own database, wherever the work finds that. */
    private final boolean followsWork;
    private volatile Dialect dialect;
    private volatile String address;
    private volatile String schema;
    private volatile String first;
    private volatile List<String> columns = List.of();
    private volatile long firstDigestMs;
    private volatile boolean isFast;

    public Watch(Query query, DataSource source, DataSource replica, boolean followsWork) {
        this.query = query;
        this.source = source;
        this.followsWork = followsWork;
        this.replica = replica == null ? null : new Watch(query, replica, null, false);
        database = new Database(source);
    }

    /** Makes the following digests fast, if each of the query's servers has that form. */
    public void preferFastForm() {
        Borrowed.Work<Boolean> isAvailable = connection -> FastDigest.isAvailable(query, connection);
        isFast = read(isAvailable) && (replica == null || replica.read(isAvailable));
    }

    /** Takes the text that later ones must equal. Null while the replica gives another. */
    String take() {
        first = read(connection -> {
            long began = Link.now();
            String text = digestWithColumns(connection);
            firstDigestMs = Link.now() - began;
            return text;
        });
        return replica == null || first.equals(replica.read(this::digest)) ? first : null;
    }

    /** In the form that a job stores. */
    public String digestNow() {
        return FastDigest.toStored(read(this::digestWithColumns));
    }

    /** Returns the names of the result's columns, as {@link #take} or {@link #digestNow} has found them. */
    public List<String> columns() {
        return columns;
    }

    /** Returns a watch of these of its columns, or null if it lacks one. */
    public Watch narrowedTo(List<String> wanted) {
        Query narrower = Columns.narrow(query, dialect, columns, wanted);
        if (narrower == null) {
            return null;
        }
        var narrowed = new Watch(narrower, source, null, false);
        narrowed.isFast = isFast;
        return narrowed;
    }

    /** Whether an earlier release would store that digest for the present rows, under a driver's wrapper. */
    public boolean hasWrappedDigest(String digest) {
        String text = read(query::readAsWrapped);
        return text != null && Digests.hash(text).equals(digest);
    }

    String first() {
        return first;
    }

    long firstDigestMs() {
        return firstDigestMs;
    }

    String readOld() {
        return read(query::readOld);
    }

    boolean isUnchanged() {
        return first.equals(read(this::digest)) && (replica == null || first.equals(replica.read(this::digest)));
    }

    /** A migration that waits for the work's open transaction blocks this query, and the application behind it. */
    boolean isUnchangedBesideWork() {
        try {
            return first.equals(read(this::digest, DEADLOCK_S))
                    && (replica == null || first.equals(replica.read(this::digest)));
        } catch (LeaseException error) {
            if (error.getCause() instanceof SQLException sql
                    && (sql.getErrorCode() == LOCK_TIMEOUT_MYSQL || "55P03".equals(sql.getSQLState()))) {
                throw new NotCommittedException(Messages.MIGRATION_FIRST.of(query), error);
            }
            throw error;
        }
    }

    /**
     * The work may have changed its session's schema, or been routed to another database, where the same names mean
     * other tables. Then the query must give the same rows there too, unless it has no meaning there.
     */
    boolean isSameFor(Connection work) throws SQLException {
        if (Dialect.of(work) != dialect
                || (Dialect.addressOf(work).equals(address) ? Dialect.schemaOf(work).equals(schema) : !followsWork)) {
            return true;
        }
        boolean mayAbort = dialect == Dialect.POSTGRESQL
                && (!work.getAutoCommit() || "OPEN".equals(Dialect.stateOf(work)));
        if (mayAbort) {
            Dialect.query(work, "SAVEPOINT leasehold_watch");
        }
        try {
            return first.equals(digest(work));
        } catch (SQLException error) {
            if (!isMeaningless(error)) {
                throw error;
            }
            return true;
        } finally {
            if (mayAbort) {
                Dialect.query(work, "ROLLBACK TO leasehold_watch; RELEASE leasehold_watch");
            }
        }
    }

    static boolean isMeaningless(Throwable error) {
        return error instanceof SQLException sql && NOT_THERE.matcher(String.valueOf(sql.getSQLState())).matches();
    }

    @Override
    public String toString() {
        return "the watched query " + query;
    }

    private String digest(Connection connection) throws SQLException {
        return isFast ? FastDigest.read(query, connection) : query.read(connection);
    }

    private String digestWithColumns(Connection connection) throws SQLException {
        if (query.asSubquery(connection) != null) {
            columns = Columns.read(query, connection);
            return digest(connection);
        }
        List<String> names = new ArrayList<>();
        String text = query.readRows(connection, names);
        columns = names;
        return text;
    }

    private <T> T read(Borrowed.Work<T> reading) {
        return read(reading, 0);
    }

    /** In a new transaction, which waits that long for a table's lock; 0 stands for the session's limit. */
    private <T> T read(Borrowed.Work<T> reading, int lockSeconds) {
        try (Borrowed borrowed = address == null ? database.borrowLikeWork() : database.borrow(false)) {
            if (address == null) {
                dialect = Dialect.of(borrowed.connection);
                schema = Dialect.schemaOf(borrowed.connection);
                address = Dialect.addressOf(borrowed.connection);
            } else if (address.equals(Dialect.addressOf(borrowed.connection))) {
                borrowed.enter(schema);
            } else {
                throw new SQLException("its DataSource now leads to another database than at the start", "3D000");
            }
            if (lockSeconds > 0) {
                borrowed.limitLockWait(lockSeconds);
            }
            return reading.on(borrowed.connection);
        } catch (SQLException error) {
            throw new LeaseException("cannot read " + this + ": " + error.getMessage(), error);
        }
    }
}
