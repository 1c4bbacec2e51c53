package leasehold.spring;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import javax.sql.DataSource;
import leasehold.LeaseException;
import org.springframework.jdbc.datasource.DataSourceUtils;
import org.springframework.transaction.support.TransactionSynchronization;
import org.springframework.transaction.support.TransactionSynchronizationManager;

/**
 * Queues the deletions that other code asks for. That code may run in a transaction, in a callback after its commit, or
 * in none. So a key waits until the thread's transaction has ended, and then gets its own on the same connection. That
 * is safe after a rollback too, because the worker keeps a file that is in use.
 */
record FileQueue(FileKeys keys, DataSource database, String kind, Duration delay) {
    void add(String key) {
        if (!TransactionSynchronizationManager.isSynchronizationActive()) {
            send(key);
            return;
        }
        TransactionSynchronizationManager.registerSynchronization(new TransactionSynchronization() {
            @Override
            public void afterCompletion(int status) {
                send(key);
            }
        });
    }

    private void send(String key) {
        Connection connection = DataSourceUtils.getConnection(database);
        try {
            boolean wasAutomatic = connection.getAutoCommit();
            connection.setAutoCommit(false);
            try {
                keys.drop(connection, kind, key, delay);
                connection.commit();
            } catch (SQLException | RuntimeException error) {
                connection.rollback();
                throw error;
            } finally {
                connection.setAutoCommit(wasAutomatic);
            }
        } catch (SQLException error) {
            throw new LeaseException(kind + "/" + key + " was not queued: " + error.getMessage(), error);
        } finally {
            DataSourceUtils.releaseConnection(connection, database);
        }
    }
}
