package leasehold.internal.jdbc;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import leasehold.LeaseException;
import leasehold.internal.link.Wire;

/** The calls of the outbox, in the application's transaction. The test kit replaces them. */
public class OutboxTable {
    private static final int MYSQL_NO_SUCH_ROUTINE = 1305;
    private static final int KEYS_PER_CALL = 5000;
    /** At three bytes each, well below the smallest max_allowed_packet that a supported server has by default. */
    private static final int CHARACTERS_PER_CALL = 500_000;
    private static final String PAYLOAD_AND_DELAY = ", ?::text::jsonb, ? * interval '1 s'";

    /** Without duplicates, and in the order in which every caller locks keys: that of their UTF-8 bytes. */
    public static List<String> ordered(Collection<String> keys) {
        return keys.stream().distinct().map(key -> key.getBytes(StandardCharsets.UTF_8))
                .sorted(Comparator.comparing(bytes -> bytes, Arrays::compareUnsigned))
                .map(bytes -> new String(bytes, StandardCharsets.UTF_8)).toList();
    }

    /** The payload may be null. */
    public void store(Connection connection, String kind, List<String> keys, JsonNode payload, Duration delay)
            throws SQLException {
        String text = payload == null ? null : payload.toString();
        double seconds = delay.toMillis() / 1000.0;
        if (keys.size() == 1) { // which version 1 of the outbox can do too
            call(connection, "enqueue", kind, keys.get(0), text, seconds);
            return;
        }
        for (int from = 0, to = 0; from < keys.size(); from = to) {
            for (int size = 0; to < keys.size() && to - from < KEYS_PER_CALL && size < CHARACTERS_PER_CALL; to++) {
                size += keys.get(to).length();
            }
            call(connection, "enqueue_all", kind, keys.subList(from, to), text, seconds);
        }
    }

    /** Returns withdrawn, none or too_late. */
    public String remove(Connection connection, String kind, String key) throws SQLException {
        return call(connection, "withdraw", kind, key).get(0);
    }

    /** Returns withdrawn, sent, none or too_late. */
    public String reference(Connection connection, String kind, String key) throws SQLException {
        return call(connection, "reference", kind, key).get(0);
    }

    /** Returns the keys that this database has sent. It must be the transaction's first statement. */
    public List<String> lockSent(Connection connection, String kind, List<String> keys) throws SQLException {
        if (Dialect.of(connection) == Dialect.POSTGRESQL) { // a snapshot would date from before the wait for the locks
            Dialect.query(connection, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED");
        }
        return call(connection, "lock_sent", kind, keys);
    }

    /** Returns the keys that may be deleted. */
    public List<String> beginWork(Connection connection, String kind, List<String> keys) throws SQLException {
        return call(connection, "begin_work", kind, keys);
    }

    /** {@code keys} is a key or a list, and {@code more} nothing or a payload and a delay. Returns the first column. */
    private static List<String> call(Connection connection, String routine, String kind, Object keys, Object... more)
            throws SQLException {
        boolean isList = keys instanceof List;
        String sql = switch (Dialect.of(connection)) {
            case POSTGRESQL -> "SELECT lease_outbox." + routine + "(?, "
                    + (isList ? "ARRAY(SELECT json_array_elements_text(?::text::json))" : "?")
                    + (more.length > 0 ? PAYLOAD_AND_DELAY : "") + ")";
            case MYSQL -> "CALL leasehold_" + routine + "(?, ?" + ", ?".repeat(more.length) + ")";
            case OTHER -> throw new IllegalStateException(
                    "the outbox needs PostgreSQL, MySQL or MariaDB; tests on other databases need the test kit");
        };
        Object second = isList ? Wire.JSON.valueToTree(keys).toString() : keys;
        Object[] arguments = Stream.concat(Stream.of(kind, second), Arrays.stream(more)).toArray();
        try {
            List<String> firsts = new ArrayList<>();
            Dialect.query(connection, sql, arguments).forEach(row -> firsts.add(row.get(0)));
            return firsts;
        } catch (SQLException error) {
            if (Arrays.asList("3F000", "42883").contains(error.getSQLState())
                    || error.getErrorCode() == MYSQL_NO_SUCH_ROUTINE) {
                throw new LeaseException(
                        "this database has no outbox, or one of an earlier release: run 'leasectl outbox install'",
                        error);
            }
            throw error;
        }
    }
}
