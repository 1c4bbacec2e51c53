package leasehold;

import java.io.Serializable;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import leasehold.internal.basis.Verifier;
import leasehold.internal.jdbc.Gate;

/**
 * What another process needs to write through the gate for a lease. It holds no secret and needs no client. The holder
 * does not see its transactions: wait for their commits before the lease finishes.
 *
 * @param hasPin whether its calls also verify the run in the database's guard. Null means false
 */
public record Permit(String kind, String name, long fence, UUID claimId, long generation, Boolean hasPin)
        implements Serializable {
    public Permit {
        hasPin = Boolean.TRUE.equals(hasPin);
    }

    /** A permit that only the gate checks. */
    public Permit(String kind, String name, long fence, UUID claimId, long generation) {
        this(kind, name, fence, claimId, generation, false);
    }

    /** See {@link Lease#gate(Connection)}. */
    public void gate(Connection connection) throws SQLException {
        gate(connection, kind + "/" + name);
    }

    /** See {@link Lease#gate(Connection, String)}. */
    public void gate(Connection connection, String resource) throws SQLException {
        require(connection, resource, null);
    }

    /** See {@link Lease#once}. */
    public boolean once(Connection connection, String effect) throws SQLException {
        return require(connection, kind + "/" + name, Objects.requireNonNull(effect));
    }

    private boolean require(Connection connection, String resource, String effect) throws SQLException {
        if (hasPin && !connection.getAutoCommit()) {
            Verifier.verify(this, connection);
        }
        return Gate.require(connection, this, List.of(resource), effect, true).isNew()[0];
    }
}
