package leasehold.internal.basis;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collection;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import leasehold.Permit;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.jdbc.Borrowed;
import leasehold.internal.jdbc.Database;
import leasehold.internal.jdbc.Dialect;

/** Calls lease_guard.verify, whose verdict holds until the end of the transaction that it is called in. */
public final class Verifier {
    private static final int BEGINNINGS = 5; // each fails only if a renewal falls between two statements
    // Drivers put their own words before the database's message.
    private static final Pattern CAUSE =
            Pattern.compile("\\b(changed|expired|superseded|revoked|ended|lost|incomplete)\\b");

    volatile boolean hasFailedOver;
    /** Null in another process than the holder's, which asks whichever guard it meets. */
    final Guards guards;
    private final Attempt attempt;
    private final Database database;

    Verifier(Attempt attempt, Database database, Guards guards) {
        this.attempt = attempt;
        this.database = database;
        this.guards = guards;
    }

    /** In a database without a guard, only the gate can check a permit. */
    public static void verify(Permit permit, Connection connection) throws SQLException {
        String cause = Guards.existIn(connection)
                ? verify(connection, permit.fence(), permit.claimId().toString(), true) : null;
        if (cause != null) {
            throw new LeaseLostException(permit.kind() + "/" + permit.name() + " (fence " + permit.fence()
                    + ") is no longer held: the database says " + cause, null);
        }
    }

    /** Null if the transaction may commit, and otherwise the cause. */
    String verify(Connection connection, boolean compares) throws SQLException {
        return verify(connection, attempt.fence(), attempt.claimId(), compares);
    }

    /** For rows in the coordinator's database, which have no pin. */
    String digestRows() {
        try (Borrowed borrowed = database.borrow(true)) {
            return Dialect.callAlone(borrowed.connection, "lease_guard.digest_rows", attempt.fence(),
                    attempt.claimId()).get(0).get(0);
        } catch (SQLException error) {
            throw new LeaseException(attempt + " cannot read its guarded rows: " + error.getMessage(), error);
        }
    }

    /** The one that has a transaction in the guard's database, or null. */
    Connection chooseFrom(Collection<Connection> used) throws SQLException {
        for (Connection connection : used) {
            if (!connection.getAutoCommit() && leadsToGuard(connection)) {
                return connection;
            }
        }
        return null;
    }

    /** If the results go to another database, a transaction of the client's holds the verdict until they commit. */
    Borrowed borrow() throws SQLException {
        if (database == null) {
            throw new SQLException("this process needs the run's database for that; set leasehold.database");
        }
        return database.borrow(false);
    }

    boolean hasSnapshot(Connection connection) throws SQLException {
        return (guards == null || guards.dialect() == Dialect.POSTGRESQL) && !Dialect.isUnopened(connection)
                && !connection.getAutoCommit()
                && connection.getTransactionIsolation() > Connection.TRANSACTION_READ_COMMITTED
                && Dialect.of(connection) == Dialect.POSTGRESQL;
    }

    /** Like {@code verify}. It begins a transaction again that has done nothing yet, if a renewal came in between. */
    String verifyFirst(Connection connection) throws SQLException {
        boolean isEmpty = "IDLE".equals(Dialect.stateOf(connection));
        for (int tries = 1; leadsToGuard(connection); tries++) {
            try {
                String cause = verify(connection, false);
                if (cause != null && isEmpty) {
                    connection.rollback();
                }
                return cause;
            } catch (SQLException error) {
                if (isEmpty) {
                    connection.rollback();
                }
                if (!isEmpty || !"40001".equals(error.getSQLState()) || tries == BEGINNINGS) {
                    throw error;
                }
            }
        }
        return null;
    }

    /** A server that has taken over the address is asked itself: the former one would go on calling the pin intact. */
    private boolean leadsToGuard(Connection connection) throws SQLException {
        if (guards == null) {
            return Guards.existIn(connection);
        }
        if (guards.server().equals(Dialect.identify(connection))) {
            return true;
        }
        boolean isSuccessor = guards.address().equals(Dialect.addressOf(connection));
        if (isSuccessor) {
            hasFailedOver = true;
        }
        return isSuccessor;
    }

    private static String verify(Connection connection, long fence, String claimId, boolean compares)
            throws SQLException {
        try {
            Dialect.call(connection, "lease_guard.verify", fence, claimId, compares);
            return null;
        } catch (SQLException error) {
            if (!"LE101".equals(error.getSQLState())) {
                throw error;
            }
            Matcher words = CAUSE.matcher(error.getMessage());
            return words.find() ? words.group() : "lost";
        }
    }
}
