package leasehold.internal.jdbc;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Types;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;

/** The databases that can have a guard and a gate, and what the client asks them. MySQL includes MariaDB. */
public enum Dialect {
    POSTGRESQL, MYSQL, OTHER;

    /** This makes a lazy connection connect, so it must not come before the work's first statement. */
    public static Dialect of(Connection connection) throws SQLException {
        return switch (connection.getMetaData().getDatabaseProductName()) {
            case "PostgreSQL" -> POSTGRESQL;
            case "MySQL", "MariaDB" -> MYSQL;
            default -> OTHER;
        };
    }

    /** Whether it is Spring's lazy proxy, and has not yet chosen its database. Any other question would make it. */
    public static boolean isUnopened(Connection connection) {
        return connection.toString().contains("Lazy Connection proxy");
    }

    /** Calls a function or procedure, and returns its rows as text. */
    public static List<List<String>> call(Connection connection, String routine, Object... arguments)
            throws SQLException {
        return query(connection, callOf(connection, routine, arguments.length), arguments);
    }

    /**
     * The same in autocommit mode, and under READ COMMITTED on PostgreSQL. The whole transaction is sent at once, so a
     * client that pauses holds no lock.
     */
    public static List<List<String>> callAlone(Connection connection, String routine, Object... arguments)
            throws SQLException {
        if (of(connection) != POSTGRESQL) {
            return call(connection, routine, arguments);
        }
        try {
            return query(connection, "BEGIN ISOLATION LEVEL READ COMMITTED; "
                    + callOf(connection, routine, arguments.length) + "; COMMIT", arguments);
        } catch (SQLException error) {
            try {
                query(connection, "ROLLBACK");
            } catch (SQLException broken) {
                error.addSuppressed(broken);
            }
            throw error;
        }
    }

    public static List<List<String>> query(Connection connection, String sql, Object... arguments) throws SQLException {
        return Interceptor.exempt(() -> read(connection, sql, arguments));
    }

    /** The first value of the first row, or null. */
    public static String value(Connection connection, String sql, Object... arguments) throws SQLException {
        List<List<String>> rows = query(connection, sql, arguments);
        return rows.isEmpty() ? null : rows.get(0).get(0);
    }

    public static void bind(PreparedStatement query, Object[] arguments) throws SQLException {
        for (int i = 0; i < arguments.length; i++) {
            if (arguments[i] instanceof ColumnTime time) {
                time.bind(query, i + 1);
            } else if (arguments[i] instanceof UntypedText text) {
                query.setObject(i + 1, text.value(), Types.OTHER);
            } else {
                query.setObject(i + 1, arguments[i]);
            }
        }
    }

    /** Equal for connections that see the same {@code lease_guard}, whatever their URLs. */
    public static Object identify(Connection connection) throws SQLException {
        return switch (of(connection)) {
            case POSTGRESQL -> query(connection,
                    "SELECT current_database(), extract(epoch FROM pg_postmaster_start_time())::numeric::text");
            case MYSQL -> query(connection, "SELECT @@server_id, @@hostname, @@port, @@datadir");
            case OTHER -> OTHER;
        };
    }

    /** Equal for connections that were opened alike, also after a failover. It may hold a password. */
    public static String addressOf(Connection connection) throws SQLException {
        return connection.getMetaData().getUserName() + " " + Drivers.urlOf(connection);
    }

    /** Where the session looks for a table whose name has no schema. Empty if nowhere. */
    public static String schemaOf(Connection connection) throws SQLException {
        return Objects.toString(switch (of(connection)) {
            case POSTGRESQL -> value(connection, "SELECT string_agg(quote_ident(s), ',' ORDER BY n) "
                    + "FROM unnest(current_schemas(false)) WITH ORDINALITY x (s, n)");
            case MYSQL -> value(connection, "SELECT DATABASE()");
            case OTHER -> connection.getSchema();
        }, "");
    }

    /**
     * Whether its open transaction may have written. Only PostgreSQL can tell. It throws there after a failed
     * statement, when a commit would silently roll back.
     */
    public static boolean mayHaveWritten(Connection connection) throws SQLException {
        return connection.getAutoCommit() || (of(connection) == POSTGRESQL
                ? value(connection, "SELECT txid_current_if_assigned()") != null : !connection.isReadOnly());
    }

    /** False where that is unknown: after a failed statement on PostgreSQL, or elsewhere if none was seen. */
    public static boolean hasOnlyRead(Connection connection) {
        try {
            return isUnopened(connection) || (of(connection) == POSTGRESQL ? !mayHaveWritten(connection)
                    : Interceptor.hasOnlyRead(connection));
        } catch (SQLException unknown) {
            return false;
        }
    }

    /** IDLE, OPEN or FAILED, which JDBC has no call for. Null if the connection is closed or not PostgreSQL's. */
    public static String stateOf(Connection connection) {
        try {
            if (connection.isClosed() || isUnopened(connection) || of(connection) != POSTGRESQL) {
                return null;
            }
            Class<?> driver = Class.forName("org.postgresql.core.BaseConnection");
            return driver.getMethod("getTransactionState").invoke(connection.unwrap(driver)).toString();
        } catch (ReflectiveOperationException | SQLException unknown) {
            return null;
        }
    }

    private static String callOf(Connection connection, String routine, int arguments) throws SQLException {
        return (of(connection) == MYSQL ? "CALL " : "SELECT * FROM ") + routine + "("
                + String.join(", ", Collections.nCopies(arguments, "?")) + ")";
    }

    private static List<List<String>> read(Connection connection, String sql, Object[] arguments) throws SQLException {
        List<List<String>> found = new ArrayList<>();
        try (PreparedStatement query = connection.prepareStatement(sql)) {
            bind(query, arguments);
            boolean hasRows = query.execute() || sql.startsWith("BEGIN ") && query.getMoreResults();
            ResultSet rows = hasRows ? query.getResultSet() : null;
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

    /** Whether the login lacks a privilege. */
    public static boolean isDenied(Throwable error) {
        return error instanceof SQLException sql
                && ("42501".equals(sql.getSQLState()) || List.of(1044, 1142, 1143, 1370).contains(sql.getErrorCode()));
    }
}
