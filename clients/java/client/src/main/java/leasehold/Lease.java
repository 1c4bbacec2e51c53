package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.UUID;
import java.util.stream.IntStream;
import javax.sql.DataSource;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.Ledger;
import leasehold.internal.jdbc.Frameworks;
import leasehold.internal.jdbc.Gate;
import leasehold.internal.jdbc.ReadOnly;
import leasehold.internal.jdbc.Unmanaged;
import leasehold.internal.link.Link;
import leasehold.internal.link.Pass;
import leasehold.internal.link.Wire;

/** A grant. Pass its fence and claim id to whatever you write to. Thread-safe. */
public abstract class Lease {
    final Leasehold client;
    final Attempt attempt;
    final JsonNode grant;
    private final Unmanaged unmanaged;
    /** The open transactions of {@link #transaction}. */
    private final Map<Connection, Transaction> own = Collections.synchronizedMap(new IdentityHashMap<>(2));

    Lease(Leasehold client, Attempt attempt) {
        this.client = client;
        this.attempt = attempt;
        grant = attempt.grant;
        unmanaged = new Unmanaged(attempt);
        attempt.ledger.unseen = unmanaged;
        attempt.beforeWrite = client.backend::beforeWrite;
    }

    public String kind() {
        return attempt.kind();
    }

    public String name() {
        return attempt.name();
    }

    public String holder() {
        return grant.path("holder").asText();
    }

    public long fence() {
        return attempt.fence();
    }

    public UUID claimId() {
        return UUID.fromString(attempt.claimId());
    }

    public int attempt() {
        return grant.path("attempt").asInt(1);
    }

    public long generation() {
        return grant.path("generation").asLong(1);
    }

    /** An empty object if there is no payload. */
    public JsonNode payload() {
        return grant.has("payload") ? grant.get("payload") : Wire.object();
    }

    public <T> T payload(Class<T> type) {
        return client.payloads.fromTree(payload(), type);
    }

    /** Whether the next effect may begin. Once false, it stays false. */
    public boolean isHeld() {
        return attempt.isHeld();
    }

    /** Reports progress, which restarts the timeout. Throws LeaseLostException unless the lease is held. */
    public void check() {
        attempt.check();
    }

    /** For another process that writes under this lease. */
    public Permit permit() {
        return credentials();
    }

    Permit credentials() {
        return new Permit(kind(), name(), fence(), claimId(), generation(), attempt.checks.verify());
    }

    /**
     * Calls the work in a transaction, and commits if it returns and the lease is still held. Otherwise rolls back and
     * throws. Statements that the connection has not yet committed become part of the transaction.
     */
    public <E extends Exception> void transaction(Connection connection, Handler<Connection, E> work)
            throws E, SQLException {
        if (findTransaction(connection) != null) {
            throw new IllegalStateException("the connection is already in a managed transaction, which " + this
                    + " checks before its commit; use it directly");
        }
        attempt.checkWrite();
        boolean wasAutoCommit = connection.getAutoCommit();
        connection.setAutoCommit(false);
        var transaction = new Transaction(this, "JDBC");
        own.put(connection, transaction);
        try {
            transaction.run(connection, wasAutoCommit, work);
        } finally {
            own.remove(connection);
        }
    }

    /** The same, on a connection of its own. */
    public <E extends Exception> void transaction(DataSource source, Handler<Connection, E> work)
            throws E, SQLException {
        try (Connection connection = source.getConnection()) {
            transaction(connection, work);
        } catch (Exception error) {
            ReadOnly.leave(() -> source, error);
            throw error;
        }
    }

    /** Fences the connection's transaction: throws LeaseLostException if a successor has passed the gate. */
    public void gate(Connection connection) throws SQLException {
        gate(connection, Wire.label(grant));
    }

    /** The same, for a resource that leases of different names write to. */
    public void gate(Connection connection, String resource) throws SQLException {
        require(connection, List.of(resource), null);
    }

    /** Like {@code gate}, and returns false if an attempt of this generation has already committed the effect. */
    public boolean once(Connection connection, String effect) throws SQLException {
        return require(connection, List.of(Wire.label(grant)), Objects.requireNonNull(effect))[0];
    }

    @Override
    public String toString() {
        return attempt.toString();
    }

    /** The managed transaction of the connection or, for null, of the thread. Null if there is none. */
    Transaction findTransaction(Connection connection) {
        Transaction known = own.get(connection);
        return known != null ? known : Frameworks.FINDERS.stream().map(finder -> finder.join(this, connection))
                .filter(Objects::nonNull).findFirst().orElse(null);
    }

    Boolean[] require(Connection connection, List<String> resources, String effect) throws SQLException {
        attempt.checkWrite();
        Transaction transaction = findTransaction(connection);
        boolean isInProcess = client.backend.isInProcess();
        if (!isInProcess && transaction == null && !connection.getAutoCommit()) {
            attempt.checks.atGate(connection);
        }
        attempt.beforeWrite.handle(connection);
        String key = Gate.keyOf(credentials(), effect);
        List<Pass> passes = resources.stream().map(resource -> new Pass(resource, key)).toList();
        Gate.Admission admission;
        try {
            admission = isInProcess
                    ? new Gate.Admission(client.backend.admit(grant, passes, attempt.ledger::isPending), null)
                    : Gate.require(connection, credentials(), resources, effect, this instanceof Run);
        } catch (LeaseLostException stale) {
            attempt.lose(Attempt.Hold.OVER);
            attempt.ledger.noteRefusal();
            throw stale;
        }
        List<Pass> admitted = IntStream.range(0, passes.size()).filter(i -> admission.isNew()[i]).mapToObj(passes::get)
                .toList();
        if (transaction != null) {
            transaction.record(connection, admitted, admitted.size() < passes.size());
        } else {
            attempt.ledger.note(Ledger.Fact.OUTPUT);
            client.backend.committed(Set.copyOf(admitted));
            unmanaged.record(connection, admission.xid(), isInProcess ? List.of() : admitted);
        }
        return admission.isNew();
    }

    /** Like Wire.payload. A result that cannot be sent is replaced, because failing would repeat the work. */
    ObjectNode toResult(Object result) {
        try {
            return Wire.payload("result", client.payloads.toTree(result));
        } catch (RuntimeException | StackOverflowError error) { // as for entities that refer to each other
            String reason = Wire.reason(error.toString(), Wire.REASON_CHARACTERS);
            Link.LOG.error("{} finishes without its result: {}", this, reason);
            return Wire.object().set("result", Wire.object().put("result_error", reason));
        }
    }
}
