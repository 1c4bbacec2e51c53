package leasehold.internal.job.checks;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Sources;
import leasehold.internal.jdbc.Targets;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.job.store.Plan;
import leasehold.internal.text.Say;

/**
 * Compares the tables that a period's chunks have used with those that its job protects and discards.
 *
 * @param database that of the guards and watched queries
 * @param replica on which the watched queries are compared too, or null
 * @param types those of the resources that the period reads
 */
public record TableProtectionCheck(List<String> exempt, DataSource database, DataSource replica, Supplier<Set<String>> types,
        Supplier<List<Query>> watches) {
    /** A guard by a fence column does not show its type. */
    private static final String GUARDED_POSTGRESQL = """
            SELECT c.relname, substring(t.tgname FROM '^lease_guard[.]([^.@]+)') FROM pg_trigger t
              JOIN pg_class c ON c.oid = t.tgrelid WHERE t.tgname ~ '^lease_guard([.]|_edit$)'""";
    private static final String GUARDED_MYSQL =
            "SELECT table_name, SUBSTRING_INDEX(type, '@', 1) FROM lease_guard.node WHERE role <> 'cascade'";
    private static final String TABLES = "SELECT table_name FROM information_schema.tables WHERE table_schema "
            + "NOT IN ('information_schema', 'pg_catalog', 'mysql', 'performance_schema', 'sys')";
    /** The tables with a trigger of the user's, and * if MySQL hides triggers from this login. */
    private static final String TRIGGERED_MYSQL = """
            SELECT event_object_table FROM information_schema.triggers
             WHERE event_object_schema = DATABASE() AND LEFT(trigger_name, 12) <> 'lease_guard_'
            UNION SELECT '*' FROM dual WHERE LOCATE('MariaDB', VERSION()) = 0 AND NOT EXISTS (
              SELECT 1 FROM (SELECT grantee, privilege_type FROM information_schema.user_privileges
                             UNION SELECT grantee, privilege_type FROM information_schema.schema_privileges
                                    WHERE DATABASE() LIKE table_schema) p
               WHERE privilege_type = 'TRIGGER' AND REPLACE(grantee, CHAR(39 USING ascii), '') = CURRENT_USER())""";
    /** A view has a lock too, and a write locks the tables at the other end of its foreign keys as if it read them. */
    private static final String SEEMINGLY_READ_MYSQL = """
            SELECT table_name, NULL FROM information_schema.views WHERE table_schema = DATABASE()
            UNION SELECT table_name, referenced_table_name FROM information_schema.key_column_usage
             WHERE table_schema = DATABASE() AND referenced_table_name IS NOT NULL""";

    /** The tables that the chunks have read although an edit would go unnoticed. What they write is theirs. */
    public Set<String> findUnprotected(JobStore history, JobSpec declared, TableUsage touched) {
        Set<String> left = undeclared(touched.reads(), declared);
        left.removeAll(touched.writes());
        if (!left.isEmpty()) {
            left.removeAll(watchedTables());
        }
        if (!left.isEmpty() && declared.after() != null) {
            left.removeAll(Plan.of(history.of(declared.afterRun()).readPeriod()).output("").tables());
        }
        if (!left.isEmpty()) {
            history.in(database).transact(null, open -> removeProtected(left, open.connection(), history.job()));
        }
        if (!left.isEmpty()) {
            history.transact(null, open -> removeSeeminglyRead(left, open.connection(), touched.writes()));
        }
        return left;
    }

    /**
     * Describes what the chunks' code has updated only in other transactions, or null. A JPA reader also saves an
     * entity that the chunk has merged, which is harmless. So this needs the server to show the chunks' writes.
     */
    public String findUpdatedApart(Set<String> tables, JobSpec declared, TableUsage touched) {
        Set<String> left = undeclared(tables, declared);
        left.removeAll(touched.writes());
        return left.isEmpty() || !touched.hasAllWrites() ? null : Say.UPDATED_APART.of(String.join(", ", left));
    }

    /** In the discard's transaction, once that has run: describes what only the chunks have written, or null. */
    public String findUndiscarded(Connection connection, String job, JobSpec declared, TableUsage touched) throws SQLException {
        Set<String> left = undeclared(touched.writes(), declared);
        TableUsage discarded = left.isEmpty() ? null : TableUsage.find(connection, job);
        if (discarded == null) {
            return null;
        }
        left.removeAll(discarded.writes());
        return left.isEmpty() ? null : Say.UNDISCARDED_WRITE.of(String.join(", ", left), "onStartOver");
    }

    /**
     * In the discard's transaction, once that has run: whether a server that could tell what the chunks have written
     * has not, and their statements leave room for a write that the discard has missed.
     */
    public boolean isBlind(Connection connection, JobStore history, JobSpec declared, PartNote note) throws SQLException {
        if (!note.wrote() || history.backend().isInProcess() || Dialect.of(connection) == Dialect.OTHER
                || TableUsage.find(connection, history.job()) != null) {
            return false;
        }
        Set<String> left = undeclared(note.touched().writes(), declared);
        left.removeAll(TableUsage.ofStatements(connection).writes());
        return !note.touched().hasAllWrites() || !left.isEmpty() || Dialect.of(connection) == Dialect.MYSQL
                && Dialect.query(connection, TRIGGERED_MYSQL).stream().map(row -> TableUsage.bare(row.get(0)))
                        .anyMatch(table -> table.equals("*") || note.touched().writes().contains(table));
    }

    /** What to add to the cause when a watched query has changed. Empty if none reads a table that the chunks write. */
    public String findOwnChange(TableUsage touched) {
        Set<String> both = new TreeSet<>(touched.writes());
        both.retainAll(watchedTables());
        return both.isEmpty() ? "" : Say.OWN_CHANGE.of(String.join(", ", both));
    }

    /** In lower case. */
    public static Set<String> wordsOf(String sql) {
        return Stream.of(sql.toLowerCase(Locale.ROOT).split("[^\\p{L}\\p{N}_$]+")).collect(Collectors.toSet());
    }

    public Set<String> watchedWords() {
        return watches.get().stream().flatMap(query -> wordsOf(query.sql()).stream()).collect(Collectors.toSet());
    }

    public Set<String> watchedTables() {
        return watches.get().stream().flatMap(query -> Sources.of(query.sql()).stream()).collect(Collectors.toSet());
    }

    /** The tables that a watched query names. */
    public Set<String> findWatched(Connection connection) throws SQLException {
        Set<String> tables = new TreeSet<>();
        Dialect.query(connection, TABLES).forEach(row -> tables.add(TableUsage.bare(row.get(0))));
        tables.retainAll(watchedWords());
        return tables;
    }

    /** The tables of the guards of those types. */
    public static Set<String> findGuarded(Connection connection, Set<String> types) throws SQLException {
        String query = Dialect.of(connection) == Dialect.MYSQL ? GUARDED_MYSQL : GUARDED_POSTGRESQL;
        return types.isEmpty() ? Set.of() : Dialect.query(connection, query).stream()
                .filter(row -> row.get(1) == null || types.contains(row.get(1))).map(row -> TableUsage.bare(row.get(0)))
                .collect(Collectors.toSet());
    }

    private Set<String> undeclared(Set<String> tables, JobSpec declared) {
        Set<String> left = new TreeSet<>(tables);
        left.removeAll(declared.output().tables());
        left.remove(Targets.UNSEEN);
        exempt.stream().map(TableUsage::bare).forEach(left::remove);
        return left;
    }

    /** Planning a query locks the tables behind its views. */
    private void removeProtected(Set<String> left, Connection connection, String job) throws SQLException {
        left.removeAll(findGuarded(connection, types.get()));
        for (Query query : left.isEmpty() ? List.<Query>of() : watches.get()) {
            Dialect.query(connection, "EXPLAIN " + query.sql(), query.parameters());
            TableUsage planned = Objects.requireNonNullElse(TableUsage.find(connection, job), TableUsage.NONE);
            left.removeAll(planned.reads());
        }
    }

    private static void removeSeeminglyRead(Set<String> left, Connection connection, Set<String> writes)
            throws SQLException {
        if (Dialect.of(connection) == Dialect.MYSQL) {
            for (List<String> row : Dialect.query(connection, SEEMINGLY_READ_MYSQL)) {
                List<String> tables = row.stream().filter(Objects::nonNull).map(TableUsage::bare).toList();
                if (tables.size() == 1 || tables.stream().anyMatch(writes::contains)) {
                    tables.forEach(left::remove);
                }
            }
        }
    }
}
