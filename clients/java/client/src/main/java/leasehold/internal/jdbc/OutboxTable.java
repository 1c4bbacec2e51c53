package leasehold.internal.jdbc;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import leasehold.LeaseException;

/** The calls of the outbox, in the application's transaction. The test kit replaces them. */
public class OutboxTable {
    private static final int MYSQL_NO_SUCH_ROUTINE = 1305;

    /** The payload may be null. */
    public void store(Connection connection, String kind, String key, JsonNode payload, Duration delay)
            throws SQLException {
        call(connection, "SELECT lease_outbox.enqueue(?, ?, ?::text::jsonb, ? * interval '1 s')",
                "CALL leasehold_enqueue(?, ?, ?, ?)", kind, key, payload == null ? null : payload.toString(),
                delay.toMillis() / 1000.0);
    }

    /** Returns withdrawn, none or too_late. */
    public String remove(Connection connection, String kind, String key) throws SQLException {
        return call(connection, "SELECT lease_outbox.withdraw(?, ?)", "CALL leasehold_withdraw(?, ?)", kind, key)
                .get(0).get(0);
    }

    private static List<List<String>> call(Connection connection, String postgresql, String mysql, Object... arguments)
            throws SQLException {
        try {
            return Dialect.query(connection, switch (Dialect.of(connection)) {
                case POSTGRESQL -> postgresql;
                case MYSQL -> mysql;
                case OTHER -> throw new IllegalStateException(
                        "the outbox needs PostgreSQL, MySQL or MariaDB; tests on other databases need the test kit");
            }, arguments);
        } catch (SQLException error) {
            if ("3F000".equals(error.getSQLState()) || error.getErrorCode() == MYSQL_NO_SUCH_ROUTINE) {
                throw new LeaseException("this database has no outbox: run 'leasectl outbox install'", error);
            }
            throw error;
        }
    }
}
