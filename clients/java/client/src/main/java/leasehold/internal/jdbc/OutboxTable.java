package leasehold.internal.jdbc;

import com.fasterxml.jackson.databind.JsonNode;
import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/** The calls of the outbox, in the application's transaction. The test kit replaces them. */
public class OutboxTable {
    public static final int KEYS_PER_CALL = 5000;
    private static final int MYSQL_NO_SUCH_ROUTINE = 1305;
    /** At three bytes each, well below the smallest max_allowed_packet that a supported server has by default. */
    private static final int CHARACTERS_PER_CALL = 500_000;
    /** The SQLSTATE of {@code lockSent} in a copy or a restore. */
    public static final String HELD = "55000";
    private static final String PAYLOAD_AND_DELAY = ", ?::text::jsonb, ? * interval '1 s'";
    private static final Map<String, String> MORE = Map.of("enqueue", PAYLOAD_AND_DELAY, "enqueue_all",
            PAYLOAD_AND_DELAY, "confirm", ", ?", "remember", ", ?::text, ?::text");
    private static final String KEYS = "ARRAY(SELECT json_array_elements_text(?::text::json))";
    private static final String REFERENCE_ALL =
            "SELECT lease_outbox.reference(?, k) FROM unnest(" + KEYS + ") WITH ORDINALITY t (k, n) ORDER BY n";
    private static final String CAN_CONFIRM = "SELECT 1 "
            + "WHERE current_setting('transaction_isolation') = 'read committed' "
            + "AND NOT EXISTS (SELECT FROM lease_outbox.item WHERE kind = ? AND name = ANY (" + KEYS + "))";

    /**
     * As leasehold_enqueue, which costs a call for each row. The caller has checked the keys and the payloads.
     * next_payload comes first, because on MariaDB an assignment to payload overwrites the text of VALUES(payload).
     */
    private static final String ENQUEUE_EACH_MYSQL = "INSERT INTO leasehold_outbox (kind, name, payload, due_at) "
            + "VALUES %s ON DUPLICATE KEY UPDATE next_payload = IF(is_sent, VALUES(payload), NULL), "
            + "due_at = IF(is_sent, due_at, VALUES(due_at)), payload = IF(is_sent, payload, VALUES(payload)), "
            + "next_due_at = IF(is_sent, VALUES(due_at), NULL)";

    /** A reference makes a purge a check that is due now, so it is among the last rows to become due, or was sent. */
    private static final String WANTED_BACK = """
        SELECT i.name FROM (
          (SELECT name, payload, has_begun FROM %1$s WHERE kind = ? AND %3$s AND due_at <= %5$s
            ORDER BY due_at DESC LIMIT 2000)
          UNION ALL SELECT name, payload, has_begun FROM %1$s WHERE kind = ? AND %4$s) i
         WHERE i.payload IS NULL AND NOT i.has_begun
           AND (SELECT f.fate FROM %2$s f WHERE f.kind = ? AND f.name = i.name) = 'quarantined' LIMIT 1000""";

    private static final String SINCE_SENT = """
        SELECT (extract(epoch FROM clock_timestamp()) * 1000000)::bigint - max(serial)
          FROM lease_outbox.item WHERE kind = ? AND name = ANY (%s)""".formatted(KEYS);
    private static final String SINCE_SENT_MYSQL = """
        SELECT TIMESTAMPDIFF(MICROSECOND, '1970-01-01', UTC_TIMESTAMP(6)) - MAX(serial)
          FROM leasehold_outbox WHERE kind = ? AND name IN (%s)""";

    private static final String PURGES = """
        SELECT %s WHERE kind = ? AND %s AND due_at < %s + INTERVAL '1' DAY
           AND payload LIKE '%%leasehold.purge%%' ORDER BY due_at LIMIT %s""";
    /** These repeat lease_outbox.place and leasehold_outbox_place, which need a forwarder's privileges. */
    private static final String PLACE = """
        SELECT left(encode(sha256(convert_to(
          s.system_identifier || '/' || 'lease_outbox.item'::regclass::oid || '/' || d.oid, 'UTF8')), 'hex'), 16)
          FROM pg_catalog.pg_control_system() s, pg_catalog.pg_database d WHERE d.datname = current_database()""";
    private static final String PLACE_MYSQL = """
        SELECT LEFT(SHA2(CONCAT(COALESCE(MIN(claim_id), ''), HEX(DATABASE())), 256), 16)
          FROM lease_gate.resource WHERE resource = '~outbox/server'""";
    private static final String NEVER_FORWARDED_KIND = "leasehold-origin";

    /** A name that a row has got in place of a file's key. */
    public record Successor(String key, String name) {}

    public static boolean isKey(String key) {
        try {
            return !Wire.checkName(key, Wire.NAME_BYTES).startsWith("~bundle/");
        } catch (IllegalArgumentException invalid) {
            return false;
        }
    }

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
        if (keys.size() == 1) {
            call(connection, "enqueue", kind, keys.get(0), text, seconds);
            return;
        }
        for (List<String> part : parts(keys)) {
            call(connection, "enqueue_all", kind, part, text, seconds);
        }
    }

    /** One statement for a page of keys, each with its own payload. */
    public void storeEach(Connection connection, String kind, Map<String, JsonNode> payloads) throws SQLException {
        List<String> keys = ordered(payloads.keySet());
        if (Dialect.of(connection) == Dialect.POSTGRESQL) {
            firsts(connection, "SELECT count(lease_outbox.enqueue(?, e ->> 0, e -> 1)) "
                    + "FROM jsonb_array_elements(?::text::jsonb) e", kind,
                    json(keys.stream().map(key -> List.of(key, payloads.get(key))).toList()));
            return;
        }
        String marks = String.join(", ", Collections.nCopies(keys.size(), "(?, ?, ?, UTC_TIMESTAMP(6))"));
        firsts(connection, ENQUEUE_EACH_MYSQL.formatted(marks), keys.stream()
                .flatMap(key -> Stream.of(kind, Wire.utf8(key), payloads.get(key).toString())).toArray());
    }

    public void addSuccessors(Connection connection, String kind, Collection<Successor> successors)
            throws SQLException {
        SuccessorRecords.write(connection, kind, successors);
    }

    /** Returns the successors of each key that has any. It takes at most a bundle of keys. */
    public Map<String, List<String>> successors(Connection connection, String kind, List<String> keys)
            throws SQLException {
        return SuccessorRecords.read(connection, kind, keys);
    }

    /** Returns withdrawn, none or too_late. */
    public String remove(Connection connection, String kind, String key) throws SQLException {
        return call(connection, "withdraw", kind, key).get(0);
    }

    /** Returns withdrawn, sent, none or too_late for each of the ordered keys. */
    public List<String> reference(Connection connection, String kind, List<String> keys) throws SQLException {
        List<String> verdicts = new ArrayList<>();
        for (List<String> part : parts(keys)) {
            if (Dialect.of(connection) == Dialect.POSTGRESQL) {
                verdicts.addAll(firsts(connection, REFERENCE_ALL, kind, json(part)));
                continue;
            }
            Map<String, String> byKey = new HashMap<>();
            for (List<String> row : rows(connection, "CALL leasehold_reference_all(?, ?)", kind, json(part))) {
                byKey.put(row.get(0), row.get(1));
            }
            part.forEach(key -> verdicts.add(byKey.get(key)));
        }
        return verdicts;
    }

    /** Whether {@link #confirm} before the commit can take the place of {@link #reference}: no key has a row. */
    public boolean canConfirm(Connection connection, String kind, List<String> keys) throws SQLException {
        for (List<String> part : parts(keys)) {
            if (Dialect.of(connection) == Dialect.POSTGRESQL
                    ? firsts(connection, CAN_CONFIRM, kind, json(part)).isEmpty()
                    : !call(connection, "queued", kind, part).isEmpty()) {
                return false;
            }
        }
        return true;
    }

    /** Returns those of the ordered keys for which it is too late. They had no row so many seconds ago. */
    public List<String> confirm(Connection connection, String kind, List<String> keys, double seconds)
            throws SQLException {
        List<String> late = new ArrayList<>();
        for (List<String> part : parts(keys)) {
            late.addAll(call(connection, "confirm", kind, part, seconds));
        }
        return late;
    }

    public boolean isInstalled(Connection connection) throws SQLException {
        return switch (Dialect.of(connection)) {
            case POSTGRESQL -> !firsts(connection, "SELECT 1 FROM pg_namespace WHERE nspname = 'lease_outbox'")
                    .isEmpty();
            case MYSQL -> !firsts(connection, "SELECT 1 FROM information_schema.tables "
                    + "WHERE table_schema = DATABASE() AND table_name = 'leasehold_outbox'").isEmpty();
            case OTHER -> false;
        };
    }

    /** The reason may be null. */
    public void remember(Connection connection, String kind, List<String> keys, String fate, String reason)
            throws SQLException {
        call(connection, "remember", kind, keys, fate, reason);
    }

    /** Passes on the key of each of the kind's rows. */
    public void keys(Connection connection, String kind, Consumer<String> each) throws SQLException {
        if (!isInstalled(connection)) { // a report comes before the set-up
            return;
        }
        String source = Dialect.of(connection) == Dialect.POSTGRESQL ? "name FROM lease_outbox.item"
                : "CONVERT(name USING utf8mb4) FROM leasehold_outbox";
        Rows.each(connection, "SELECT " + source + " WHERE kind = ?", key -> {
            each.accept(key);
            return true;
        }, kind);
    }

    /** Returns the keys whose last fate is a restore with this reason. */
    public List<String> restored(Connection connection, String kind, String reason) throws SQLException {
        if (!isInstalled(connection)) {
            return List.of();
        }
        boolean isMysql = Dialect.of(connection) == Dialect.MYSQL;
        String source = isMysql ? "CONVERT(name USING utf8mb4) FROM leasehold_fate" : "name FROM lease_outbox.fate";
        String sql = "SELECT " + source + " WHERE kind = ? AND fate = 'restored' AND reason = ?";
        return firsts(connection, sql, kind, reason);
    }

    public boolean hasFate(Connection connection, String kind, String key) throws SQLException {
        boolean isMysql = Dialect.of(connection) == Dialect.MYSQL;
        return !firsts(connection, "SELECT 1 FROM " + (isMysql ? "leasehold_fate" : "lease_outbox.fate")
                + " WHERE kind = ? AND name = ?", kind, isMysql ? Wire.utf8(key) : key).isEmpty();
    }

    public boolean haveBegun(Connection connection, String kind, List<String> keys) throws SQLException {
        boolean isMysql = Dialect.of(connection) == Dialect.MYSQL;
        String sql = "SELECT 1 FROM " + (isMysql ? "leasehold_outbox" : "lease_outbox.item")
                + " WHERE kind = ? AND name = ? AND NOT has_begun";
        for (String key : keys) {
            if (!firsts(connection, sql, kind, isMysql ? Wire.utf8(key) : key).isEmpty()) {
                return false;
            }
        }
        return true;
    }

    /** Returns the time since a forwarder first sent the newest of these keys. A row's serial is that moment. */
    public Duration timeSinceSent(Connection connection, String kind, List<String> keys) throws SQLException {
        String microseconds;
        if (Dialect.of(connection) == Dialect.MYSQL) {
            String sql = SINCE_SENT_MYSQL.formatted(String.join(", ", Collections.nCopies(keys.size(), "?")));
            Object[] arguments = Stream.concat(Stream.of(kind), keys.stream().map(Wire::utf8)).toArray();
            microseconds = firsts(connection, sql, arguments).get(0);
        } else {
            microseconds = firsts(connection, SINCE_SENT, kind, json(keys)).get(0);
        }
        if (microseconds == null) {
            return Duration.ZERO;
        }
        return Duration.ofMillis(Math.max(0, Long.parseLong(microseconds)) / 1000);
    }

    /** Quarantined files whose check is due. It reads a bounded number of rows, however many wait. */
    public List<String> wantedBack(Connection connection, String kind) throws SQLException {
        return firsts(connection, Dialect.of(connection) == Dialect.MYSQL
                ? WANTED_BACK.formatted("leasehold_outbox FORCE INDEX (by_time)", "leasehold_fate", "is_sent = 0",
                        "is_sent = 1", "UTC_TIMESTAMP(6)")
                : WANTED_BACK.formatted("lease_outbox.item", "lease_outbox.fate", "serial IS NULL",
                        "serial IS NOT NULL", "now()"), kind, kind, kind);
    }

    /** Returns the keys whose purge was sent or is due within a day, with at most {@code limit} of each sort. */
    public List<String> upcomingPurges(Connection connection, String kind, int limit) throws SQLException {
        String source = "name FROM lease_outbox.item";
        String now = "now()";
        List<String> states = List.of("serial IS NOT NULL", "serial IS NULL");
        if (Dialect.of(connection) == Dialect.MYSQL) {
            source = "CONVERT(name USING utf8mb4) FROM leasehold_outbox";
            now = "UTC_TIMESTAMP(6)";
            states = List.of("is_sent = 1", "is_sent = 0");
        }
        List<String> keys = new ArrayList<>();
        for (String state : states) {
            keys.addAll(firsts(connection, PURGES.formatted(source, state, now, limit), kind));
        }
        return keys;
    }

    /** Identifies the database. A standby has the same place, and one that was loaded from a dump has another. */
    public String place(Connection connection) throws SQLException {
        return firsts(connection, Dialect.of(connection) == Dialect.MYSQL ? PLACE_MYSQL : PLACE).get(0);
    }

    /**
     * Fails with {@link #HELD} if the outbox was installed in another place. For a kind that was never forwarded,
     * lock_sent compares the present place with that of the installation.
     */
    public void requireOriginal(Connection connection) throws SQLException {
        call(connection, "lock_sent", NEVER_FORWARDED_KIND, List.of());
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

    /** {@link #lockSent} for one key. */
    public boolean lockOne(Connection connection, String kind, String key) throws SQLException {
        if (Dialect.of(connection) == Dialect.MYSQL) {
            return !call(connection, "lock_one", kind, key).isEmpty();
        }
        return !lockSent(connection, kind, List.of(key)).isEmpty();
    }

    /** {@link #beginWork} for one key. On MySQL, that procedure takes many times as long as its update. */
    public void beginOne(Connection connection, String kind, String key) throws SQLException {
        if (Dialect.of(connection) == Dialect.MYSQL) {
            Dialect.query(connection, "UPDATE leasehold_outbox SET has_begun = true WHERE kind = ? AND name = ? "
                    + "AND serial > 0", kind, Wire.utf8(key));
        } else {
            beginWork(connection, kind, List.of(key));
        }
    }

    private static List<List<String>> parts(List<String> keys) {
        List<List<String>> parts = new ArrayList<>();
        for (int from = 0, to = 0; from < keys.size(); from = to) {
            for (int size = 0; to < keys.size() && to - from < KEYS_PER_CALL && size < CHARACTERS_PER_CALL; to++) {
                size += keys.get(to).length();
            }
            parts.add(keys.subList(from, to));
        }
        return parts;
    }

    private static String json(Object keys) {
        return Wire.JSON.valueToTree(keys).toString();
    }

    /** {@code keys} is a key or a list. Returns the first column. */
    private static List<String> call(Connection connection, String routine, String kind, Object keys, Object... more)
            throws SQLException {
        boolean isList = keys instanceof List;
        String sql = switch (Dialect.of(connection)) {
            case POSTGRESQL -> "SELECT lease_outbox." + routine + "(?, " + (isList ? KEYS : "?")
                    + MORE.getOrDefault(routine, "") + ")";
            case MYSQL -> "CALL leasehold_" + routine + "(?, ?" + ", ?".repeat(more.length) + ")";
            case OTHER -> throw new IllegalStateException(Messages.OUTBOX_UNSUPPORTED.of());
        };
        return firsts(connection, sql,
                Stream.concat(Stream.of(kind, isList ? json(keys) : keys), Arrays.stream(more)).toArray());
    }

    private static List<String> firsts(Connection connection, String sql, Object... arguments) throws SQLException {
        List<String> firsts = new ArrayList<>();
        rows(connection, sql, arguments).forEach(row -> firsts.add(row.get(0)));
        return firsts;
    }

    private static List<List<String>> rows(Connection connection, String sql, Object... arguments) throws SQLException {
        try {
            return Dialect.query(connection, sql, arguments);
        } catch (SQLException error) {
            if (Arrays.asList("3F000", "42883", "42P01").contains(error.getSQLState())
                    || error.getErrorCode() == MYSQL_NO_SUCH_ROUTINE) {
                throw Messages.NO_OUTBOX.reason().toException(error);
            }
            throw error;
        }
    }
}
