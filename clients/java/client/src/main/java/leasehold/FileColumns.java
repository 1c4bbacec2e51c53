package leasehold;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import leasehold.annotation.Nullable;
import leasehold.internal.files.Column;
import leasehold.internal.files.Scope;
import leasehold.internal.files.UrlKey;

/**
 * A check for a {@link Deleter} that searches these columns, and remembers which of them has kept a file. A column is
 * named table.column in every schema, or schema.table.column in one. Immutable.
 */
public final class FileColumns implements Deleter.InUse {
    final List<Column> columns;
    final Scope scope;
    private final Map<String, Pattern> kept;

    public FileColumns() {
        this(List.of(), Map.of(), new Scope(List.of()));
    }

    private FileColumns(List<Column> columns, Map<String, Pattern> kept, Scope scope) {
        this.columns = columns;
        this.kept = kept;
        this.scope = scope;
    }

    /**
     * A key function for columns of URLs. A base is what comes before the key, such as https://cdn.example/media/. Give
     * every base that your rows have ever had; one without a host matches any host. The scheme, the query and the
     * fragment are ignored, and the rest is decoded. A value that has no host and no leading slash is a key already.
     * A URL under another base still keeps each file that it mentions.
     */
    public static UnaryOperator<@Nullable String> urlKey(String base, String... more) {
        return new UrlKey(Stream.concat(Stream.of(base), Stream.of(more)).toList());
    }

    /** Adds a column whose values are keys. An array, JSON or a large object of PostgreSQL is searched as a text. */
    public FileColumns holding(String column) {
        return with(Column.named(column, false, null));
    }

    /**
     * Adds a column of values such as URLs. {@code key} returns a value's key, or null for a file of another store.
     * The check cannot use an index.
     */
    public FileColumns holding(String column, UnaryOperator<@Nullable String> key) {
        return with(Column.named(column, false, Objects.requireNonNull(key)));
    }

    /** Adds a column in whose text keys may occur anywhere, as in JSON or HTML. The check cannot use an index. */
    public FileColumns containing(String column) {
        return with(Column.named(column, true, null));
    }

    /** Adds patterns of the keys that your code names, such as placeholders. In them, * matches any text. */
    public FileColumns keep(String... patterns) {
        Map<String, Pattern> all = new HashMap<>(kept);
        for (String pattern : patterns) {
            all.put(pattern, Scope.glob(pattern));
        }
        return new FileColumns(columns, all, scope);
    }

    /**
     * Adds patterns of the schema.table.column whose rows need no file, such as backup.*. They never apply to an added
     * column in the connection's own schema. To leave one out in another schema, a pattern must name that schema.
     */
    public FileColumns ignore(String... patterns) {
        List<String> all = Stream.concat(scope.ignore().stream(), Stream.of(patterns)).toList();
        return new FileColumns(columns, kept, new Scope(all));
    }

    /** Adds a column. Only framework integrations call this. */
    public FileColumns with(Column column) {
        return new FileColumns(Stream.concat(columns.stream(), Stream.of(column)).toList(), kept, scope);
    }

    /** Returns the pattern of {@link #keep} that the key matches. */
    public Optional<String> patternOf(String key) {
        return kept.keySet().stream().filter(pattern -> kept.get(pattern).matcher(key).matches()).findAny();
    }

    @Override
    public Collection<Map.Entry<String, String>> find(Connection connection, List<String> keys) throws SQLException {
        Map<String, String> found = namedInCode(keys);
        for (Column column : columns) {
            column.find(connection, keys.stream().filter(key -> !found.containsKey(key)).toList(), scope)
                    .forEach(found::putIfAbsent);
        }
        return new ArrayList<>(found.entrySet());
    }

    Map<String, String> namedInCode(List<String> keys) {
        Map<String, String> found = new HashMap<>();
        keys.forEach(key -> patternOf(key).ifPresent(pattern -> found.put(key, "the pattern " + pattern)));
        return found;
    }
}
