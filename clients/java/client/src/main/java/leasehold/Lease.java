package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.Collection;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import javax.sql.DataSource;

/** A grant. Pass its fence and claim id to whatever you write to. Thread-safe. */
public abstract class Lease {
    record Terms(long ttlMs, long timeoutMs, Consumer<Lease> onLost) {
        Terms {
            Wire.checkRange("ttl in milliseconds", ttlMs, 1000, TimeUnit.DAYS.toMillis(1));
            Wire.checkRange("timeout in milliseconds", timeoutMs, 1, Long.MAX_VALUE);
        }
    }

    final Leasehold client;
    final JsonNode grant;
    final Terms terms;
    final Ledger ledger = new Ledger(this);
    long renewAt;
    volatile long deadline;
    volatile long progressed = Link.now();
    volatile boolean isOver;
    volatile boolean isEnding;
    /** Whether the coordinator ended it before its deadline. */
    volatile boolean isRevoked;

    Lease(Leasehold client, JsonNode grant, long asked, Terms terms) {
        this.client = client;
        this.grant = grant;
        this.terms = terms;
        extend(asked);
    }

    public String kind() {
        return grant.path("kind").asText();
    }

    public String name() {
        return grant.path("lease").asText();
    }

    public String holder() {
        return grant.path("holder").asText();
    }

    public long fence() {
        return grant.path("fence").asLong();
    }

    public UUID claimId() {
        return UUID.fromString(grant.path("claim_id").asText());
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
        if (Link.now() >= deadline) {
            isOver = true;
        }
        return !isOver;
    }

    /** Reports progress, which restarts the timeout. Throws LeaseLostException unless the lease is held. */
    public void check() {
        if (!isHeld()) {
            throw new LeaseLostException(this + " is no longer held", null);
        }
        progressed = Link.now();
    }

    /** Like {@link #check}, before a write. After a refusal the work is incomplete, so it can no longer finish. */
    void checkWrite() {
        try {
            check();
        } catch (LeaseLostException lost) {
            ledger.noteRefusal();
            throw lost;
        }
    }

    /** For another process that writes under this lease. */
    public Permit permit() {
        return credentials();
    }

    /** Comes before writes that the client will not see. */
    void announceOutput() {}

    Permit credentials() {
        return new Permit(kind(), name(), fence(), claimId(), generation());
    }

    /**
     * Calls the work in a transaction, and commits if it returns and the lease is still held. Otherwise rolls back and
     * throws. Statements that the connection has not yet committed become part of the transaction.
     */
    public <E extends Exception> void transaction(Connection connection, Handler<Connection, E> work)
            throws E, SQLException {
        Transaction.run(this, connection, work);
    }

    /** The same, on a connection of its own. */
    public <E extends Exception> void transaction(DataSource source, Handler<Connection, E> work)
            throws E, SQLException {
        try (Connection connection = source.getConnection()) {
            transaction(connection, work);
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
        return Wire.label(grant) + " (fence " + fence() + ")";
    }

    /** The last tenth of the TTL is the margin in which a holder stops. */
    final void extend(long asked) {
        deadline = Math.max(deadline, asked + terms.ttlMs - terms.ttlMs / 10);
        renewAt = Math.max(renewAt, asked + terms.ttlMs / 3);
    }

    /** Called once it is lost, under the link's monitor. */
    void noteLoss() {
        client.observer.lost(kind());
    }

    /** Called before a managed transaction's first statement. Throws if it is already known that it cannot commit. */
    void afterBegin(Supplier<Collection<Connection>> used) {}

    /** Throws unless a managed transaction may commit. */
    void beforeCommit(Transaction transaction, Collection<Connection> used, boolean mayBeLast) {}

    /** Called at the gate, in a transaction that the application commits itself. */
    void beforeUnseenCommit(Connection connection) throws SQLException {}

    Boolean[] require(Connection connection, List<String> resources, String effect) throws SQLException {
        checkWrite();
        Permit permit = credentials();
        if (!client.backend.isInProcess() && ledger.find(connection) == null && !connection.getAutoCommit()) {
            beforeUnseenCommit(connection);
        }
        Permit.Admission admission;
        try {
            admission = client.backend.admit(this, connection, resources, effect);
        } catch (LeaseLostException stale) {
            isOver = true;
            ledger.noteRefusal();
            throw stale;
        }
        List<Pass> admitted = IntStream.range(0, resources.size()).filter(i -> admission.isNew()[i])
                .mapToObj(i -> new Pass(resources.get(i), permit.keyOf(effect))).toList();
        ledger.record(connection, admission.xid(), admitted, admitted.size() < resources.size());
        return admission.isNew();
    }
}
