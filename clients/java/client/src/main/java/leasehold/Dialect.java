package leasehold;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;

/** The databases that can have a guard and a gate. MySQL includes MariaDB. */
enum Dialect {
    POSTGRESQL, MYSQL, OTHER;

    static Dialect of(Connection connection) throws SQLException {
        return switch (connection.getMetaData().getDatabaseProductName()) {
            case "PostgreSQL" -> POSTGRESQL;
            case "MySQL", "MariaDB" -> MYSQL;
            default -> OTHER;
        };
    }

    /** Calls a function or procedure, and returns its rows as text. */
    static List<List<String>> call(Connection connection, String routine, Object... arguments) throws SQLException {
        String marks = String.join(", ", Collections.nCopies(arguments.length, "?"));
        String verb = of(connection) == MYSQL ? "CALL " : "SELECT * FROM ";
        return query(connection, verb + routine + "(" + marks + ")", arguments);
    }

    static List<List<String>> query(Connection connection, String sql, Object... arguments) throws SQLException {
        return CheckedConnection.exempt(() -> read(connection, sql, arguments));
    }

    private static List<List<String>> read(Connection connection, String sql, Object[] arguments) throws SQLException {
        List<List<String>> found = new ArrayList<>();
        try (PreparedStatement query = connection.prepareStatement(sql)) {
            bind(query, arguments);
            ResultSet rows = query.execute() ? query.getResultSet() : null;
            while (rows != null && rows.next()) {
                List<String> row = new ArrayList<>();
                for (int column = 1; column <= rows.getMetaData().getColumnCount(); column++) {
                    row.add(rows.getString(column));
                }
                found.add(row);
            }
        }
        return found;
    }

    static void bind(PreparedStatement query, Object[] arguments) throws SQLException {
        for (int i = 0; i < arguments.length; i++) {
            query.setObject(i + 1, arguments[i]);
        }
    }

    /** Equal for connections that see the same {@code lease_guard}, whatever their URLs. */
    static Object identify(Connection connection) throws SQLException {
        return switch (of(connection)) {
            case POSTGRESQL -> query(connection,
                    "SELECT current_database(), extract(epoch FROM pg_postmaster_start_time())::numeric::text");
            case MYSQL -> query(connection, "SELECT @@server_id, @@hostname, @@port, @@datadir");
            case OTHER -> OTHER;
        };
    }
}
