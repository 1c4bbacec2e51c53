package leasehold.internal.job.spec;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Sources;
import leasehold.internal.job.output.TableUsage;

/**
 * What a job declares that one period depends on. The suppliers call the application's functions.
 *
 * @param database the database of the guards and the watched queries
 * @param replica a replica on which the watched queries are compared too, or null
 * @param guardTypes the types of the guarded resources that the period reads
 * @param watchKeys for each watched query, its key in the plan if only this period has the query, and otherwise null
 * @param exempt the tables that need neither protection nor discarding
 */
public record BasisSpec(DataSource database, DataSource replica, Supplier<Set<String>> guardTypes,
        Supplier<List<Query>> watches, Supplier<List<String>> watchKeys, List<String> exempt) {
    /** A guard by a fence column does not show its type. */
    private static final String GUARDED_POSTGRESQL = """
            SELECT c.relname, substring(t.tgname FROM '^lease_guard[.]([^.@]+)') FROM pg_trigger t
              JOIN pg_class c ON c.oid = t.tgrelid WHERE t.tgname ~ '^lease_guard([.]|_edit$)'""";
    private static final String GUARDED_MYSQL =
            "SELECT table_name, SUBSTRING_INDEX(type, '@', 1) FROM lease_guard.node WHERE role <> 'cascade'";

    /** Tells whether the period has a watched query, and no guarded rows. */
    public boolean onlyWatches() {
        return guardTypes.get().isEmpty() && !watches.get().isEmpty();
    }

    public Set<String> exemptTables() {
        return exempt.stream().map(TableUsage::bareName).collect(Collectors.toSet());
    }

    /** Returns all words of the watched queries, which include their columns and aliases. */
    public Set<String> watchedWords() {
        return watches.get().stream().flatMap(query -> wordsOf(query.sql()).stream()).collect(Collectors.toSet());
    }

    /** Returns the tables that the watched queries read from. */
    public Set<String> watchedTables() {
        return watches.get().stream().flatMap(query -> Sources.of(query.sql()).stream()).collect(Collectors.toSet());
    }

    /** Returns the words of a statement, in lower case. */
    public static Set<String> wordsOf(String sql) {
        return Stream.of(sql.toLowerCase(Locale.ROOT).split("[^\\p{L}\\p{N}_$]+")).collect(Collectors.toSet());
    }

    /** Returns the tables that the guards of those types protect. */
    public static Set<String> findGuarded(Connection connection, Set<String> types) throws SQLException {
        if (types.isEmpty()) {
            return Set.of();
        }
        String query = Dialect.of(connection) == Dialect.MYSQL ? GUARDED_MYSQL : GUARDED_POSTGRESQL;
        return Dialect.query(connection, query).stream()
                .filter(row -> row.get(1) == null || types.contains(row.get(1)))
                .map(row -> TableUsage.bareName(row.get(0)))
                .collect(Collectors.toSet());
    }
}
