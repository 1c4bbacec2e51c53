package leasehold.internal.job.output;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collection;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.jdbc.Targets;
import leasehold.internal.link.Link;
import leasehold.internal.text.Say;

/**
 * The tables that transactions have read and written, without a schema and in lower case. The server's locks show them,
 * also through views and functions.
 */
public record TableUsage(Set<String> reads, Set<String> writes) {
    private static final String POSTGRESQL = """
            SELECT r.relname, l.mode = 'RowExclusiveLock'
              FROM pg_locks l JOIN pg_class r ON r.oid = coalesce(pg_partition_root(l.relation), l.relation)
              JOIN pg_namespace n ON n.oid = r.relnamespace
             WHERE l.pid = pg_backend_pid() AND l.mode IN ('AccessShareLock', 'RowExclusiveLock')
               AND r.relkind IN ('r', 'p', 'm', 'f') AND r.relpersistence <> 't'
               AND n.nspname NOT IN ('pg_catalog', 'information_schema', 'lease', 'lease_guard', 'lease_gate',
                                     'lease_outbox')""";
    private static final String MAY_READ_LOCKS = "SELECT 1 WHERE has_table_privilege('pg_locks', 'SELECT') "
            + "AND has_function_privilege('pg_lock_status()', 'EXECUTE')";
    private static final String MYSQL = """
            SELECT object_name, lock_type = 'SHARED_WRITE', object_schema FROM performance_schema.metadata_locks
             WHERE owner_thread_id = PS_CURRENT_THREAD_ID() AND object_type = 'TABLE'""";
    private static final String MARIADB = MYSQL.replace("PS_CURRENT_THREAD_ID()",
            "(SELECT thread_id FROM performance_schema.threads WHERE processlist_id = CONNECTION_ID())");
    public static final TableUsage NONE = new TableUsage(Set.of(), Set.of());

    private static final Set<String> SERVERS_OWN =
            Set.of("mysql", "performance_schema", "information_schema", "sys", "lease_guard", "lease_gate");
    private static final Pattern FRAMEWORKS_OWN =
            Pattern.compile("(leasehold|django)_.*|batch_(job|step)_.*|.*_seq|hibernate_sequences?");
    /** MySQL's other errors leave the transaction as it was. */
    private static final Set<Integer> ROLLED_BACK = Set.of(1020, 1213);
    private static final Map<String, String> REMEDIES = Map.of(
            MYSQL, "keep performance_schema on, and grant its login SELECT on performance_schema.metadata_locks, "
                    + "as leasectl guard grant does",
            MARIADB, "start the server with performance_schema=ON and performance_schema_instrument=wait/lock/metadata/"
                    + "sql/mdl=ON, and grant its login SELECT on performance_schema.metadata_locks and "
                    + "performance_schema.threads");
    private static final Set<String> TOLD = ConcurrentHashMap.newKeySet();
    private static final Map<String, Boolean> IS_UNSEEN = new ConcurrentHashMap<>();

    /** Those of the open transaction. Null if the server cannot tell, which is logged once for each job. */
    public static TableUsage find(Connection connection, String job) throws SQLException {
        String query = switch (Dialect.of(connection)) {
            case POSTGRESQL -> Dialect.query(connection, MAY_READ_LOCKS).isEmpty() ? null : POSTGRESQL;
            case MYSQL -> Dialect.value(connection, "SELECT VERSION()").contains("MariaDB") ? MARIADB : MYSQL;
            case OTHER -> null;
        };
        List<List<String>> locks = query == null ? null : readLocks(connection, query);
        IS_UNSEEN.put(job, locks == null && query != null && REMEDIES.containsKey(query));
        if (locks == null) {
            tellOnce(job, query == null ? null : REMEDIES.get(query));
            return null;
        }
        var touched = new TableUsage(new TreeSet<>(), new TreeSet<>());
        for (List<String> lock : locks) {
            String table = bare(lock.get(0));
            if (!(lock.size() > 2 && SERVERS_OWN.contains(lock.get(2))) && isUsers(table)) {
                (Set.of("t", "true", "1").contains(lock.get(1)) ? touched.writes : touched.reads).add(table);
            }
        }
        return touched;
    }

    /** Whether the job's last look has failed, although its server could tell. */
    public static boolean isUnseen(String job) {
        return IS_UNSEEN.getOrDefault(job, false);
    }

    /** For a server that cannot tell: the writes that the statements on the connection have shown. */
    public static TableUsage ofStatements(Connection connection) {
        return new TableUsage(Set.of(), Interceptor.targetsOf(connection).stream().map(TableUsage::bare)
                .filter(table -> isUsers(table) || table.equals(Targets.UNSEEN))
                .collect(Collectors.toCollection(TreeSet::new)));
    }

    /** Whether no write may be missing. */
    public boolean hasAllWrites() {
        return !writes.isEmpty() && !writes.contains(Targets.UNSEEN);
    }

    public static boolean isUsers(String table) {
        return !FRAMEWORKS_OWN.matcher(table).matches();
    }

    public static String bare(String table) {
        return table.substring(table.lastIndexOf('.') + 1).replaceAll("[\"`]", "").toLowerCase(Locale.ROOT);
    }

    public TableUsage merge(TableUsage other) {
        return new TableUsage(union(reads, other.reads), union(writes, other.writes));
    }

    /** MySQL's answer has at least the query's own lock, unless that instrument is off. */
    private static List<List<String>> readLocks(Connection connection, String query) throws SQLException {
        try {
            List<List<String>> locks = Dialect.query(connection, query);
            return locks.isEmpty() && !query.equals(POSTGRESQL) ? null : locks;
        } catch (SQLException error) {
            if (error.getErrorCode() <= 0 || ROLLED_BACK.contains(error.getErrorCode())) {
                throw error;
            }
            return null;
        }
    }

    private static void tellOnce(String job, String remedy) {
        String message = Say.TABLES_UNSEEN.of(job, remedy == null ? "" : ": " + remedy);
        if (!TOLD.add(job)) {
            return;
        }
        if (remedy == null) {
            Link.LOG.info("{}", message);
        } else {
            Link.LOG.warn("{}", message);
        }
    }

    private static Set<String> union(Collection<String> one, Collection<String> other) {
        Set<String> both = new TreeSet<>(one);
        both.addAll(other);
        return both;
    }
}
