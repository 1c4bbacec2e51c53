package leasehold.internal.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.LinkedHashMap;
import java.util.Map;
import leasehold.internal.attempt.Checks;
import leasehold.internal.link.Link;

/**
 * A connection for the client's own statements. It goes back to its pool with the settings that it came with. On
 * PostgreSQL it sets nothing for the session, which a pooler would hand to another client.
 */
public final class Borrowed implements Checks.Verdict {
    public interface Work<T> {
        T on(Connection connection) throws SQLException;
    }

    private interface Undo {
        void run() throws SQLException;
    }

    public final Connection connection;
    private final Map<String, Undo> undos = new LinkedHashMap<>();

    Borrowed(Connection connection, boolean autoCommit) throws SQLException {
        this.connection = connection;
        try {
            boolean wasAutoCommit = connection.getAutoCommit();
            connection.setAutoCommit(true);
            undos.put("autocommit", () -> connection.setAutoCommit(wasAutoCommit));
            connection.setAutoCommit(autoCommit);
            if (!autoCommit && Dialect.of(connection) == Dialect.POSTGRESQL) {
                Dialect.query(connection, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED");
            }
        } catch (SQLException | RuntimeException error) {
            close();
            throw error;
        }
    }

    /** A call fails if the server is silent for this long. */
    public void limitSilence(int limitMs) throws SQLException {
        int before = connection.getNetworkTimeout();
        undos.putIfAbsent("silence", () -> connection.setNetworkTimeout(Runnable::run, before));
        connection.setNetworkTimeout(Runnable::run, limitMs);
    }

    /** A statement fails if it waits this long for a table's lock. Autocommit must be off. */
    public void limitLockWait(int seconds) throws SQLException {
        if (Dialect.of(connection) == Dialect.POSTGRESQL) {
            Dialect.query(connection, "SET LOCAL lock_timeout = '" + seconds + "s'");
        } else if (Dialect.of(connection) == Dialect.MYSQL) {
            String before = Dialect.value(connection, "SELECT @@SESSION.lock_wait_timeout");
            undos.put("lock wait", () -> Dialect.query(connection, "SET SESSION lock_wait_timeout = " + before));
            Dialect.query(connection, "SET SESSION lock_wait_timeout = " + seconds);
        }
    }

    /** Looks for tables where another session did; see {@link Dialect#schemaOf}. Autocommit must be off. */
    public void enter(String schema) throws SQLException {
        String before = Dialect.schemaOf(connection);
        if (before.equals(schema) || schema.isEmpty()) {
            return;
        }
        switch (Dialect.of(connection)) {
            case POSTGRESQL -> Dialect.query(connection, "SELECT set_config('search_path', ?, true)", schema);
            case MYSQL -> {
                if (!before.isEmpty()) { // MySQL cannot leave a database without entering another
                    undos.put("schema", () -> use(before));
                }
                use(schema);
            }
            default -> {
                undos.put("schema", () -> connection.setSchema(before));
                connection.setSchema(schema);
            }
        }
    }

    /** Rolls back. */
    @Override
    public void close() {
        try (connection) {
            if (!connection.getAutoCommit()) {
                connection.rollback();
            }
            for (Undo undo : undos.values()) {
                undo.run();
            }
        } catch (SQLException broken) {
            Link.LOG.debug("returned a broken connection to its pool: {}", broken.getMessage());
        }
    }

    private void use(String database) throws SQLException {
        try (Statement statement = connection.createStatement()) {
            statement.execute("USE `" + database.replace("`", "``") + "`");
        }
    }
}
