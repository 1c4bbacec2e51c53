package leasehold;

import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/**
 * Gated transactions that the application ends itself. While the connection is open, PostgreSQL tells their outcome. On
 * MySQL the effect keys do, and a savepoint shows whether the transaction is still the same.
 */
final class Unmanaged {
    private static final Set<String> WARNED_KINDS = ConcurrentHashMap.newKeySet();
    private static final String MYSQL = ""; // in place of a transaction's id

    /** The passes on one connection, each with the id of the last transaction that made it. */
    private static final class Use {
        final Map<Pass, String> xids = new HashMap<>();
        String lastXid;

        List<Pass> last() {
            return xids.keySet().stream().filter(pass -> xids.get(pass).equals(lastXid)).toList();
        }
    }

    private final Lease lease;
    private final Map<Connection, Use> uses = new IdentityHashMap<>(2);
    private boolean hasClosed;

    Unmanaged(Lease lease) {
        this.lease = lease;
    }

    synchronized void record(Connection connection, String id, List<Pass> admitted) throws SQLException {
        if (admitted.isEmpty()) {
            return;
        }
        if (id == null && admitted.get(0).effect() != null) {
            Dialect.query(connection, "SAVEPOINT leasehold_" + lease.fence());
        }
        String xid = id == null ? MYSQL : id;
        hasClosed |= uses.keySet().removeIf(Unmanaged::isClosed);
        Use use = uses.computeIfAbsent(connection, key -> new Use());
        admitted.forEach(pass -> use.xids.put(pass, xid));
        use.lastXid = xid;
    }

    /** Whether each pass committed. Those whose outcome is unknown are left out, with a warning. */
    synchronized Map<Pass, Boolean> outcomes() {
        Map<Pass, Boolean> outcomes = new HashMap<>();
        if (hasClosed) {
            warn("the connection is closed");
        }
        uses.forEach((connection, use) -> {
            try {
                ask(connection, use).forEach((pass, is) -> outcomes.merge(pass, is, Boolean::logicalOr));
            } catch (SQLException error) {
                warn(error.getMessage());
            }
        });
        uses.clear();
        return outcomes;
    }

    /** Rolls back the transactions that are still open and hold an effect key. */
    synchronized void rollBack() {
        uses.forEach((connection, use) -> {
            try {
                if (use.last().stream().anyMatch(pass -> pass.effect() != null) && isOpen(connection, use.lastXid)) {
                    Link.LOG.warn("{} was given up after once(), so its transaction is rolled back", lease);
                    connection.rollback();
                }
            } catch (SQLException error) {
                Link.LOG.warn("could not roll back the transaction of {}: {}", lease, error.getMessage());
            }
        });
    }

    private boolean isOpen(Connection connection, String xid) throws SQLException {
        if (!xid.equals(MYSQL)) {
            return "OPEN".equals(stateOf(connection))
                    && "in progress".equals(statuses(connection, Set.of(xid)).get(xid));
        }
        try {
            Dialect.query(connection, "RELEASE SAVEPOINT leasehold_" + lease.fence());
            return true;
        } catch (SQLException ended) {
            return false;
        }
    }

    private static boolean isClosed(Connection connection) {
        try {
            return connection.isClosed();
        } catch (SQLException broken) {
            return true;
        }
    }

    private Map<Pass, Boolean> ask(Connection connection, Use use) throws SQLException {
        Map<Pass, Boolean> outcomes = new HashMap<>();
        String state = stateOf(connection);
        if (use.lastXid.equals(MYSQL) && !isClosed(connection)) {
            List<Pass> missing = Pass.missing(connection, List.copyOf(use.xids.keySet()));
            use.xids.keySet().forEach(pass -> outcomes.put(pass, !missing.contains(pass)));
            if (use.xids.keySet().stream().anyMatch(pass -> pass.effect() == null)) {
                warn("MySQL does not tell without once()");
            }
        } else if (state == null) {
            warn("the connection is closed, or is not from the PostgreSQL driver");
        } else if (state.equals("FAILED")) {
            use.last().forEach(pass -> outcomes.put(pass, false));
        } else {
            Map<String, String> statuses = statuses(connection, new HashSet<>(use.xids.values()));
            use.xids.forEach((pass, xid) -> outcomes.put(pass, !"aborted".equals(statuses.get(xid))));
            Pass.missing(connection, List.copyOf(use.xids.keySet())).forEach(pass -> outcomes.put(pass, false));
            if (statuses.containsValue("in progress")) {
                warn("it is still open");
            }
            if (state.equals("IDLE") && !connection.getAutoCommit()) {
                connection.rollback(); // these queries began a transaction
            }
        }
        return outcomes;
    }

    private static Map<String, String> statuses(Connection connection, Set<String> xids) throws SQLException {
        Map<String, String> statuses = new HashMap<>();
        try (var query = connection.prepareStatement("SELECT x, pg_xact_status(x::xid8) FROM unnest(?::text[]) x")) {
            query.setArray(1, connection.createArrayOf("text", xids.toArray()));
            for (ResultSet rows = query.executeQuery(); rows.next();) {
                statuses.put(rows.getString(1), rows.getString(2));
            }
        }
        return statuses;
    }

    /** IDLE, OPEN or FAILED, which JDBC has no call for. Null if the connection is closed or from another driver. */
    static String stateOf(Connection connection) {
        try {
            Class<?> driver = Class.forName("org.postgresql.core.BaseConnection");
            return connection.isClosed() ? null
                    : driver.getMethod("getTransactionState").invoke(connection.unwrap(driver)).toString();
        } catch (ReflectiveOperationException | SQLException unknown) {
            return null;
        }
    }

    private void warn(String cause) {
        if (WARNED_KINDS.add(lease.kind())) {
            Link.LOG.warn("{} finishes, but cannot tell whether its gated transaction committed: {}. Write inside "
                    + "transaction(connection, work). This is logged once for each kind.", lease, cause);
        }
    }
}
