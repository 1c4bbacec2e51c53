package leasehold.internal.files;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import leasehold.LeaseException;
import leasehold.internal.files.Catalog.Place;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Rows;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/**
 * A column that names files. It is read with plain SQL, because filters and soft deletion hide rows whose files must
 * stay.
 *
 * @param table as in SQL, perhaps with a schema or quotes
 * @param key turns a value into its key, or is null
 */
public record Column(String table, String column, boolean contains, UnaryOperator<String> key) {
    /** For more, one pass over the column is cheaper than many that may lack an index. */
    private static final int NAMES_PER_QUERY = 1000;
    /** The server reads each text once for each. For more, we search it faster ourselves. */
    private static final int PATTERNS_PER_QUERY = 10;
    /** MySQL's errors for a key that an older column could not even hold. */
    private static final List<Integer> NOT_IN_CHARSET = List.of(1267, 1270, 1271, 3988);

    /** The store should have each key. A possible key keeps a file if there is one, and so does a name in a text. */
    enum Sort { KEY, POSSIBLE_KEY, TEXT, UNCHECKED }

    /** What the report learns from a column. */
    interface Uses {
        void add(Sort sort, String value, Place place);
    }

    public static Column named(String name, boolean contains, UnaryOperator<String> key) {
        if (!name.matches("[^.(]+(\\.[^.]+){1,2}")) {
            throw new IllegalArgumentException(Say.COLUMN_INVALID.of("'" + name + "'"));
        }
        int dot = name.lastIndexOf('.');
        return new Column(name.substring(0, dot), name.substring(dot + 1), contains, key);
    }

    /** Each of the keys that it has, with the first place. A lenient collation adds other spellings. */
    public Map<String, String> find(Connection connection, List<String> keys, Scope scope) throws SQLException {
        Map<String, String> found = new HashMap<>();
        boolean isFew = keys.size() <= NAMES_PER_QUERY;
        Set<String> asked = new HashSet<>(keys);
        Mentions mentions = contains ? new Mentions(keys) : null;
        // LIKE cannot narrow the rows for a key function, because that may add to a value or decode it in any way.
        List<String> patterns = contains && keys.size() <= PATTERNS_PER_QUERY
                ? keys.stream().map(Mentions::likePattern).distinct().toList() : List.of();
        for (Place place : keys.isEmpty() ? List.<Place>of() : scope.select(table + "." + column, places(connection))) {
            if (place.obstacle() != null) {
                continue;
            }
            if (isFew && !contains && key == null) {
                matches(connection, place, keys).forEach(value -> found.putIfAbsent(value, place.label()));
                continue;
            }
            values(connection, place, patterns, value ->
                    (contains ? mentions.find(value).stream() : Stream.of(value, keyIn(value)).filter(asked::contains))
                            .forEach(named -> found.putIfAbsent(named, place.label())));
        }
        return found;
    }

    /** All that {@link #find} could find, in one pass. */
    void uses(Connection connection, Scope scope, Uses uses) throws SQLException {
        for (Place place : scope.select(table + "." + column, places(connection))) {
            if (place.obstacle() != null) {
                uses.add(Sort.UNCHECKED, place.obstacle(), place);
                continue;
            }
            values(connection, place, List.of(), value -> {
                String named = keyIn(value);
                if (named != null && !named.isEmpty()) {
                    uses.add(contains ? Sort.TEXT : Sort.KEY, named, place);
                }
                if (!value.equals(named)) {
                    uses.add(Sort.POSSIBLE_KEY, value, place);
                }
            });
        }
    }

    /** The catalog lacks an entity's subselect, and the test kit's H2. */
    List<Place> places(Connection connection) throws SQLException {
        if (table.strip().startsWith("(") || Dialect.of(connection) == Dialect.OTHER) {
            return List.of(new Place(table + "." + column, table + " t", column, null, true));
        }
        String[] parts = unquoted(table).split("\\.");
        return Catalog.placesOf(connection, parts.length > 1 ? parts[parts.length - 2] : null, parts[parts.length - 1],
                unquoted(column));
    }

    private String keyIn(String value) {
        try {
            return key == null ? value : key.apply(value);
        } catch (RuntimeException error) {
            throw new LeaseException(Say.KEY_FUNCTION_FAILS.of(table + "." + column,
                    "'" + Wire.reason(value, 200) + "'", error), error);
        }
    }

    private static String unquoted(String name) {
        return name.replaceAll("[\"`]", "");
    }

    /** Those that match one of the LIKE patterns, or all. */
    private static void values(Connection connection, Place place, List<String> patterns, Consumer<String> each)
            throws SQLException {
        String condition = patterns.isEmpty() ? place.value() + " IS NOT NULL"
                : String.join(" OR ", Collections.nCopies(patterns.size(), place.value() + " LIKE ?"));
        Rows.each(connection, "SELECT " + place.value() + " FROM " + place.table() + " WHERE " + condition, value -> {
            if (!value.isEmpty()) {
                each.accept(value);
            }
            return true;
        }, patterns.toArray());
    }

    private static List<String> matches(Connection connection, Place place, List<String> keys) throws SQLException {
        String sql = "SELECT " + place.value() + " FROM " + place.table() + " WHERE " + place.value() + " IN ("
                + String.join(", ", Collections.nCopies(keys.size(), "?")) + ")";
        try {
            return Dialect.query(connection, sql, keys.toArray()).stream().map(row -> row.get(0)).toList();
        } catch (SQLException error) {
            if (!NOT_IN_CHARSET.contains(error.getErrorCode())) {
                throw error;
            }
        }
        List<String> found = new ArrayList<>();
        for (String one : keys.size() > 1 ? keys : List.<String>of()) {
            found.addAll(matches(connection, place, List.of(one)));
        }
        return found;
    }
}
