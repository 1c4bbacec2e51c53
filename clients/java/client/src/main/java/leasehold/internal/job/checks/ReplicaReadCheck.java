package leasehold.internal.job.checks;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.spec.BasisSpec;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** Finds protected tables that a job's code reads in another database than theirs, such as a replica. Thread-safe. */
final class ReplicaReadCheck {
    /** The executions are counted anew after this many different queries, which bounds the memory. */
    private static final int QUERIES_MAX = 1000;
    private static final String TABLES = "SELECT table_name FROM information_schema.tables WHERE table_schema "
            + "NOT IN ('information_schema', 'pg_catalog', 'mysql', 'performance_schema', 'sys')";

    /** Where a connection leads. On PostgreSQL, the server's identity includes the database. */
    private record Location(Object server, String database) {
        static Location of(Connection connection) throws SQLException {
            Object server = Dialect.identify(connection);
            boolean isMysql = Dialect.of(connection) == Dialect.MYSQL;
            return new Location(server, isMysql ? Dialect.schemaOf(connection).toLowerCase(Locale.ROOT) : "");
        }

        /** Tells whether queries with these words read there. On MySQL, they can name another database. */
        boolean reaches(Location home, Set<String> words) {
            return server.equals(home.server) && (database.equals(home.database) || words.contains(home.database));
        }
    }

    private final Map<String, Long> executions = new ConcurrentHashMap<>();
    private final Map<Location, Set<String>> wordsByLocation = new ConcurrentHashMap<>();

    /**
     * Notes a query outside the job's own transactions, before it runs. Asking where it goes costs a statement, so that
     * is done only at its 1st, 2nd, 4th, 8th execution, and so on.
     */
    void note(Connection connection, String sql) {
        if (executions.size() >= QUERIES_MAX) {
            executions.clear();
        }
        long execution = executions.merge(sql, 1L, Long::sum);
        if (Long.bitCount(execution) != 1) {
            return;
        }
        Set<String> words = BasisSpec.wordsOf(sql);
        try {
            // A query without FROM reads no table, and a statement before FOUND_ROWS() would change its result.
            if (words.contains("from") && Dialect.of(connection) != Dialect.OTHER) {
                Set<String> known =
                        wordsByLocation.computeIfAbsent(Location.of(connection), any -> ConcurrentHashMap.newKeySet());
                words.stream().filter(word -> !word.matches("\\d*")).forEach(known::add);
            }
        } catch (SQLException error) { // The query itself will meet the same error.
            Link.LOG.debug("cannot tell where a query goes: {}", error.getMessage());
        }
    }

    /** Tells whether a query outside the job's own transactions has named one of the tables. */
    boolean hasNamedAny(Set<String> tables) {
        return wordsByLocation.values().stream().anyMatch(words -> !Collections.disjoint(words, tables));
    }

    /** Describes the protected tables that were read elsewhere, or returns null. */
    Reason find(JobStore store, BasisSpec basis) {
        if (wordsByLocation.isEmpty() || store.hooks().isInProcess()) {
            return null;
        }
        JobStore primary = store.inDatabase(basis.database());
        Map<Location, Set<String>> elsewhere = new HashMap<>(wordsByLocation);
        for (Location home : List.of(store.query(Location::of), primary.query(Location::of))) {
            elsewhere.entrySet().removeIf(entry -> entry.getKey().reaches(home, entry.getValue()));
        }
        if (elsewhere.isEmpty()) {
            return null;
        }
        Location replica = basis.replica() == null ? null : store.inDatabase(basis.replica()).query(Location::of);
        Set<String> tables = primary.query(connection -> findProtected(connection, basis, elsewhere, replica));
        tables.removeAll(basis.exemptTables());
        if (tables.isEmpty()) {
            return null;
        }
        String advice = "Read in a chunk, or in a transaction that is not routed there. Or watch those rows, and name "
                + "the job's replica";
        return Messages.READ_IN_REPLICA.reason(String.join(", ", tables), advice);
    }

    /** A watched table may be read in the declared replica, because the watched queries are compared there too. */
    private static Set<String> findProtected(Connection connection, BasisSpec basis,
            Map<Location, Set<String>> elsewhere, Location replica) throws SQLException {
        Set<String> guarded = BasisSpec.findGuarded(connection, basis.guardTypes().get());
        Set<String> watched = new TreeSet<>();
        Dialect.query(connection, TABLES).forEach(row -> watched.add(TableUsage.bareName(row.get(0))));
        watched.retainAll(basis.watchedWords());
        Set<String> tables = new TreeSet<>();
        elsewhere.forEach((location, words) -> {
            for (String word : words) {
                boolean isUnsafe = watched.contains(word) ? !location.equals(replica) : guarded.contains(word);
                if (isUnsafe) {
                    tables.add(word);
                }
            }
        });
        return tables;
    }
}
