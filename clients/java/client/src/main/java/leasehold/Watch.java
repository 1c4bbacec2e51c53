package leasehold;

import java.math.BigInteger;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.sql.Types;
import java.time.OffsetDateTime;
import java.util.Objects;
import java.util.Set;
import javax.sql.DataSource;

/** A query whose rows must stay the same during a run. The source is null for the run's database. */
record Watch(DataSource source, String sql, Object[] parameters) {
    private static final int FETCH_ROWS = 1000;
    private static final Set<Integer> BINARY = Set.of(Types.BINARY, Types.VARBINARY, Types.LONGVARBINARY, Types.BLOB);

    private interface Column {
        byte[] read(ResultSet row, int column) throws SQLException;
    }

    static MessageDigest sha256() {
        try {
            return MessageDigest.getInstance("SHA-256");
        } catch (NoSuchAlgorithmException impossible) {
            throw new IllegalStateException(impossible);
        }
    }

    /** The count and the sum of the rows' hashes, which is the same in any order. Read in a new transaction. */
    String digest(DataSource from) {
        try (var borrowed = new Borrowed(from, false); var query = borrowed.connection.prepareStatement(sql)) {
            stream(borrowed.connection, query);
            Dialect.bind(query, parameters);
            return digest(query.executeQuery());
        } catch (SQLException error) {
            throw new LeaseException("cannot read the watched query " + this + ": " + error.getMessage(), error);
        }
    }

    @Override
    public String toString() {
        return '"' + Wire.reason(sql, 100) + '"';
    }

    private static String digest(ResultSet rows) throws SQLException {
        var columns = new Column[rows.getMetaData().getColumnCount()];
        for (int i = 0; i < columns.length; i++) {
            columns[i] = reader(rows.getMetaData(), i + 1);
        }
        MessageDigest hash = sha256();
        BigInteger sum = BigInteger.ZERO;
        long count = 0;
        for (; rows.next(); count++) {
            for (int i = 0; i < columns.length; i++) {
                byte[] value = columns[i].read(rows, i + 1);
                hash.update(ByteBuffer.allocate(Integer.BYTES).putInt(value == null ? -1 : value.length).flip());
                hash.update(value == null ? new byte[0] : value);
            }
            sum = sum.add(new BigInteger(1, hash.digest()));
        }
        return count + ":" + sum.mod(BigInteger.ONE.shiftLeft(256)).toString(16);
    }

    private static Column reader(ResultSetMetaData columns, int at) throws SQLException {
        if (BINARY.contains(columns.getColumnType(at))) {
            return ResultSet::getBytes;
        }
        if ("timestamptz".equals(columns.getColumnTypeName(at))) { // its text is in the host's time zone
            return (row, column) -> Wire.utf8(Objects.toString(row.getObject(column, OffsetDateTime.class), ""));
        }
        return (row, column) -> {
            String text = row.getString(column);
            return text == null ? null : Wire.utf8(text);
        };
    }

    /** Drivers otherwise load all rows at once. */
    private static void stream(Connection connection, PreparedStatement query) throws SQLException {
        String driver = connection.getMetaData().getDriverName();
        query.setFetchSize(driver.startsWith("MySQL Connector") ? Integer.MIN_VALUE : FETCH_ROWS);
        if (!driver.startsWith("PostgreSQL")) {
            return;
        }
        try { // from its fifth use, a statement would return binary values, whose text differs
            Class<?> type = Class.forName("org.postgresql.PGStatement", false,
                    connection.unwrap(Connection.class).getClass().getClassLoader());
            type.getMethod("setPrepareThreshold", int.class).invoke(query.unwrap(type), 0);
        } catch (ReflectiveOperationException error) {
            throw new SQLException("cannot configure the PostgreSQL driver: " + error, error);
        }
    }
}
