package leasehold.internal.jdbc;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import leasehold.LeaseLostException;
import leasehold.Permit;
import leasehold.internal.link.Pass;
import leasehold.internal.link.Wire;

/** The calls of lease_gate, in the application's transaction. */
public final class Gate {
    /** Where another database on the server has used the resource, the effect is under a key that includes this one. */
    private static final String RECORDED_ON_MYSQL = """
            SELECT 1 FROM lease_gate.effect
             WHERE resource IN (CONVERT(? USING utf8mb4),
                                UNHEX(SHA2(CONCAT(DATABASE(), '/', CONVERT(? USING utf8mb4)), 256)))
               AND effect = CONVERT(? USING utf8mb4) AND claim_id = ?""";

    /** Whether each resource was admitted, and PostgreSQL's id of the transaction, which is null on MySQL. */
    public record Admission(Boolean[] isNew, String xid) {}

    private Gate() {}

    public static String keyOf(Permit permit, String effect) {
        return effect == null || permit.generation() == 1 ? effect : effect + "#" + permit.generation();
    }

    /** With {@code isShared}, transactions under the lease's own name do not wait for each other. */
    public static Admission require(Connection connection, Permit permit, List<String> resources, String effect,
            boolean isShared) throws SQLException {
        if (connection.getAutoCommit()) {
            throw new IllegalStateException("the gate must share a transaction with the effect, but autocommit is on");
        }
        String label = permit.kind() + "/" + permit.name();
        try {
            return Dialect.of(connection) == Dialect.MYSQL ? ofMysql(connection, permit, resources, effect)
                    : ofPostgresql(connection, permit, resources, effect, isShared && resources.equals(List.of(label)));
        } catch (SQLException error) {
            if (!"LE101".equals(error.getSQLState())) {
                throw error;
            }
            throw new LeaseLostException(label + " (fence " + permit.fence() + ") is stale at the gate", error);
        }
    }

    /** The passes whose effect key the connection does not see, as after a rollback to a savepoint. */
    public static List<Pass> missing(Connection connection, Collection<Pass> passes, String claimId)
            throws SQLException {
        List<Pass> effects = passes.stream().filter(pass -> pass.effect() != null).toList();
        List<Pass> missing = new ArrayList<>();
        if (effects.isEmpty() || Dialect.of(connection) == Dialect.MYSQL) {
            for (Pass pass : effects) {
                String resource = pass.resource();
                if (Dialect.value(connection, RECORDED_ON_MYSQL, resource, resource, pass.effect(), claimId) == null) {
                    missing.add(pass);
                }
            }
            return missing;
        }
        return Dialect.query(connection, """
                SELECT p.ord FROM unnest(?::text[], ?::text[]) WITH ORDINALITY p (resource, effect, ord)
                 WHERE NOT EXISTS (SELECT FROM lease_gate.effect e
                                    WHERE e.resource = p.resource AND e.effect = p.effect)""",
                connection.createArrayOf("text", effects.stream().map(Pass::resource).toArray()),
                connection.createArrayOf("text", effects.stream().map(Pass::effect).toArray()))
                .stream().map(row -> effects.get(Integer.parseInt(row.get(0)) - 1)).toList();
    }

    private static Admission ofMysql(Connection connection, Permit permit, List<String> resources, String effect)
            throws SQLException {
        var isNew = new Boolean[resources.size()];
        Dialect.query(connection, "SET @lease_gate_database = DATABASE()");
        Dialect.call(connection, "lease_gate.require_each", Wire.JSON.valueToTree(resources).toString(), permit.fence(),
                permit.claimId().toString(), keyOf(permit, effect))
                .forEach(row -> isNew[Integer.parseInt(row.get(0)) - 1] = row.get(2).equals("admit"));
        return new Admission(isNew, null);
    }

    private static Admission ofPostgresql(Connection connection, Permit permit, List<String> resources, String effect,
            boolean mayShare) throws SQLException {
        boolean shares = mayShare && Integer.parseInt(Dialect.value(connection, "SELECT lease_gate.version()")) >= 3;
        List<List<String>> rows = Dialect.query(connection, shares
                ? "SELECT lease_gate.require_shared(?, ?, ?, ?::text), pg_current_xact_id()::text"
                : "SELECT verdict, pg_current_xact_id()::text FROM lease_gate.require_each(?, ?, ?, ?::text) "
                        + "ORDER BY ord",
                shares ? resources.get(0) : connection.createArrayOf("text", resources.toArray()),
                permit.fence(), permit.claimId(), keyOf(permit, effect));
        return new Admission(rows.stream().map(row -> row.get(0).equals("admit")).toArray(Boolean[]::new),
                rows.get(0).get(1));
    }
}
