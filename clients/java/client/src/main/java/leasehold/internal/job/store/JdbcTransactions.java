package leasehold.internal.job.store;

import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;
import leasehold.Lease;
import leasehold.internal.jdbc.ReadOnly;

/** Runs each transaction on a connection of its own from the application's pool. */
public record JdbcTransactions(DataSource source) implements Transactions {
    /** Code that never asks for the connection must be writing through another. */
    private record OpenConnection(Connection connection) implements Open {
        @Override
        public boolean hasWrites() {
            return TransactionScope.current().hasLentConnection;
        }

        @Override
        public boolean seesOthers() {
            return false;
        }
    }

    @Override
    public void run(Lease lease, Work work, boolean isInTest) throws Exception {
        try (Connection connection = source.getConnection()) {
            if (lease != null) {
                lease.transaction(connection, same -> work.in(new OpenConnection(connection)));
            } else {
                runUnleased(connection, work);
            }
        } catch (Exception error) {
            ReadOnly.leave(() -> source, error);
            throw error;
        }
    }

    private static void runUnleased(Connection connection, Work work) throws Exception {
        boolean wasAutoCommit = connection.getAutoCommit();
        connection.setAutoCommit(false);
        try {
            work.in(new OpenConnection(connection));
            connection.commit();
        } catch (Throwable error) {
            try {
                connection.rollback();
                connection.setAutoCommit(wasAutoCommit);
            } catch (SQLException broken) {
                error.addSuppressed(broken);
            }
            throw error;
        }
        connection.setAutoCommit(wasAutoCommit);
    }
}
