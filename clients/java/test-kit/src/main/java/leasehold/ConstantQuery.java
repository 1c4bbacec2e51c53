package leasehold;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.List;
import java.util.stream.Collectors;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Inserts;

/** Turns rows of the kit's memory into a query, so that the client can use them as it would use a table's. */
final class ConstantQuery {
    private ConstantQuery() {}

    static Query of(Connection connection, List<String> columns, List<List<String>> rows) throws SQLException {
        if (rows.isEmpty()) {
            return new Query(selectEach("''", columns) + " FROM (SELECT 1 AS one) one WHERE 1 = 0", new Object[0]);
        }
        String sql;
        if (Dialect.of(connection) == Dialect.MYSQL) { // MySQL and MariaDB share no form of VALUES.
            sql = String.join(" UNION ALL ", Collections.nCopies(rows.size(), selectEach("?", columns)));
        } else {
            String values = Inserts.valuesClause(rows).replace("?", "CAST(? AS VARCHAR)");
            sql = "SELECT * FROM (" + values + ") kept (" + String.join(", ", columns) + ")";
        }
        return new Query(sql, Inserts.parametersOf(rows));
    }

    private static String selectEach(String value, List<String> columns) {
        return columns.stream().map(column -> value + " AS " + column).collect(Collectors.joining(", ", "SELECT ", ""));
    }
}
