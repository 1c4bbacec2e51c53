package leasehold.internal.job;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Types;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Interceptor;

/**
 * The statements on the tables that a job declares as its output, for the rows of one period.
 *
 * @param entries each is {@code [schema.]table.column}, optionally followed by {@code WHERE condition}
 */
public record Output(List<String> entries, String period) {
    private static final Pattern NAME = Pattern.compile("[\\p{L}_][\\p{L}\\p{N}_$]*|\"[^\"`]+\"|`[^\"`]+`");
    private static final Pattern ENTRY =
            Pattern.compile("(?is)((?:(?:%1$s)\\.){1,2}(?:%1$s))(?:\\s+WHERE\\s+(\\S.*))?".formatted(NAME));
    private static final Map<Dialect, String> CHANGES = Map.of(
            Dialect.POSTGRESQL,
            "SELECT '', coalesce(sum(n_tup_ins + n_tup_upd + n_tup_del), 0) FROM pg_stat_xact_user_tables",
            Dialect.MYSQL,
            "SHOW SESSION STATUS WHERE Variable_name IN ('Handler_write', 'Handler_update', 'Handler_delete')");
    private static final String COUNT = "SELECT count(*) FROM %s WHERE %s = ?%s";
    private static final String DELETE = "DELETE FROM %s WHERE %s = ?%s";
    private static final String COMPARE = "SELECT COALESCE((SELECT %2$s FROM %1$s WHERE false), 0) = ?";

    public static String checkEntry(String entry) {
        match(entry);
        return entry;
    }

    boolean isDeclared() {
        return !entries.isEmpty();
    }

    /** Without a schema, in lower case. */
    List<String> tables() {
        return entries.stream().map(entry -> NAME.matcher(match(entry).group(1)).results().toList())
                .map(names -> Touched.bare(names.get(names.size() - 2).group())).toList();
    }

    /** By entry, in the declared order. */
    Map<String, Long> count(Connection connection) throws SQLException {
        Map<String, Long> counts = new LinkedHashMap<>();
        for (String entry : entries) {
            counts.put(entry, execute(connection, COUNT, entry));
        }
        return counts;
    }

    /** MySQL only warns if it takes 2026-06 for the number 2026, and a count of an empty table does not even warn. */
    void checkTypes(Connection connection) throws SQLException {
        for (String entry : Dialect.of(connection) == Dialect.MYSQL ? entries : List.<String>of()) {
            execute(connection, COMPARE, entry);
        }
    }

    /** The last entry first, because it may refer to the earlier ones. */
    void delete(Connection connection) throws SQLException {
        for (int i = entries.size() - 1; i >= 0; i--) {
            execute(connection, DELETE, entries.get(i));
        }
    }

    /** A number that grows when the session changes a row of any table. Null if the server has none. */
    static Long countChanges(Connection connection) throws SQLException {
        String query = CHANGES.get(Dialect.of(connection));
        return query == null ? null
                : Dialect.query(connection, query).stream().mapToLong(row -> Long.parseLong(row.get(1))).sum();
    }

    private long execute(Connection connection, String template, String entry) throws SQLException {
        Dialect dialect = Dialect.of(connection);
        return Interceptor.exempt(() -> {
            try (PreparedStatement statement = connection.prepareStatement(render(template, entry, dialect))) {
                // Without a type, PostgreSQL converts the name to the column's.
                statement.setObject(1, period, dialect == Dialect.POSTGRESQL ? Types.OTHER : Types.VARCHAR);
                ResultSet result = statement.execute() ? statement.getResultSet() : null;
                long count = result != null && result.next() ? result.getLong(1) : 0;
                SQLException warning = dialect == Dialect.MYSQL ? statement.getWarnings() : null;
                if (warning != null) { // it has compared something else
                    throw warning;
                }
                return count;
            } catch (SQLException error) {
                throw new SQLException("cannot use the output \"" + entry + "\" for the period " + period + ": "
                        + error.getMessage(), error.getSQLState(), error);
            }
        });
    }

    private static String render(String template, String entry, Dialect dialect) {
        Matcher parts = match(entry);
        String quote = dialect == Dialect.MYSQL ? "`" : "\"";
        List<String> names = NAME.matcher(parts.group(1)).results().map(MatchResult::group)
                .map(name -> name.replaceAll("[\"`]", quote)).toList();
        return template.formatted(String.join(".", names.subList(0, names.size() - 1)), String.join(".", names),
                parts.group(2) == null ? "" : " AND (" + parts.group(2) + "\n)");
    }

    private static Matcher match(String entry) {
        Matcher parts = ENTRY.matcher(entry);
        if (!parts.matches()) {
            throw new IllegalArgumentException("invalid output \"" + entry + "\": name a table and its period column, "
                    + "such as payout.period, optionally followed by WHERE and a condition");
        }
        return parts;
    }
}
