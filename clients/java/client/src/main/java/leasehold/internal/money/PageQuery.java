package leasehold.internal.money;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Drivers;
import leasehold.internal.jdbc.Interceptor;

/** Puts the pieces of clients/approval/queries.sql together, and runs them in a connection's open transaction. */
final class PageQuery {
    private static final int FETCH_ROWS = 1000;

    interface Values {
        /** Returns the client's own value for a hole, or null. */
        Query find(String hole) throws SQLException;
    }

    interface RowReader {
        void read(List<String> row);
    }

    private final Connection connection;
    private final Values values;
    private final Map<String, String> pieces = new HashMap<>();
    private final List<Object> parameters = new ArrayList<>();
    private final String sql;

    PageQuery(Connection connection, String name, Set<String> facts, Values values) throws SQLException {
        this.connection = connection;
        this.values = values;
        Set<String> all = new HashSet<>(facts);
        Collections.addAll(all, name, Dialect.of(connection).name().toLowerCase(Locale.ROOT));
        Rule.select(PageRules.QUERIES, all).forEach(piece -> pieces.putIfAbsent(piece.name(), piece.text()));
        sql = fill(pieces.get(name));
    }

    /** Holds only a few rows at a time. The connection can run no other statement meanwhile. */
    void forEach(RowReader reader) throws SQLException {
        Interceptor.exempt(() -> {
            try (PreparedStatement query = connection.prepareStatement(sql)) {
                query.setFetchSize(Drivers.nameOf(connection).equals("MySQL") ? Integer.MIN_VALUE : FETCH_ROWS);
                Dialect.bind(query, parameters.toArray());
                ResultSet rows = query.executeQuery();
                int columns = rows.getMetaData().getColumnCount();
                while (rows.next()) {
                    List<String> row = new ArrayList<>();
                    for (int column = 1; column <= columns; column++) {
                        row.add(rows.getString(column));
                    }
                    reader.read(row);
                }
                return null;
            }
        });
    }

    /** Unlike {@link #forEach}, this lets PostgreSQL use several processes. */
    List<List<String>> read() throws SQLException {
        return Dialect.query(connection, sql, parameters.toArray());
    }

    private String fill(String piece) throws SQLException {
        var text = new StringBuilder();
        Matcher hole = Rule.HOLE.matcher(piece);
        while (hole.find()) {
            Query value = values.find(hole.group(1));
            if (value != null) {
                Collections.addAll(parameters, value.parameters());
            }
            String filling = value != null ? value.sql() : fill(pieces.get(hole.group(1)));
            hole.appendReplacement(text, Matcher.quoteReplacement(filling));
        }
        return hole.appendTail(text).toString();
    }
}
