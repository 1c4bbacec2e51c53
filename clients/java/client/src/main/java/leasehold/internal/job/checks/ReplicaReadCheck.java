package leasehold.internal.job.checks;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.link.Link;
import leasehold.internal.text.Say;

/** Finds protected tables that a job's code reads in another database than theirs, such as a replica. Thread-safe. */
public final class ReplicaReadCheck {
    private static final int QUERIES = 1000; // the counts begin again after so many different ones

    /** On PostgreSQL, the server includes the database. */
    private record Site(Object server, String database) {
        static Site of(Connection connection) throws SQLException {
            return new Site(Dialect.identify(connection), Dialect.of(connection) != Dialect.MYSQL ? ""
                    : Dialect.schemaOf(connection).toLowerCase(Locale.ROOT));
        }

        /** A query on MySQL can name another database of its server. */
        boolean reads(Site home, Set<String> words) {
            return server.equals(home.server) && (database.equals(home.database) || words.contains(home.database));
        }
    }

    private final Map<String, Long> counts = new ConcurrentHashMap<>();
    /** The words of the queries that went there. */
    private final Map<Site, Set<String>> words = new ConcurrentHashMap<>();

    /** Comes before a query outside the job's own transactions. It asks at its 1st, 2nd, 4th, 8th execution. */
    public void note(Connection connection, String sql) {
        if (counts.size() >= QUERIES) {
            counts.clear();
        }
        Set<String> own = Long.bitCount(counts.merge(sql, 1L, Long::sum)) == 1 ? TableProtectionCheck.wordsOf(sql) : Set.of();
        try {
            if (own.contains("from") && Dialect.of(connection) != Dialect.OTHER) { // not before FOUND_ROWS()
                Set<String> all = words.computeIfAbsent(Site.of(connection), site -> ConcurrentHashMap.newKeySet());
                own.stream().filter(word -> !word.matches("\\d*")).forEach(all::add);
            }
        } catch (SQLException error) { // the query itself will meet that
            Link.LOG.debug("cannot tell where a query goes: {}", error.getMessage());
        }
    }

    /** Null if there are none. */
    public String describe(JobStore history, TableProtectionCheck coverage) {
        if (words.isEmpty() || history.backend().isInProcess()) {
            return null;
        }
        Map<Site, Set<String>> away = new HashMap<>(words);
        for (Site home : List.of(siteOf(history), siteOf(history.in(coverage.database())))) {
            away.entrySet().removeIf(one -> one.getKey().reads(home, one.getValue()));
        }
        if (away.isEmpty()) {
            return null;
        }
        Site replica = coverage.replica() == null ? null : siteOf(history.in(coverage.replica()));
        Set<String> tables = new TreeSet<>();
        history.in(coverage.database()).transact(null, open -> {
            Set<String> guarded = TableProtectionCheck.findGuarded(open.connection(), coverage.types().get());
            Set<String> watched = coverage.findWatched(open.connection());
            away.forEach((site, some) -> some.stream()
                    .filter(word -> watched.contains(word) ? !site.equals(replica) : guarded.contains(word))
                    .forEach(tables::add));
        });
        coverage.exempt().stream().map(TableUsage::bare).forEach(tables::remove);
        return tables.isEmpty() ? null : Say.READ_IN_REPLICA.of(String.join(", ", tables), "Read in a chunk, or in a "
                + "transaction that is not routed there. Or watch those rows, and name the job's replica");
    }

    private static Site siteOf(JobStore history) {
        Site[] site = {null};
        history.transact(null, open -> site[0] = Site.of(open.connection()));
        return site[0];
    }
}
