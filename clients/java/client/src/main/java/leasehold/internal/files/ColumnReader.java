package leasehold.internal.files;

import java.nio.charset.StandardCharsets;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.function.Consumer;
import leasehold.internal.files.Catalog.TableColumn;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Rows;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** The statements that read one column. */
final class ColumnReader {
    /** MySQL raises these errors for a key that an older column could not even hold. */
    private static final List<Integer> NOT_IN_CHARSET = List.of(1267, 1270, 1271, 3988);
    private static final String NOT_UTF8 = "22021";

    private final Connection connection;
    private final TableColumn column;
    private final boolean areKeysAscii;

    ColumnReader(Connection connection, TableColumn column) {
        this(connection, column, List.of());
    }

    /** The keys are those that the caller looks for. If all are ASCII, a binary value need not be UTF-8. */
    ColumnReader(Connection connection, TableColumn column, List<String> keys) {
        this.connection = connection;
        this.column = column;
        areKeysAscii = keys.stream().allMatch(StandardCharsets.US_ASCII.newEncoder()::canEncode);
    }

    void values(Consumer<String> each) throws SQLException {
        values("", each);
    }

    void values(String orderAndLimit, Consumer<String> each) throws SQLException {
        read(column.value(), column.value() + " IS NOT NULL" + orderAndLimit, List.of(), each);
    }

    /** Passes on the texts that match one of the LIKE patterns, or all texts if there is no pattern. */
    void texts(List<String> patterns, Consumer<String> each) throws SQLException {
        String condition = column.value() + " IS NOT NULL";
        if (!patterns.isEmpty()) {
            condition = String.join(" OR ", Collections.nCopies(patterns.size(), forLike(column.text()) + " LIKE ?"));
        }
        read(column.text(), condition, patterns, each);
    }

    void untidyValues(Consumer<String> each) throws SQLException {
        String compared = forLike(column.value());
        List<String> patterns = Spelling.UNTIDY_PATTERNS;
        String condition = String.join(" OR ", Collections.nCopies(patterns.size(), compared + " LIKE ? ESCAPE '!'"));
        read(column.value(), condition, patterns, each);
    }

    /** Uses the column's index, and so compares by the column's collation. */
    List<String> valuesEqualTo(List<String> keys) throws SQLException {
        String marks = String.join(", ", Collections.nCopies(keys.size(), "?"));
        String sql = select(column.value(), column.value() + " IN (" + marks + ")");
        try {
            return Dialect.query(connection, sql, keys.toArray()).stream().map(row -> row.get(0)).toList();
        } catch (SQLException error) {
            if (!NOT_IN_CHARSET.contains(error.getErrorCode())) {
                throw error;
            }
        }
        if (keys.size() == 1) {
            return List.of();
        }
        List<String> found = new ArrayList<>();
        for (String key : keys) {
            found.addAll(valuesEqualTo(List.of(key)));
        }
        return found;
    }

    private String forLike(String expression) throws SQLException {
        if (Dialect.of(connection) == Dialect.POSTGRESQL) { // PostgreSQL has no LIKE for a collation that ignores case.
            return "(" + expression + ")::text COLLATE \"C\"";
        }
        return expression;
    }

    private String select(String expression, String condition) {
        return "SELECT " + expression + " FROM " + column.table() + " WHERE " + condition;
    }

    /** Binary values are read in hexadecimal, because a driver would replace the bytes that are not UTF-8. */
    private void read(String expression, String condition, List<String> patterns, Consumer<String> each)
            throws SQLException {
        String sql = select(column.isBytes() ? "HEX(" + expression + ")" : expression, condition);
        try {
            Rows.each(connection, sql, stored -> {
                String value = decode(stored);
                if (!value.isEmpty()) {
                    each.accept(value);
                }
                return true;
            }, patterns.toArray());
        } catch (SQLException error) {
            if (NOT_UTF8.equals(error.getSQLState())) {
                throw notText().toException(error);
            }
            throw error;
        }
    }

    private String decode(String stored) {
        String text = stored;
        if (column.isBytes() && stored != null) {
            text = Mentions.textIn(HexFormat.of().parseHex(stored), areKeysAscii);
        }
        if (text == null) {
            throw notText().toException();
        }
        return text;
    }

    private Reason notText() {
        return Messages.COLUMN_UNCHECKED.reason(column.label(), Messages.COLUMN_NOT_TEXT.of());
    }
}
