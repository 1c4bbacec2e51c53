package leasehold.internal.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.List;

/** The forms of INSERT that differ between the databases. */
public final class Inserts {
    private static final String DUPLICATE_KEY = "23505";

    private Inserts() {}

    /**
     * Runs an INSERT that skips a row whose key exists. On H2, such a row makes it skip all of its rows.
     *
     * @param anyColumn a column of the table, which MySQL's form needs
     */
    public static void unlessPresent(Connection connection, String insert, String anyColumn, Object... values)
            throws SQLException {
        Dialect dialect = Dialect.of(connection);
        String clause = switch (dialect) {
            case POSTGRESQL -> " ON CONFLICT DO NOTHING";
            case MYSQL -> " ON DUPLICATE KEY UPDATE " + anyColumn + " = " + anyColumn;
            case OTHER -> "";
        };
        try {
            Dialect.query(connection, insert + clause, values);
        } catch (SQLException error) {
            if (dialect != Dialect.OTHER || !DUPLICATE_KEY.equals(error.getSQLState())) {
                throw error;
            }
        }
    }

    /** Returns the clause VALUES with a parameter for each value of the rows, which must not be empty. */
    public static String valuesClause(List<List<String>> rows) {
        String row = "(" + String.join(", ", Collections.nCopies(rows.get(0).size(), "?")) + ")";
        return "VALUES " + String.join(", ", Collections.nCopies(rows.size(), row));
    }

    public static Object[] parametersOf(List<List<String>> rows) {
        return rows.stream().flatMap(List::stream).toArray();
    }
}
