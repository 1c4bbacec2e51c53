package leasehold;

import java.io.Serializable;
import java.sql.Connection;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.UUID;

/**
 * What another process needs to write through the gate for a lease. It holds no secret and needs no client. Only the
 * gate checks it, and the holder does not see its transactions: wait for their commits before the lease finishes.
 */
public record Permit(String kind, String name, long fence, UUID claimId, long generation) implements Serializable {
    /** Whether each resource was admitted, and PostgreSQL's id of the transaction, which is null on MySQL. */
    record Admission(Boolean[] isNew, String xid) {}

    /** See {@link Lease#gate(Connection)}. */
    public void gate(Connection connection) throws SQLException {
        gate(connection, kind + "/" + name);
    }

    /** See {@link Lease#gate(Connection, String)}. */
    public void gate(Connection connection, String resource) throws SQLException {
        require(connection, List.of(resource), null, true);
    }

    /** See {@link Lease#once}. */
    public boolean once(Connection connection, String effect) throws SQLException {
        return require(connection, List.of(kind + "/" + name), Objects.requireNonNull(effect), true).isNew[0];
    }

    String keyOf(String effect) {
        return effect == null || generation == 1 ? effect : effect + "#" + generation;
    }

    /** With {@code isShared}, transactions under the lease's own name do not wait for each other. */
    Admission require(Connection connection, List<String> resources, String effect, boolean isShared)
            throws SQLException {
        if (connection.getAutoCommit()) {
            throw new IllegalStateException("the gate must share a transaction with the effect, but autocommit is on");
        }
        try {
            return Dialect.of(connection) == Dialect.MYSQL ? requireOfMysql(connection, resources, effect)
                    : requireOfPostgresql(connection, resources, effect, isShared);
        } catch (SQLException error) {
            if (!"LE101".equals(error.getSQLState())) {
                throw error;
            }
            throw new LeaseLostException(kind + "/" + name + " (fence " + fence + ") is stale at the gate", error);
        }
    }

    private Admission requireOfMysql(Connection connection, List<String> resources, String effect) throws SQLException {
        var isNew = new Boolean[resources.size()];
        String names = Wire.JSON.valueToTree(resources).toString();
        Dialect.call(connection, "lease_gate.require_each", names, fence, claimId.toString(), keyOf(effect))
                .forEach(row -> isNew[Integer.parseInt(row.get(0)) - 1] = row.get(2).equals("admit"));
        return new Admission(isNew, null);
    }

    private static boolean hasSharing(Connection connection) throws SQLException {
        return Integer.parseInt(Dialect.query(connection, "SELECT lease_gate.version()").get(0).get(0)) >= 3;
    }

    private Admission requireOfPostgresql(
            Connection connection, List<String> resources, String effect, boolean isShared)
            throws SQLException {
        if (isShared && resources.equals(List.of(kind + "/" + name)) && hasSharing(connection)) {
            String query = "SELECT lease_gate.require_shared(?, ?, ?, ?::text), pg_current_xact_id()::text";
            List<String> row = Dialect.query(connection, query, resources.get(0), fence, claimId, keyOf(effect)).get(0);
            return new Admission(new Boolean[] {row.get(0).equals("admit")}, row.get(1));
        }
        try (var query = connection.prepareStatement("""
                SELECT array_agg(verdict = 'admit' ORDER BY ord), pg_current_xact_id()::text
                  FROM lease_gate.require_each(?, ?, ?, ?::text)""")) {
            query.setArray(1, connection.createArrayOf("text", resources.toArray()));
            query.setLong(2, fence);
            query.setObject(3, claimId);
            query.setString(4, keyOf(effect));
            ResultSet row = query.executeQuery();
            row.next();
            return new Admission((Boolean[]) row.getArray(1).getArray(), row.getString(2));
        }
    }
}
