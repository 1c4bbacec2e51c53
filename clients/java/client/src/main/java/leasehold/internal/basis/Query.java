package leasehold.internal.basis;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.sql.Timestamp;
import java.sql.Types;
import java.text.SimpleDateFormat;
import java.time.OffsetDateTime;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.TimeZone;
import java.util.stream.Stream;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Drivers;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.jdbc.SqlText;
import leasehold.internal.link.Wire;

/** A watched query, which reduces its rows to a text on any connection; see {@link Digests}. */
public record Query(String sql, Object[] parameters) {
    /** As in tests/clients/rules/watch.sql. The server adds up the hashes, and writes times in UTC. */
    public static final String POSTGRESQL = """
            WITH lease_watched AS MATERIALIZED (
            {query}
            ), lease_zone AS MATERIALIZED (
              SELECT current_setting('TimeZone') AS own, set_config('TimeZone', 'UTC', true)
                FROM (SELECT count(*) FROM lease_watched) whole
            ), lease_sums AS MATERIALIZED (
              SELECT concat_ws(' ', count(*),
                       sum(('x' || substr(hash, 1, 16))::bit(64)::bigint),
                       sum(('x' || substr(hash, 17, 16))::bit(64)::bigint),
                       sum(('x' || substr(hash, 33, 16))::bit(64)::bigint),
                       sum(('x' || substr(hash, 49, 16))::bit(64)::bigint)) AS sums
                FROM (SELECT encode(sha256(convert_to(ROW(lease_watched.*)::text, 'UTF8')), 'hex') AS hash
                        FROM lease_zone, lease_watched OFFSET 0) hashes
            )
            SELECT sums, set_config('TimeZone', own, true) FROM lease_sums, lease_zone""";
    private static final int MATERIALIZED_SINCE = 12;
    private static final int FETCH_ROWS = 1000;
    private static final Set<Integer> BINARY = Set.of(Types.BINARY, Types.VARBINARY, Types.LONGVARBINARY, Types.BLOB);
    private static final Set<Integer> TEXT = Set.of(Types.CHAR, Types.VARCHAR, Types.LONGVARCHAR);

    private interface Column {
        byte[] read(ResultSet row, int column) throws SQLException;
    }

    public String read(Connection connection) throws SQLException {
        String subquery = asSubquery(connection);
        if (subquery != null) {
            return Dialect.value(connection, POSTGRESQL.replace("{query}", subquery), parameters);
        }
        return readRows(connection, new ArrayList<>());
    }

    /** Hashes the rows in this process, and adds the names of their columns to the list. */
    String readRows(Connection connection, List<String> names) throws SQLException {
        return Interceptor.exempt(() -> rows(connection, false, names)).text();
    }

    /** Returns the parameters of a statement that has further ones ahead of this query. */
    public Object[] parametersAfter(String... first) {
        return Stream.concat(Stream.of(first), Stream.of(parameters)).toArray();
    }

    /** Returns the parameters of a statement that has further ones behind this query. */
    public Object[] parametersBefore(Object... last) {
        return Stream.concat(Stream.of(parameters), Stream.of(last)).toArray();
    }

    /** Returns null unless the server can compute the digest by itself. */
    String asSubquery(Connection connection) throws SQLException {
        boolean isAble = Dialect.of(connection) == Dialect.POSTGRESQL
                && connection.getMetaData().getDatabaseMajorVersion() >= MATERIALIZED_SINCE;
        return isAble ? new SqlText(sql, Dialect.POSTGRESQL).asSubquery() : null;
    }

    /** As release 0.3.0 did, from the driver's text for each value. */
    public String readOld(Connection connection) throws SQLException {
        return Interceptor.exempt(() -> rows(connection, true, new ArrayList<>())).oldText();
    }

    /** As releases up to 0.5.0 did on MySQL under a driver's wrapper. Null without one. */
    String readAsWrapped(Connection connection) throws SQLException {
        if (!Drivers.isWrapped(connection)) {
            return null;
        }
        return Interceptor.exempt(() -> rows(connection, true, new ArrayList<>())).text();
    }

    @Override
    public String toString() {
        return '"' + Wire.reason(sql, 100) + '"';
    }

    private Digests.Rows rows(Connection connection, boolean isOld, List<String> names) throws SQLException {
        String driver = Drivers.nameOf(connection);
        try (PreparedStatement query = prepare(connection, driver, isOld)) {
            query.setFetchSize(driver.equals("MySQL") ? Integer.MIN_VALUE : FETCH_ROWS); // else all rows are loaded
            Dialect.bind(query, parameters);
            ResultSet rows = query.executeQuery();
            var columns = new Column[rows.getMetaData().getColumnCount()];
            for (int i = 0; i < columns.length; i++) {
                columns[i] = reader(rows.getMetaData(), i + 1, isOld ? "" : driver);
                names.add(rows.getMetaData().getColumnLabel(i + 1));
            }
            var sum = new Digests.Rows();
            for (var values = new byte[columns.length][]; rows.next(); sum.add(values)) {
                for (int i = 0; i < columns.length; i++) {
                    values[i] = columns[i].read(rows, i + 1);
                }
            }
            return sum;
        }
    }

    /** A statement that the server has prepared would return binary values in place of its text for them. */
    private PreparedStatement prepare(Connection connection, String driver, boolean isOld) throws SQLException {
        try {
            ClassLoader loader = connection.unwrap(Connection.class).getClass().getClassLoader();
            if (driver.equals("MySQL") && !isOld) {
                Class<?> type = Class.forName("com.mysql.cj.jdbc.JdbcConnection", false, loader);
                return (PreparedStatement) Interceptor.forward(connection.unwrap(type),
                        type.getMethod("clientPrepareStatement", String.class), new Object[] {sql});
            }
            String hint = driver.equals("MariaDB") && !isOld ? "/*client prepare*/" : "";
            PreparedStatement query = connection.prepareStatement(hint + sql);
            if (driver.equals("PostgreSQL")) {
                Class<?> type = Class.forName("org.postgresql.PGStatement", false, loader);
                type.getMethod("setPrepareThreshold", int.class).invoke(query.unwrap(type), 0);
            }
            return query;
        } catch (ReflectiveOperationException error) {
            throw new SQLException("cannot configure the " + driver + " driver: " + error, error);
        }
    }

    /** MySQL's driver reformats numbers and times as text but not as bytes. MariaDB's reformats bits and times. */
    private static Column reader(ResultSetMetaData columns, int at, String driver) throws SQLException {
        int type = columns.getColumnType(at);
        String name = columns.getColumnTypeName(at);
        if (BINARY.contains(type) || driver.equals("MySQL") && !TEXT.contains(type)
                || driver.equals("MariaDB") && "BIT".equals(name)) {
            return ResultSet::getBytes;
        }
        if (driver.equals("MariaDB") && type == Types.TIMESTAMP) {
            return timeReader(columns.getScale(at));
        }
        if ("timestamptz".equals(name)) { // its text is in the host's time zone
            return (row, column) -> Wire.utf8(Objects.toString(row.getObject(column, OffsetDateTime.class), ""));
        }
        return (row, column) -> utf8(row.getString(column));
    }

    /** Reads in UTC, where no hour is skipped. */
    private static Column timeReader(int digits) {
        var format = new SimpleDateFormat("yyyy-MM-dd HH:mm:ss", Locale.ROOT);
        format.setTimeZone(TimeZone.getTimeZone("UTC"));
        int length = digits == 0 ? 0 : 1 + Math.min(digits, 6);
        return (row, column) -> {
            Timestamp time = row.getTimestamp(column, format.getCalendar());
            return utf8(time == null ? row.getString(column) : format.format(time)
                    + String.format(Locale.ROOT, ".%09d", time.getNanos()).substring(0, length));
        };
    }

    private static byte[] utf8(String text) {
        return text == null ? null : Wire.utf8(text);
    }
}
