package leasehold.internal.basis;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.SqlText;

/** The columns of a watched query. A migration may add some, which the job cannot have read before. */
final class Columns {
    /** The names come as rows, because a prepared statement fails once its own columns have changed. */
    private static final String POSTGRESQL = """
            SELECT json_object_keys(row_to_json(lease_nulls.*))
              FROM (SELECT lease_watched.* FROM (SELECT) lease_row LEFT JOIN (
            {query}
            ) lease_watched ON false) lease_nulls""";

    private Columns() {}

    /** Returns their names in order, on PostgreSQL. The query does not run. */
    static List<String> read(Query query, Connection connection) throws SQLException {
        String statement = POSTGRESQL.replace("{query}", query.asSubquery(connection));
        return Dialect.query(connection, statement, query.parameters()).stream().map(List::getFirst).toList();
    }

    /** Returns a query for the wanted columns alone, or null if one of them is gone. Names may repeat, as in a join. */
    static Query narrow(Query query, Dialect dialect, List<String> present, List<String> wanted) {
        List<String> aliases = IntStream.range(0, present.size()).mapToObj(place -> "c" + place).toList();
        List<String> unclaimed = new ArrayList<>(present);
        List<String> chosen = new ArrayList<>();
        for (String name : wanted) {
            int place = unclaimed.indexOf(name);
            if (place < 0) {
                return null;
            }
            unclaimed.set(place, null);
            chosen.add(aliases.get(place));
        }
        String subquery = new SqlText(query.sql(), dialect).asSubquery();
        if (subquery == null) {
            return null;
        }
        String whole = "WITH lease_whole (" + String.join(", ", aliases) + ") AS (\n" + subquery + "\n)";
        return new Query(whole + " SELECT " + String.join(", ", chosen) + " FROM lease_whole", query.parameters());
    }
}
