package leasehold.internal.job.output;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.jdbc.UntypedText;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/**
 * The statements on the tables that a job declares as its output, for the rows of one period.
 *
 * @param entries the declared entries, as {@link OutputEntry} reads them
 * @param kept the rows that must never be discarded, each as a table of the output, WHERE and a condition
 */
public record Output(List<String> entries, List<String> kept, PeriodSpan period) {
    private static final Map<Dialect, String> CHANGES = Map.of(
            Dialect.POSTGRESQL,
            "SELECT '', coalesce(sum(n_tup_ins + n_tup_upd + n_tup_del), 0) FROM pg_stat_xact_user_tables",
            Dialect.MYSQL,
            "SHOW SESSION STATUS WHERE Variable_name IN ('Handler_write', 'Handler_update', 'Handler_delete')");
    private static final String MYSQL_TYPE_PROBE = "SELECT COALESCE((SELECT %3$s FROM %1$s WHERE false), 0) = ?";

    public boolean isDeclared() {
        return !entries.isEmpty();
    }

    /** Returns each entry's table, without a schema and in lower case. */
    public List<String> tables() {
        return OutputEntry.parse(entries, "").stream().map(OutputEntry::bareTable).toList();
    }

    /** Counts the period's rows for each entry, in the declared order. */
    public Map<String, Long> count(Connection connection) throws SQLException {
        Map<String, Long> counts = new LinkedHashMap<>();
        for (int index = 0; index < entries.size(); index++) {
            counts.put(entries.get(index), execute(connection, "SELECT count(*) FROM %s WHERE %s", index));
        }
        return counts;
    }

    /**
     * Throws if MySQL would take a name such as 2026-06 for the number 2026. MySQL only warns of that, and a count of
     * an empty table does not even warn.
     */
    public void checkTypes(Connection connection) throws SQLException {
        if (Dialect.of(connection) != Dialect.MYSQL) {
            return;
        }
        for (int index = 0; index < entries.size(); index++) {
            if (hasPeriodColumn(index)) {
                probePeriodColumn(connection, index);
            }
        }
    }

    public boolean hasPeriodColumn(int index) {
        return parse(index, Dialect.OTHER).column() != null;
    }

    /** Throws if the entry's column cannot be compared with the period's name. It reads no row. */
    public void probePeriodColumn(Connection connection, int index) throws SQLException {
        boolean isMysql = Dialect.of(connection) == Dialect.MYSQL;
        execute(connection, isMysql ? MYSQL_TYPE_PROBE : "SELECT 1 FROM %s WHERE %s\nLIMIT 0", index);
    }

    /** Describes the rows that must not be discarded. Returns null if there are none. */
    public Reason findKept(Connection connection) throws SQLException {
        return findKept(connection, "");
    }

    /** Does what {@link #findKept} does, and locks the period's rows, so that none becomes kept before the commit. */
    public Reason lockAndFindKept(Connection connection) throws SQLException {
        return findKept(connection, Dialect.of(connection) == Dialect.OTHER ? "" : " FOR UPDATE");
    }

    private Reason findKept(Connection connection, String locking) throws SQLException {
        String query = "SELECT count(kept) FROM (SELECT %3$s AS kept FROM %1$s WHERE %2$s" + locking + ") marked";
        for (String text : kept) {
            OutputEntry rows = OutputEntry.ofKept(entries, text, quoteOf(Dialect.of(connection)));
            long count = execute(connection, query, rows, text);
            if (count > 0) {
                return Messages.MUST_KEEP.reason(count, text);
            }
        }
        return null;
    }

    /** Deletes the period's rows. The last entry goes first, because it may refer to the earlier ones. */
    public void delete(Connection connection) throws SQLException {
        for (int index = entries.size() - 1; index >= 0; index--) {
            execute(connection, "DELETE FROM %s WHERE %s", index);
        }
    }

    /** Returns the period's rows in one of the output's tables. */
    public OutputEntry rowsOf(String table, Dialect dialect) {
        return OutputEntry.rowsOf(OutputEntry.parse(entries, quoteOf(dialect)), table);
    }

    /** Returns a number that grows when the session changes a row of any table, or null if the server has none. */
    public static Long countChanges(Connection connection) throws SQLException {
        String query = CHANGES.get(Dialect.of(connection));
        if (query == null) {
            return null;
        }
        return Dialect.query(connection, query).stream().mapToLong(row -> Long.parseLong(row.get(1))).sum();
    }

    private OutputEntry parse(int index, Dialect dialect) {
        return OutputEntry.parse(entries, quoteOf(dialect)).get(index);
    }

    private long execute(Connection connection, String template, int index) throws SQLException {
        return execute(connection, template, parse(index, Dialect.of(connection)), entries.get(index));
    }

    /** The template takes the entry's table, condition and column. */
    private long execute(Connection connection, String template, OutputEntry entry, String text) throws SQLException {
        Dialect dialect = Dialect.of(connection);
        String sql = template.formatted(entry.table(), entry.condition(), entry.column());
        return Interceptor.exempt(() -> {
            try (PreparedStatement statement = connection.prepareStatement(sql)) {
                Dialect.bind(statement, parametersOf(entry, dialect));
                ResultSet result = statement.execute() ? statement.getResultSet() : null;
                long count = result != null && result.next() ? result.getLong(1) : 0;
                SQLException warning = dialect == Dialect.MYSQL ? statement.getWarnings() : null;
                if (warning != null) { // MySQL has converted a value, and so has compared something else.
                    throw warning;
                }
                return count;
            } catch (SQLException error) {
                throw new SQLException("cannot use the output \"" + text + "\" for the period " + period.name() + ": "
                        + error.getMessage(), error.getSQLState(), error);
            }
        });
    }

    /** PostgreSQL gets a text without a type, so that the column may also be a date or a number. */
    public Object[] parametersOf(OutputEntry entry, Dialect dialect) {
        Stream<Object> values = entry.parameters(period).stream();
        if (dialect == Dialect.POSTGRESQL) {
            values = values.map(value -> value instanceof String text ? new UntypedText(text) : value);
        }
        return values.toArray();
    }

    public static String quoteOf(Dialect dialect) {
        return dialect == Dialect.MYSQL ? "`" : "\"";
    }

    /** Describes the first entry that has fewer rows than before. Returns null if none has. */
    public static String findLoss(Map<String, Long> before, Map<String, Long> now) {
        for (String entry : now.keySet()) {
            long counted = before.getOrDefault(entry, 0L);
            if (now.get(entry) < counted) {
                return "its output " + entry + " has " + now.get(entry) + " rows, where " + counted + " were counted";
            }
        }
        return null;
    }
}
