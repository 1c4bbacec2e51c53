package leasehold.internal.files;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import leasehold.internal.files.Catalog.TableColumn;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/**
 * A column that names files. It is read with plain SQL, because filters and soft deletion hide rows whose files must
 * stay.
 *
 * @param table as in SQL, perhaps with a schema or quotes
 * @param key turns a value into its key, or is null
 */
public record Column(String table, String column, boolean contains, UnaryOperator<String> key) {
    /** For more keys, one pass over the column is cheaper than many lookups that may lack an index. */
    private static final int KEYS_PER_LOOKUP = 1000;
    /** The server reads each text once for each pattern. For more patterns, the client searches faster. */
    private static final int PATTERNS_PER_QUERY = 10;
    /** In a key, this shows that the key function has not fully decoded a URL. */
    private static final Pattern UNDECODED = Pattern.compile("[%&+?#\\\\]|//");
    private static final int SAMPLE_ROWS = 20;

    /**
     * The store should have a key. A possible key keeps a file if there is one, and so does a name in a text. A foreign
     * value belongs to another store.
     */
    enum UseType { KEY, POSSIBLE_KEY, FOREIGN, TEXT }

    /** Gets what a pass over the columns learns from each value. */
    interface Uses {
        void add(UseType type, String value, TableColumn column);
    }

    public static Column named(String name, boolean contains, UnaryOperator<String> key) {
        if (!name.matches("[^.(]+(\\.[^.]+){1,2}")) {
            throw new IllegalArgumentException(Messages.COLUMN_INVALID.of("'" + name + "'"));
        }
        int dot = name.lastIndexOf('.');
        return new Column(name.substring(0, dot), name.substring(dot + 1), contains, key);
    }

    /** Maps each key that a row names to the first column with it. A lenient collation adds other spellings. */
    public Map<String, String> find(Connection connection, List<String> keys, Scope scope) throws SQLException {
        Map<String, String> found = new HashMap<>();
        if (keys.isEmpty()) {
            return found;
        }
        for (TableColumn source : inScope(connection, scope)) {
            var reader = new ColumnReader(connection, source, keys);
            Consumer<String> add = named -> found.putIfAbsent(named, source.label());
            if (hasTexts(source)) {
                var mentions = new Mentions(keys);
                reader.texts(patternsFor(source, keys), text -> mentions.find(text).forEach(add));
            }
            if (hasKeys(source)) {
                findInValues(reader, keys, add);
            }
        }
        return found;
    }

    private static List<String> patternsFor(TableColumn source, List<String> keys) {
        if (keys.size() > PATTERNS_PER_QUERY || source.isBytes()) {
            return List.of();
        }
        return keys.stream().map(Mentions::likePattern).distinct().toList();
    }

    /** LIKE cannot narrow the rows for a key function, because the function may decode a value in any way. */
    private void findInValues(ColumnReader reader, List<String> keys, Consumer<String> each) throws SQLException {
        if (key == null && keys.size() <= KEYS_PER_LOOKUP) {
            reader.valuesEqualTo(keys).forEach(each);
            return;
        }
        Set<String> wanted = new HashSet<>(keys);
        var mentions = new Mentions(key == null ? List.of() : keys);
        reader.values(value -> {
            String named = keyIn(value);
            Stream.of(value, named).filter(wanted::contains).forEach(each);
            if (key != null && mayBeWrong(named)) {
                mentions.find(value).forEach(each);
            }
        });
    }

    /** Tells whether the key function may have missed an encoding, or a base that the application has forgotten. */
    private boolean mayBeWrong(String result) {
        if (result == null) {
            return key instanceof UrlKey;
        }
        return UNDECODED.matcher(result).find();
    }

    /** Reads in one pass all that {@link #find} could find. */
    void uses(Connection connection, Scope scope, Uses uses) throws SQLException {
        for (TableColumn source : inScope(connection, scope)) {
            var reader = new ColumnReader(connection, source);
            if (hasTexts(source)) {
                reader.texts(List.of(), text -> uses.add(UseType.TEXT, text, source));
            }
            if (hasKeys(source)) {
                reader.values(value -> addUses(value, source, uses));
            }
        }
    }

    private void addUses(String value, TableColumn source, Uses uses) {
        String named = keyIn(value);
        if (named == null || named.isEmpty()) {
            uses.add(UseType.FOREIGN, value, source);
        } else {
            uses.add(UseType.KEY, named, source);
        }
        if (!value.equals(named)) {
            uses.add(UseType.POSSIBLE_KEY, value, source);
        }
    }

    /** Returns some keys from both ends of the column, because the oldest rows' files may be lost. */
    List<String> sample(Connection connection, Scope scope) throws SQLException {
        List<String> values = new ArrayList<>();
        for (TableColumn source : inScope(connection, scope)) {
            if (hasTexts(source)) {
                continue;
            }
            for (String order : List.of("", " ORDER BY 1", " ORDER BY 1 DESC")) {
                new ColumnReader(connection, source).values(order + " LIMIT " + SAMPLE_ROWS, values::add);
            }
        }
        return values.stream().map(this::keyIn).filter(named -> named != null && !named.isEmpty()).toList();
    }

    /** Passes on the names that a store with this spelling may change. */
    void unusualNames(Connection connection, Scope scope, Spelling spelling, Consumer<String> each)
            throws SQLException {
        for (TableColumn source : inScope(connection, scope)) {
            if (source.isScalar() || source.isBytes() || !hasKeys(source)) {
                continue;
            }
            var reader = new ColumnReader(connection, source);
            if (key != null || spelling == Spelling.ANY) {
                reader.values(value -> Optional.ofNullable(keyIn(value)).filter(spelling::mayChange).ifPresent(each));
            } else {
                reader.untidyValues(each);
            }
        }
    }

    boolean hasTexts(TableColumn source) {
        return contains || source.isCompound();
    }

    /** A compound value is both a text and a key if there is a key function, which gets the whole value. */
    private boolean hasKeys(TableColumn source) {
        return key != null || !hasTexts(source);
    }

    private List<TableColumn> inScope(Connection connection, Scope scope) throws SQLException {
        List<TableColumn> sources = scope.select(table + "." + column, inAllSchemas(connection));
        for (TableColumn source : sources) {
            boolean mayHaveLargeObject = !source.text().equals(source.value());
            if (contains && source.isScalar() && !mayHaveLargeObject) {
                Scope.warnOnce(Messages.COLUMN_NOT_TEXTUAL.of(source.label()));
            }
        }
        return sources;
    }

    /** The catalog is not asked about an entity's subselect, or on the test kit's H2. */
    List<TableColumn> inAllSchemas(Connection connection) throws SQLException {
        if (table.strip().startsWith("(") || Dialect.of(connection) == Dialect.OTHER) {
            return List.of(new TableColumn(table + "." + column, table + " t", column, null, true));
        }
        String[] parts = unquoted(table).split("\\.");
        String schema = parts.length > 1 ? parts[parts.length - 2] : null;
        return Catalog.findColumns(connection, schema, parts[parts.length - 1], unquoted(column));
    }

    private String keyIn(String value) {
        try {
            return key == null ? value : key.apply(value);
        } catch (RuntimeException error) {
            throw Messages.KEY_FUNCTION_FAILS.reason(table + "." + column,
                    "'" + Wire.reason(value, 200) + "'", error).toException(error);
        }
    }

    private static String unquoted(String name) {
        return name.replaceAll("[\"`]", "");
    }
}
