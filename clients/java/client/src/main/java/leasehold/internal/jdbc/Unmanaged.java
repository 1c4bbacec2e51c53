package leasehold.internal.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.Ledger;
import leasehold.internal.link.Link;
import leasehold.internal.link.Pass;
import leasehold.internal.text.Messages;

/**
 * Gated transactions that the application ends itself. While the connection is open, PostgreSQL tells their outcome. On
 * MySQL the effect keys do, and a savepoint shows whether the transaction is still the same.
 */
public final class Unmanaged implements Ledger.Unseen {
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

    private final Attempt attempt;
    private final Map<Connection, Use> uses = new IdentityHashMap<>(2);
    private boolean hasClosed;

    public Unmanaged(Attempt attempt) {
        this.attempt = attempt;
    }

    public synchronized void record(Connection connection, String id, List<Pass> admitted) throws SQLException {
        if (admitted.isEmpty()) {
            return;
        }
        if (id == null) {
            Dialect.query(connection, "SAVEPOINT leasehold_" + attempt.fence());
        }
        String xid = id == null ? MYSQL : id;
        hasClosed |= uses.keySet().removeIf(Unmanaged::isClosed);
        Use use = uses.computeIfAbsent(connection, key -> new Use());
        admitted.forEach(pass -> use.xids.put(pass, xid));
        use.lastXid = xid;
    }

    /** Warns of the passes whose state is unknown. */
    @Override
    public synchronized Map<Pass, State> states() {
        Map<Pass, State> states = new HashMap<>();
        if (hasClosed) {
            warn("the connection is closed");
        }
        uses.forEach((connection, use) -> {
            try {
                ask(connection, use).forEach((pass, state) -> states.merge(pass, state,
                        (one, other) -> one.compareTo(other) > 0 ? one : other));
            } catch (SQLException error) {
                warn(error.getMessage());
            }
        });
        return states;
    }

    /** Rolls back the transactions that are still open and hold an effect key. */
    @Override
    public synchronized void rollBack() {
        uses.forEach((connection, use) -> {
            try {
                if (use.last().stream().anyMatch(pass -> pass.effect() != null) && isOpen(connection, use.lastXid)) {
                    Link.LOG.warn(Messages.GIVEN_UP_AFTER_ONCE.of(attempt));
                    connection.rollback();
                }
            } catch (SQLException error) {
                Link.LOG.warn("could not roll back the transaction of {}: {}", attempt, error.getMessage());
            }
        });
    }

    private boolean isOpen(Connection connection, String xid) throws SQLException {
        if (!xid.equals(MYSQL)) {
            return "OPEN".equals(Dialect.stateOf(connection))
                    && statuses(connection, Set.of(xid)).get(xid) == State.OPEN;
        }
        try {
            Dialect.query(connection, "RELEASE SAVEPOINT leasehold_" + attempt.fence());
            Dialect.query(connection, "SAVEPOINT leasehold_" + attempt.fence());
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

    private Map<Pass, State> ask(Connection connection, Use use) throws SQLException {
        Map<Pass, State> states = new HashMap<>();
        String state = Dialect.stateOf(connection);
        if (use.lastXid.equals(MYSQL) && !isClosed(connection)) {
            State known = isOpen(connection, MYSQL) ? State.OPEN : State.COMMITTED;
            use.xids.keySet().forEach(pass -> states.put(pass, known));
            Gate.missing(connection, use.xids.keySet(), attempt.claimId())
                    .forEach(pass -> states.put(pass, State.ABORTED));
            if (use.xids.keySet().stream().anyMatch(pass -> pass.effect() == null)) {
                warn("MySQL does not tell without once()");
            }
        } else if (state == null) {
            warn("the connection is closed, or is not from the PostgreSQL driver");
        } else if (state.equals("FAILED")) {
            use.last().forEach(pass -> states.put(pass, State.ABORTED));
        } else {
            Map<String, State> statuses = statuses(connection, new HashSet<>(use.xids.values()));
            use.xids.forEach((pass, xid) -> states.put(pass, statuses.get(xid)));
            Gate.missing(connection, use.xids.keySet(), attempt.claimId())
                    .forEach(pass -> states.put(pass, State.ABORTED));
            if (states.containsValue(State.OPEN) && !attempt.checks.exist()) {
                warn("it is still open");
            }
            if (state.equals("IDLE") && !connection.getAutoCommit()) {
                connection.rollback(); // these queries began a transaction
            }
        }
        return states;
    }

    private static Map<String, State> statuses(Connection connection, Set<String> xids) throws SQLException {
        return Dialect.query(connection, "SELECT x, pg_xact_status(x::xid8) FROM unnest(?::text[]) x",
                connection.createArrayOf("text", xids.toArray())).stream().collect(Collectors.toMap(row -> row.get(0),
                row -> "aborted".equals(row.get(1)) ? State.ABORTED
                        : "in progress".equals(row.get(1)) ? State.OPEN : State.COMMITTED));
    }

    private void warn(String cause) {
        if (WARNED_KINDS.add(attempt.kind())) {
            Link.LOG.warn(Messages.COMMIT_UNKNOWN.of(attempt, cause, "transaction(connection, work)"));
        }
    }
}
