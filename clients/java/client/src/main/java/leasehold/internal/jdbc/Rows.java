package leasehold.internal.jdbc;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.function.Predicate;

/** Reads any number of rows in bounded memory. */
public final class Rows {
    private static final int PER_FETCH = 1000;

    private Rows() {}

    /**
     * Passes on the first column of each row, which may be null, while the reader returns true. It needs a transaction,
     * and the reader must not use the connection.
     */
    public static void each(Connection connection, String sql, Predicate<String> reader, Object... arguments)
            throws SQLException {
        boolean isConnectorJ = connection.getMetaData().getDriverName().startsWith("MySQL");
        Interceptor.exempt(() -> {
            try (PreparedStatement query = connection.prepareStatement(sql)) {
                query.setFetchSize(isConnectorJ ? Integer.MIN_VALUE : PER_FETCH); // its sign for streaming
                Dialect.bind(query, arguments);
                try (ResultSet rows = query.executeQuery()) {
                    boolean goesOn = true;
                    while (goesOn && rows.next()) {
                        goesOn = reader.test(rows.getString(1));
                    }
                }
            }
            return null;
        });
    }
}
