package leasehold.internal.files;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import leasehold.LeaseException;
import leasehold.internal.files.Catalog.TableColumn;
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
    /** In a key, a sign that the key function has not finished with a URL. */
    private static final Pattern UNDECODED = Pattern.compile("[%&+?#\\\\]|//");
    private static final int SAMPLE = 20;
    private static final String NOT_UTF8 = "22021";

    /**
     * The store should have each key. A possible key keeps a file if there is one, and so does a name in a text. The
     * key function has left a foreign value to another store.
     */
    enum Sort { KEY, POSSIBLE_KEY, FOREIGN, TEXT, UNCHECKED }

    /** What the report learns from a column. */
    interface Uses {
        void add(Sort sort, String value, TableColumn place);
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
        for (TableColumn place : keys.isEmpty() ? List.<TableColumn>of() : select(connection, scope)) {
            if (place.obstacle() == null) {
                findIn(connection, place, keys, named -> found.putIfAbsent(named, place.label()));
            }
        }
        return found;
    }

    private void findIn(Connection connection, TableColumn place, List<String> keys, Consumer<String> each)
            throws SQLException {
        if (isText(place)) {
            var mentions = new Mentions(keys);
            List<String> patterns = keys.size() <= PATTERNS_PER_QUERY && !"bytes".equals(place.sort())
                    ? keys.stream().map(Mentions::likePattern).distinct().toList() : List.of();
            texts(connection, place, patterns, keys, text -> mentions.find(text).forEach(each));
        }
        if (isKey(place) && key == null && keys.size() <= NAMES_PER_QUERY) {
            matches(connection, place, keys).forEach(each);
        } else if (isKey(place)) { // LIKE cannot narrow the rows, because a key function may decode a value in any way
            Set<String> asked = new HashSet<>(keys);
            var mentions = new Mentions(key == null ? List.of() : keys);
            values(connection, place, "", keys, value -> {
                String named = keyIn(value);
                Stream.of(value, named).filter(asked::contains).forEach(each);
                if (key != null && (named == null ? key instanceof UrlKey : UNDECODED.matcher(named).find())) {
                    mentions.find(value).forEach(each);
                }
            });
        }
    }

    /** All that {@link #find} could find, in one pass. */
    void uses(Connection connection, Scope scope, Uses uses) throws SQLException {
        for (TableColumn place : select(connection, scope)) {
            if (place.obstacle() != null) {
                uses.add(Sort.UNCHECKED, place.obstacle(), place);
                continue;
            }
            if (isText(place)) {
                texts(connection, place, List.of(), List.of(), text -> uses.add(Sort.TEXT, text, place));
            }
            if (isKey(place)) {
                values(connection, place, "", List.of(), value -> {
                    String named = Objects.toString(keyIn(value), "");
                    uses.add(named.isEmpty() ? Sort.FOREIGN : Sort.KEY, named.isEmpty() ? value : named, place);
                    if (!value.equals(named)) {
                        uses.add(Sort.POSSIBLE_KEY, value, place);
                    }
                });
            }
        }
    }

    /** Some keys from both ends, because the oldest rows' files may be lost. */
    List<String> sample(Connection connection, Scope scope) throws SQLException {
        List<String> found = new ArrayList<>();
        for (TableColumn place : select(connection, scope)) {
            if (place.obstacle() == null && !isText(place)) {
                for (String order : List.of("", " ORDER BY 1", " ORDER BY 1 DESC")) {
                    values(connection, place, order + " LIMIT " + SAMPLE, List.of(), found::add);
                }
            }
        }
        return found.stream().map(this::keyIn).filter(named -> named != null && !named.isEmpty()).toList();
    }

    /** The names that a store with this spelling may change. */
    void unusual(Connection connection, Scope scope, Spelling spelling, Consumer<String> each) throws SQLException {
        for (TableColumn place : select(connection, scope)) {
            boolean hasNoPaths = "scalar".equals(place.sort()) || "bytes".equals(place.sort());
            if (place.obstacle() != null || hasNoPaths || !isKey(place)) {
                continue;
            }
            if (key != null || spelling == Spelling.ANY) {
                values(connection, place, "", List.of(),
                        value -> Optional.ofNullable(keyIn(value)).filter(spelling::mayChange).ifPresent(each));
            } else {
                untidy(connection, place, each);
            }
        }
    }

    boolean isText(TableColumn place) {
        return contains || "compound".equals(place.sort());
    }

    /** A key function gets a compound value whole. */
    private boolean isKey(TableColumn place) {
        return key != null || !isText(place);
    }

    private List<TableColumn> select(Connection connection, Scope scope) throws SQLException {
        List<TableColumn> places = scope.select(table + "." + column, places(connection));
        places.stream().filter(one -> contains && "scalar".equals(one.sort()) && one.text().equals(one.value()))
                .forEach(one -> Scope.warnOnce(Say.COLUMN_NOT_TEXTUAL.of(one.label())));
        return places;
    }

    /** The catalog lacks an entity's subselect, and the test kit's H2. */
    List<TableColumn> places(Connection connection) throws SQLException {
        if (table.strip().startsWith("(") || Dialect.of(connection) == Dialect.OTHER) {
            return List.of(new TableColumn(table + "." + column, table + " t", column, null, true));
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

    private static void values(Connection connection, TableColumn place, String end, List<String> keys,
            Consumer<String> each) throws SQLException {
        read(connection, place, place.value(), place.value() + " IS NOT NULL" + end, List.of(), keys, each);
    }

    /** Those that match one of the LIKE patterns, or all. */
    private static void texts(Connection connection, TableColumn place, List<String> patterns, List<String> keys,
            Consumer<String> each) throws SQLException {
        String condition = patterns.isEmpty() ? place.value() + " IS NOT NULL"
                : String.join(" OR ", Collections.nCopies(patterns.size(), place.text() + " LIKE ?"));
        read(connection, place, place.text(), condition, patterns, keys, each);
    }

    /** On PostgreSQL, a lenient collation has no LIKE. */
    private static void untidy(Connection connection, TableColumn place, Consumer<String> each) throws SQLException {
        String compared = place.value() + (Dialect.of(connection) == Dialect.POSTGRESQL ? "::text COLLATE \"C\"" : "");
        List<String> patterns = Spelling.UNTIDY_PATTERNS;
        String condition = String.join(" OR ", Collections.nCopies(patterns.size(), compared + " LIKE ? ESCAPE '!'"));
        read(connection, place, place.value(), condition, patterns, List.of(), each);
    }

    private static void read(Connection connection, TableColumn place, String selected, String condition,
            List<String> patterns, List<String> keys, Consumer<String> each) throws SQLException {
        boolean isBytes = "bytes".equals(place.sort()); // a driver would replace what is not UTF-8
        boolean isAscii = String.join("", keys).chars().allMatch(one -> one < 128);
        String sql = "SELECT " + (isBytes ? "HEX(" + selected + ")" : selected) + " FROM " + place.table();
        String refusal = Say.COLUMN_UNCHECKED.of(place.label(), Say.COLUMN_NOT_TEXT.of());
        try {
            Rows.each(connection, sql + " WHERE " + condition, stored -> {
                String value = isBytes && stored != null ? Mentions.textIn(HexFormat.of().parseHex(stored), isAscii)
                        : stored;
                if (value == null) {
                    throw new LeaseException(refusal);
                }
                if (!value.isEmpty()) {
                    each.accept(value);
                }
                return true;
            }, patterns.toArray());
        } catch (SQLException error) {
            if (NOT_UTF8.equals(error.getSQLState())) {
                throw new LeaseException(refusal, error);
            }
            throw error;
        }
    }

    private static List<String> matches(Connection connection, TableColumn place, List<String> keys) throws SQLException {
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
