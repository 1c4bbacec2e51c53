package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import leasehold.annotation.Nullable;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.link.Wire;
import leasehold.internal.money.ReturnRegistration;
import leasehold.internal.text.Messages;

/**
 * Requests items of one pool kind if the application's transaction commits, through the outbox in its own database.
 * The key becomes the item's name. The forms without a connection use the thread's Spring transaction. Immutable.
 */
public final class Outbox {
    private static final Duration DELAY_MAX = Duration.ofDays(365_000);

    private final Leasehold client;
    private final String kind;

    private interface Call<T> {
        T on(Connection connection) throws SQLException;
    }

    Outbox(Leasehold client, String kind) {
        if (!kind.matches("[a-z][a-z0-9_-]{0,31}")) {
            throw new IllegalArgumentException(Messages.KIND_INVALID.of("'" + kind + "'"));
        }
        this.client = client;
        this.kind = kind;
    }

    /**
     * Replaces a waiting row with this key, delay and payload included. After one that was sent, it is new work. The
     * payload is null or maps to a JSON object.
     */
    public void enqueue(Connection connection, String key, @Nullable Object payload, Duration delay)
            throws SQLException {
        enqueueAll(connection, List.of(key), payload, delay);
    }

    public void enqueue(String key, @Nullable Object payload, Duration delay) {
        inTransaction(connection -> {
            enqueue(connection, key, payload, delay);
            return null;
        });
    }

    /** Enqueues any number of keys, with one statement for thousands. */
    public void enqueueAll(Connection connection, Collection<String> keys, @Nullable Object payload, Duration delay)
            throws SQLException {
        checkDelay(delay);
        JsonNode json = Wire.payload("payload", client.payloads.toTree(payload)).get("payload");
        check(connection, keys);
        client.backend.outboxTable().store(connection, kind, OutboxTable.ordered(keys), json, delay);
    }

    public void enqueueAll(Collection<String> keys, @Nullable Object payload, Duration delay) {
        inTransaction(connection -> {
            enqueueAll(connection, keys, payload, delay);
            return null;
        });
    }

    /**
     * Keeps a {@link Deleter} from the key, in the transaction that adds a reference to it. Returns whether a deletion
     * was pending; after false there was none, or the object is already gone. Throws TooLateException if it has begun.
     */
    public boolean reference(Connection connection, String key) throws SQLException {
        check(connection, List.of(key));
        String verdict = client.backend.outboxTable().reference(connection, kind, List.of(key)).get(0);
        if (verdict.equals("too_late")) {
            throw Messages.TOO_LATE.reason(kind, key).toException(TooLateException::new);
        }
        return !verdict.equals("none");
    }

    public boolean reference(String key) {
        return inTransaction(connection -> reference(connection, key));
    }

    /** Removes the waiting row. Throws TooLateException if there is none, because its work may have begun or ended. */
    public void withdraw(Connection connection, String key) throws SQLException {
        if (!withdrawIfPresent(connection, key)) {
            throw Messages.NOTHING_TO_WITHDRAW.reason(kind, key).toException(TooLateException::new);
        }
    }

    public void withdraw(String key) {
        inTransaction(connection -> {
            withdraw(connection, key);
            return null;
        });
    }

    /** Returns false if there is no row. Throws TooLateException while its work may be in progress. */
    public boolean withdrawIfPresent(Connection connection, String key) throws SQLException {
        check(connection, List.of(key));
        String verdict = client.backend.outboxTable().remove(connection, kind, key);
        if (verdict.equals("too_late")) {
            throw Messages.WITHDRAWAL_TOO_LATE.reason(kind, key).toException(TooLateException::new);
        }
        return verdict.equals("withdrawn");
    }

    public boolean withdrawIfPresent(String key) {
        return inTransaction(connection -> withdrawIfPresent(connection, key));
    }

    /**
     * Notes that the bank has returned a payment of this kind of transfers. {@code reference} is the one that
     * {@code send} gave the bank, and {@code receipt} is the bank's id of the payment. A notice may be repeated, and
     * may come at any time. A worker then calls {@link Sender#returned} once, and lists the transfer. If the
     * reference is null or a shortened one, the payment is found by its id.
     *
     * @throws IllegalArgumentException unless the notice names one transfer in this database
     */
    public void recordReturn(Connection connection, @Nullable String reference, String receipt, @Nullable String reason)
            throws SQLException {
        check(connection, List.of());
        new ReturnRegistration(connection, this, client.backend.transferTables()).record(reference, receipt, reason);
    }

    public void recordReturn(@Nullable String reference, String receipt, @Nullable String reason) {
        inTransaction(connection -> {
            recordReturn(connection, reference, receipt, reason);
            return null;
        });
    }

    /** For framework integrations. */
    public OutboxTable table() {
        return client.backend.outboxTable();
    }

    static Duration checkDelay(Duration delay) {
        if (delay.isNegative() || delay.compareTo(DELAY_MAX) > 0) {
            throw new IllegalArgumentException("the delay must be between 0 and 1000 years, not " + delay);
        }
        return delay;
    }

    private static void check(Connection connection, Collection<String> keys) throws SQLException {
        for (String key : keys) {
            if (Wire.checkName(key, Wire.NAME_BYTES).startsWith("~bundle/")) {
                throw new IllegalArgumentException(Messages.KEY_RESERVED.of("'" + key + "'"));
            }
        }
        if (connection.getAutoCommit()) {
            throw new IllegalStateException(
                    "the outbox must share a transaction with the change, but autocommit is on");
        }
    }

    /** The exception is unchecked, because Spring would commit after a checked one. */
    private <T> T inTransaction(Call<T> call) {
        Connection connection = client.application.currentConnection();
        if (connection == null) {
            throw new IllegalStateException("the outbox must share a transaction with the change: call it in a Spring "
                    + "transaction on one DataSource, or pass the connection");
        }
        try {
            return call.on(connection);
        } catch (SQLException error) {
            throw new LeaseException("the outbox of " + kind + " failed: " + error.getMessage(), error);
        }
    }
}
