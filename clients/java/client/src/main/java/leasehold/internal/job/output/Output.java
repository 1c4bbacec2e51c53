package leasehold.internal.job.output;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.SQLWarning;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import leasehold.LeaseException;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.jdbc.UntypedText;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.text.Say;

/**
 * The statements on the tables that a job declares as its output, for the rows of one period.
 *
 * @param entries as {@link OutputEntry} reads them
 * @param kept each is a table of those, WHERE, and a condition for the rows that must never be discarded
 */
public record Output(List<String> entries, List<String> kept, PeriodSpan period) {
    private static final Map<Dialect, String> CHANGES = Map.of(
            Dialect.POSTGRESQL,
            "SELECT '', coalesce(sum(n_tup_ins + n_tup_upd + n_tup_del), 0) FROM pg_stat_xact_user_tables",
            Dialect.MYSQL,
            "SHOW SESSION STATUS WHERE Variable_name IN ('Handler_write', 'Handler_update', 'Handler_delete')");
    private static final String MYSQL_TYPE_PROBE = "SELECT COALESCE((SELECT %3$s FROM %1$s WHERE false), 0) = ?";
    private static final Pattern DASHED = Pattern.compile("\\d{4}(-\\d\\d){1,2}");
    private static final String NOT_A_NUMBER = "22P02"; // PostgreSQL's error where MySQL warns

    public boolean isDeclared() {
        return !entries.isEmpty();
    }

    /** Without a schema, in lower case. */
    public List<String> tables() {
        return OutputEntry.parse(entries, "").stream().map(entry -> TableUsage.bare(entry.table())).toList();
    }

    /** By entry, in the declared order. */
    public Map<String, Long> count(Connection connection) throws SQLException {
        Map<String, Long> counts = new LinkedHashMap<>();
        for (int at = 0; at < entries.size(); at++) {
            counts.put(entries.get(at), execute(connection, "SELECT count(*) FROM %s WHERE %s", at));
        }
        return counts;
    }

    /** MySQL only warns if it takes 2026-06 for the number 2026, and a count of an empty table does not even warn. */
    public void checkTypes(Connection connection) throws SQLException {
        for (int at = 0; at < entries.size() && Dialect.of(connection) == Dialect.MYSQL; at++) {
            if (parse(at, Dialect.MYSQL).column() != null) {
                execute(connection, MYSQL_TYPE_PROBE, at);
            }
        }
    }

    /** Describes a column that cannot hold a name such as 2026-11, or null. Any other fault is left to the attempt. */
    public String findWrongFormat(JobStore history) {
        for (int at = 0; at < entries.size() && DASHED.matcher(period.name()).matches(); at++) {
            if (parse(at, Dialect.OTHER).column() != null && refusesName(history, at)) {
                String entry = '"' + entries.get(at) + '"';
                return Say.PERIOD_FORMAT.of(entry, period.name(), period.name().replace("-", ""));
            }
        }
        return null;
    }

    private boolean refusesName(JobStore history, int at) {
        try {
            history.transact(null, open -> {
                boolean isMysql = Dialect.of(open.connection()) == Dialect.MYSQL;
                execute(open.connection(), isMysql ? MYSQL_TYPE_PROBE : "SELECT 1 FROM %s WHERE %s\nLIMIT 0", at);
            });
            return false;
        } catch (LeaseException error) {
            return error.getCause() instanceof SQLException refusal
                    && (NOT_A_NUMBER.equals(refusal.getSQLState()) || refusal.getCause() instanceof SQLWarning);
        }
    }

    /** Describes rows that must not be discarded, or null. If it locks, no other becomes one until the commit. */
    public String findKept(Connection connection, boolean locks) throws SQLException {
        for (String text : kept) {
            Dialect dialect = Dialect.of(connection);
            String query = "SELECT count(kept) FROM (SELECT %3$s AS kept FROM %1$s WHERE %2$s"
                    + (locks && dialect != Dialect.OTHER ? " FOR UPDATE" : "") + ") marked";
            long count = execute(connection, query, OutputEntry.ofKept(entries, text, quoteOf(dialect)), text);
            if (count > 0) {
                return Say.MUST_KEEP.of(count, text);
            }
        }
        return null;
    }

    /** The last entry first, because it may refer to the earlier ones. */
    public void delete(Connection connection) throws SQLException {
        for (int at = entries.size() - 1; at >= 0; at--) {
            execute(connection, "DELETE FROM %s WHERE %s", at);
        }
    }

    /** The period's rows in one of its tables. */
    public OutputEntry rowsOf(String table, Dialect dialect) {
        return OutputEntry.rowsOf(OutputEntry.parse(entries, quoteOf(dialect)), table);
    }

    /** A number that grows when the session changes a row of any table. Null if the server has none. */
    public static Long countChanges(Connection connection) throws SQLException {
        String query = CHANGES.get(Dialect.of(connection));
        return query == null ? null
                : Dialect.query(connection, query).stream().mapToLong(row -> Long.parseLong(row.get(1))).sum();
    }

    private OutputEntry parse(int at, Dialect dialect) {
        return OutputEntry.parse(entries, quoteOf(dialect)).get(at);
    }

    private long execute(Connection connection, String template, int at) throws SQLException {
        return execute(connection, template, parse(at, Dialect.of(connection)), entries.get(at));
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
                if (warning != null) { // it has compared something else
                    throw warning;
                }
                return count;
            } catch (SQLException error) {
                throw new SQLException("cannot use the output \"" + text + "\" for the period " + period.name() + ": "
                        + error.getMessage(), error.getSQLState(), error);
            }
        });
    }

    public Object[] parametersOf(OutputEntry entry, Dialect dialect) {
        return entry.parameters(period).stream().map(value -> dialect == Dialect.POSTGRESQL
                && value instanceof String text ? new UntypedText(text) : value).toArray();
    }

    public static String quoteOf(Dialect dialect) {
        return dialect == Dialect.MYSQL ? "`" : "\"";
    }
}
