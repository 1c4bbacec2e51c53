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
import leasehold.internal.text.Messages;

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

    private static final Set<String> SYSTEM_SCHEMAS =
            Set.of("mysql", "performance_schema", "information_schema", "sys", "lease_guard", "lease_gate");
    private static final Pattern FRAMEWORK_TABLES =
            Pattern.compile("(leasehold|django)_.*|batch_(job|step)_.*|.*_seq|hibernate_sequences?");
    /** These errors of MySQL roll the transaction back. Its other errors leave the transaction as it was. */
    private static final Set<Integer> ROLLED_BACK = Set.of(1020, 1213);
    private static final Map<String, String> REMEDIES = Map.of(
            MYSQL, "keep performance_schema on, and grant its login SELECT on performance_schema.metadata_locks, "
                    + "as leasectl guard grant does",
            MARIADB, "start the server with performance_schema=ON and performance_schema_instrument=wait/lock/metadata/"
                    + "sql/mdl=ON, and grant its login SELECT on performance_schema.metadata_locks and "
                    + "performance_schema.threads");
    private static final Set<String> LOGGED_JOBS = ConcurrentHashMap.newKeySet();
    private static final Map<String, Boolean> NEEDS_SET_UP = new ConcurrentHashMap<>();

    /** Returns the usage of the open transaction, or null if the server cannot tell. That is logged once for a job. */
    public static TableUsage find(Connection connection, String job) throws SQLException {
        String query = chooseQuery(connection);
        List<List<String>> locks = query == null ? null : readLocks(connection, query);
        if (locks == null) {
            String remedy = query == null ? null : REMEDIES.get(query);
            NEEDS_SET_UP.put(job, remedy != null);
            logOnce(job, remedy);
            return null;
        }
        NEEDS_SET_UP.put(job, false);
        return ofLocks(locks);
    }

    /** Returns the query for the session's locks, or null if the server has none that this login may run. */
    private static String chooseQuery(Connection connection) throws SQLException {
        return switch (Dialect.of(connection)) {
            case POSTGRESQL -> Dialect.query(connection, MAY_READ_LOCKS).isEmpty() ? null : POSTGRESQL;
            case MYSQL -> Dialect.value(connection, "SELECT VERSION()").contains("MariaDB") ? MARIADB : MYSQL;
            case OTHER -> null;
        };
    }

    /** Each lock has its table, whether it is for writing and, on MySQL, its schema. */
    private static TableUsage ofLocks(List<List<String>> locks) {
        var usage = new TableUsage(new TreeSet<>(), new TreeSet<>());
        for (List<String> lock : locks) {
            String table = bareName(lock.get(0));
            boolean isInSystemSchema = lock.size() > 2 && SYSTEM_SCHEMAS.contains(lock.get(2));
            if (isInSystemSchema || !isApplicationTable(table)) {
                continue;
            }
            if (Set.of("t", "true", "1").contains(lock.get(1))) {
                usage.writes.add(table);
            } else {
                usage.reads.add(table);
            }
        }
        return usage;
    }

    /** Tells whether the job's last {@link #find} has failed on a server that could be set up to answer. */
    public static boolean needsSetUp(String job) {
        return NEEDS_SET_UP.getOrDefault(job, false);
    }

    /** Returns the writes that the connection's statements have shown. It serves where the server cannot tell. */
    public static TableUsage ofStatements(Connection connection) {
        return new TableUsage(Set.of(), Interceptor.targetsOf(connection).stream().map(TableUsage::bareName)
                .filter(table -> isApplicationTable(table) || table.equals(Targets.UNSEEN))
                .collect(Collectors.toCollection(TreeSet::new)));
    }

    /** Tells whether the set of written tables is known to be complete. */
    public boolean hasAllWrites() {
        return !writes.isEmpty() && !writes.contains(Targets.UNSEEN);
    }

    /** Tells whether the table belongs neither to Leasehold nor to a framework. */
    public static boolean isApplicationTable(String table) {
        return !FRAMEWORK_TABLES.matcher(table).matches();
    }

    /** Returns a table's name without its schema and quotes, in lower case. */
    public static String bareName(String table) {
        return table.substring(table.lastIndexOf('.') + 1).replaceAll("[\"`]", "").toLowerCase(Locale.ROOT);
    }

    public TableUsage merge(TableUsage other) {
        return new TableUsage(union(reads, other.reads), union(writes, other.writes));
    }

    /**
     * Returns null if the locks are hidden. MySQL shows at least this query's own lock, unless the instrument is off.
     */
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

    private static void logOnce(String job, String remedy) {
        String message = Messages.TABLES_UNSEEN.of(job, remedy == null ? "" : ": " + remedy);
        if (!LOGGED_JOBS.add(job)) {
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
