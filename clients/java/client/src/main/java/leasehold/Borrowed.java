package leasehold;

import java.sql.Connection;
import java.sql.SQLException;
import javax.sql.DataSource;

/** A connection from the application's pool for the client's own statements. It goes back with its old settings. */
final class Borrowed implements AutoCloseable {
    interface Work<T> {
        T on(Connection connection) throws SQLException;
    }

    final Connection connection;
    private final boolean wasAutoCommit;
    private final int isolation;

    Borrowed(DataSource source, boolean autoCommit) throws SQLException {
        connection = source.getConnection();
        try {
            if (Ledger.isManaged(connection)) {
                throw new SQLException("the DataSource returned the connection of the open transaction; "
                        + "give Leasehold the pool itself instead of a transaction-aware proxy");
            }
            wasAutoCommit = connection.getAutoCommit();
            isolation = connection.getTransactionIsolation();
            connection.setAutoCommit(true);
            if (isolation > Connection.TRANSACTION_READ_COMMITTED && Dialect.of(connection) == Dialect.POSTGRESQL) {
                connection.setTransactionIsolation(Connection.TRANSACTION_READ_COMMITTED);
            }
            connection.setAutoCommit(autoCommit);
        } catch (SQLException | RuntimeException error) {
            connection.close();
            throw error;
        }
    }

    static <T> T call(DataSource source, Work<T> work) throws SQLException {
        try (var borrowed = new Borrowed(source, true)) {
            return work.on(borrowed.connection);
        }
    }

    /** Rolls back. */
    @Override
    public void close() {
        try (connection) {
            if (!connection.getAutoCommit()) {
                connection.rollback();
            }
            if (isolation > Connection.TRANSACTION_READ_COMMITTED && Dialect.of(connection) == Dialect.POSTGRESQL) {
                connection.setTransactionIsolation(isolation);
            }
            connection.setAutoCommit(wasAutoCommit);
        } catch (SQLException broken) {
            Link.LOG.debug("returned a broken connection to its pool: {}", broken.getMessage());
        }
    }
}
