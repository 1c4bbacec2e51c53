package leasehold.internal.jdbc;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.sql.Connection;
import java.sql.SQLException;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/**
 * The records of a file's successors: the names that rows have got in place of the file's key. The outbox's row cannot
 * hold them, because the next change of any row that shares the file replaces or withdraws it. So each successor has a
 * record of its own among the fates, with the name ~successor/HASH OF KEY/HASH OF SUCCESSOR and the successor as its
 * reason. It expires as a fate does.
 */
final class SuccessorRecords {
    /** With the longest keys, a statement then has under 3 MB. */
    private static final int RECORDS_PER_CALL = 1000;
    private static final int HASH_LENGTH = 24;
    private static final String WRITE = """
        SELECT count(lease_outbox.remember(r.kind, ARRAY[r.name], 'kept', r.successor))
          FROM (VALUES %s) r (kind, name, successor)""";
    private static final String WRITE_MYSQL = """
        INSERT INTO leasehold_fate (kind, name, fate, decided_at, reason) VALUES %s
            ON DUPLICATE KEY UPDATE decided_at = UTC_TIMESTAMP(6)""";
    /** OFFSET 0 makes PostgreSQL search the index once for each prefix. */
    private static final String READ = """
        SELECT f.name, f.reason FROM unnest(string_to_array(?, ' ')) p, LATERAL (
          SELECT name, reason FROM lease_outbox.fate WHERE kind = ? AND name > p AND name < p || '~' OFFSET 0) f""";
    private static final String READ_MYSQL = """
        SELECT CONVERT(name USING utf8mb4), reason FROM leasehold_fate FORCE INDEX (PRIMARY) WHERE kind = ? AND (%s)""";

    private SuccessorRecords() {}

    /** Locks the records in order. Call it after the transaction has locked the outbox's rows. */
    static void write(Connection connection, String kind, Collection<OutboxTable.Successor> successors)
            throws SQLException {
        Map<String, String> records = new TreeMap<>();
        for (OutboxTable.Successor successor : successors) {
            records.put(prefixOf(successor.key()) + hash(successor.name()), successor.name());
        }
        List<String> names = List.copyOf(records.keySet());
        for (int start = 0; start < names.size(); start += RECORDS_PER_CALL) {
            List<String> page = names.subList(start, Math.min(names.size(), start + RECORDS_PER_CALL));
            Object[] values = page.stream().flatMap(name -> Stream.of(kind, name, records.get(name))).toArray();
            if (Dialect.of(connection) == Dialect.MYSQL) {
                writeOnMysql(connection, page.size(), values);
            } else {
                String marks = String.join(", ", Collections.nCopies(page.size(), "(?::text, ?::text, ?::text)"));
                Dialect.query(connection, WRITE.formatted(marks), values);
            }
        }
    }

    static Map<String, List<String>> read(Connection connection, String kind, List<String> keys) throws SQLException {
        Map<String, List<String>> keysByPrefix =
                keys.stream().collect(Collectors.groupingBy(SuccessorRecords::prefixOf));
        List<List<String>> records;
        if (Dialect.of(connection) == Dialect.MYSQL) {
            List<String> tests = keysByPrefix.keySet().stream().map(prefix -> "name LIKE '" + prefix + "%'").toList();
            records = Dialect.query(connection, READ_MYSQL.formatted(String.join(" OR ", tests)), kind);
        } else {
            records = Dialect.query(connection, READ, String.join(" ", keysByPrefix.keySet()), kind);
        }
        Map<String, List<String>> found = new HashMap<>();
        for (List<String> row : records) {
            String name = row.get(0);
            String successor = row.get(1);
            for (String key : keysByPrefix.get(name.substring(0, name.length() - HASH_LENGTH))) {
                found.computeIfAbsent(key, any -> new ArrayList<>()).add(successor);
            }
        }
        return found;
    }

    /** A login whose grants were made by hand may lack this table, which is no reason to fail a user's save. */
    private static void writeOnMysql(Connection connection, int count, Object[] values) throws SQLException {
        String marks = String.join(", ", Collections.nCopies(count, "(?, ?, 'kept', UTC_TIMESTAMP(6), ?)"));
        try {
            Dialect.query(connection, WRITE_MYSQL.formatted(marks), values);
        } catch (SQLException error) {
            if (!Dialect.isDenied(error)) {
                throw error;
            }
            Link.LOG.error(Messages.SUCCESSOR_UNRECORDED.of(error.getMessage()));
        }
    }

    /** Keys that differ only in case or Unicode form share their records, because they may open one file. */
    private static String prefixOf(String key) {
        return "~successor/" + hash(Normalizer.normalize(key, Normalizer.Form.NFC).toLowerCase(Locale.ROOT)) + "/";
    }

    private static String hash(String text) {
        try {
            byte[] digest = MessageDigest.getInstance("SHA-256").digest(Wire.utf8(text));
            return HexFormat.of().formatHex(digest).substring(0, HASH_LENGTH);
        } catch (NoSuchAlgorithmException missing) {
            throw new IllegalStateException("every Java runtime must have SHA-256", missing);
        }
    }
}
