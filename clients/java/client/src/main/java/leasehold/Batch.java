package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.UUID;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import javax.sql.DataSource;
import leasehold.annotation.Nullable;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.Ledger;
import leasehold.internal.attempt.Rollback;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/** A bundle, or a single item. Returning finishes the items that were not failed; an exception fails all. */
public final class Batch {
    private record Failure(String reason, boolean retry) {}

    /** One item of a batch. */
    public static final class Entry {
        private final Item lease;
        private final JsonNode fields;
        private volatile Failure failure;
        private volatile boolean isRecorded;

        private Entry(Item lease, JsonNode fields) {
            this.lease = lease;
            this.fields = fields;
        }

        public String name() {
            return fields.path("lease").asText();
        }

        public JsonNode payload() {
            return fields.hasNonNull("payload") ? fields.get("payload") : Wire.object();
        }

        public <T> T payload(Class<T> type) {
            return lease.client.payloads.fromTree(payload(), type);
        }

        /**
         * Fails this item alone. If {@link Batch#once} has returned it, this also throws to roll back the transaction,
         * and the others are retried.
         */
        public void fail(@Nullable String reason, boolean retry) {
            giveUp(Objects.toString(reason, ""), retry);
            if (isRecorded) {
                throw new Rollback(name());
            }
        }

        boolean hasFailed() {
            return failure != null;
        }

        /** Null unless it has failed, and is to be retried. */
        String reasonToRetry() {
            return hasFailed() && failure.retry ? failure.reason : null;
        }

        private void giveUp(String reason, boolean retry) {
            failure = new Failure(reason, retry);
            lease.attempt.ledger.giveUp(lease.kind() + "/" + name());
        }
    }

    final Item lease;
    private final boolean isBundle;
    private final List<Entry> items = new ArrayList<>();

    Batch(Item lease) {
        this.lease = lease;
        isBundle = lease.isBundle();
        (isBundle ? lease.payload().path("items") : List.of(lease.grant))
                .forEach(one -> items.add(new Entry(lease, one)));
    }

    public List<Entry> items() {
        return Collections.unmodifiableList(items);
    }

    public long fence() {
        return lease.fence();
    }

    public UUID claimId() {
        return lease.claimId();
    }

    /** See {@link Lease#check}. */
    public void check() {
        lease.check();
    }

    /** See {@link Item#later}. A bundle stays whole, and all its items run again. */
    public void later(Duration delay) {
        lease.later(delay);
    }

    /** See {@link Lease#transaction(Connection, Handler)}. */
    public <E extends Exception> void transaction(Connection connection, Handler<Connection, E> work)
            throws E, SQLException {
        lease.transaction(connection, work);
    }

    /** See {@link Lease#transaction(DataSource, Handler)}. */
    public <E extends Exception> void transaction(DataSource source, Handler<Connection, E> work)
            throws E, SQLException {
        lease.transaction(source, work);
    }

    /** Fences the transaction for the items that were not failed, and returns those that still need the effect. */
    public List<Entry> once(Connection connection, String effect) throws SQLException {
        List<Entry> open = notFailed();
        if (open.isEmpty()) {
            lease.gate(connection);
            return open;
        }
        List<String> resources = Stream.concat(open.stream().map(Entry::name), Stream.of(lease.name()))
                .distinct().map(name -> lease.kind() + "/" + name).toList();
        Boolean[] isNew = lease.require(connection, resources, Objects.requireNonNull(effect));
        List<Entry> admitted = IntStream.range(0, open.size()).filter(i -> isNew[i]).mapToObj(open::get).toList();
        admitted.forEach(item -> item.isRecorded = true);
        return admitted;
    }

    private List<Entry> notFailed() {
        return items.stream().filter(item -> item.failure == null).toList();
    }

    void handle(Handler<Batch, ?> handler) throws Exception {
        try {
            handler.handle(this);
        } catch (Rollback rollback) {
            if (lease.is("release")) {
                throw rollback;
            }
            Link.LOG.warn("{} was interrupted: {}", lease, rollback.getMessage());
            notFailed().forEach(item -> item.giveUp(rollback.toString(), true));
            lease.attempt.ledger.giveUp(Wire.label(lease.grant));
            lease.attempt.ledger.unseen.rollBack();
        } catch (RuntimeException error) {
            if (!lease.attempt.ledger.has(Ledger.Fact.COMPLETE)) {
                throw error;
            }
            Link.LOG.warn("{} threw after its work had committed", lease, error);
        }
        if (lease.is("release")) { // the handler has caught what later() threw
            return;
        }
        if (isBundle && lease.hasDoneAll()) {
            int length = Wire.REASON_CHARACTERS;
            while (Wire.encode(failures(length)).length > Wire.PAYLOAD_BYTES) {
                length /= 2;
            }
            lease.verdict = new Item.Verdict("finish", Wire.payload("result", failures(length)));
        } else if (!isBundle && items.get(0).failure != null) {
            lease.fail(items.get(0).failure.reason, items.get(0).failure.retry);
        }
    }

    /** Calls a plain handler for each item of a bundle. A bundle can only finish or fail its items one by one. */
    void handleEach(Handler<Item, ?> handler) {
        var outside = LeaseScope.without(lease); // each item answers for its own transactions
        try (outside) {
            for (Entry entry : items) {
                check();
                if (Link.now() >= lease.stopAt) {
                    entry.giveUp(Messages.BUNDLE_UNREACHED.of(), true);
                    continue;
                }
                var item = new Item(lease, entry.name(), entry.payload());
                item.attempt.enter(Attempt.Phase.WORKING);
                item.handle(handler);
                item.attempt.enter(Attempt.Phase.REPORTING);
                if (item.is("release") && entry == items.get(0)) {
                    lease.verdict = item.verdict;
                    return;
                }
                if (item.is("fail")) {
                    JsonNode data = item.verdict.data();
                    entry.giveUp(data.path("reason").asText(), data.path("retry").asBoolean(true));
                } else if (!item.is("finish")) {
                    entry.giveUp("its handler put it off", true);
                }
            }
        }
    }

    private JsonNode failures(int length) {
        ArrayNode failed = Wire.JSON.createArrayNode();
        Map<Failure, ArrayNode> groups = new HashMap<>();
        for (int i = 0; i < items.size(); i++) {
            Failure failure = items.get(i).failure;
            if (failure != null) {
                groups.computeIfAbsent(new Failure(Wire.reason(failure.reason, length), failure.retry), key ->
                        failed.addObject().put("reason", key.reason).put("retry", key.retry).putArray("items")).add(i);
            }
        }
        return Wire.object().set("failed", failed);
    }
}
