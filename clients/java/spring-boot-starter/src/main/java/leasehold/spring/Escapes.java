package leasehold.spring;

import java.sql.Connection;
import java.sql.SQLException;
import leasehold.Transaction;
import leasehold.internal.jdbc.Dialect;
import org.springframework.transaction.support.TransactionSynchronization;

/** Notices work that leaves the transaction of a {@link Leased} method, so that its rollback does not undo all. */
record Escapes(Transaction transaction) implements TransactionSynchronization {
    /** Before Spring unbinds the connections. */
    @Override
    public int getOrder() {
        return HIGHEST_PRECEDENCE;
    }

    @Override
    public void suspend() {
        transaction.announceOutput();
    }

    /** A JdbcTemplate of another DataSource has committed each statement. */
    @Override
    public void beforeCompletion() {
        try {
            for (Connection connection : SpringTransactions.connections()) {
                if (!Dialect.isUnopened(connection) && connection.getAutoCommit()) {
                    transaction.assumeOutput();
                }
            }
        } catch (SQLException broken) {
            transaction.assumeOutput();
        }
    }
}
