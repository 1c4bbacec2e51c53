package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.sql.Types;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Stream;
import java.util.stream.StreamSupport;
import leasehold.annotation.Nullable;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/** Adds items of one kind. Immutable. A payload is null or maps to a JSON object. */
public final class Pool {
    private final Leasehold client;
    private final String kind;
    private final ObjectNode options;

    Pool(Leasehold client, String kind, ObjectNode options) {
        this.client = client;
        this.kind = kind;
        this.options = options;
    }

    /** A pool whose items wait this long before a worker can claim them. */
    public Pool delay(Duration delay) {
        return new Pool(client, kind, options.deepCopy().put("delay_ms", delay.toMillis()));
    }

    /** A pool that begins a new generation of a name that has ended. */
    public Pool again(boolean again) {
        var pool = new Pool(client, kind, options.deepCopy());
        Wire.flag(pool.options, "again", again);
        return pool;
    }

    public void request(String name) {
        request(name, null);
    }

    /** Adds an item unless it is already waiting. Throws RefusedException if a worker has it or it has ended. */
    public void request(String name, @Nullable Object payload) {
        client.link().call(kind, "request", name, field(payload).setAll(options), "requested");
    }

    /** Adds items, up to 1,000 per message. Returns the outcomes of the refused names. */
    public Map<String, String> requestMany(Iterable<String> names) {
        return requestMany(names, name -> null);
    }

    public Map<String, String> requestMany(Iterable<String> names, Function<String, ?> payloads) {
        Map<String, String> refused = new LinkedHashMap<>();
        Stream<JsonNode> valid = StreamSupport.stream(names.spliterator(), false).<JsonNode>map(name -> {
            try {
                Wire.checkName(Objects.toString(name, ""), Wire.NAME_BYTES);
                return field(payloads.apply(name)).put("lease", name);
            } catch (IllegalArgumentException error) {
                Link.LOG.warn("{} item {} was not requested: {}", kind, TextNode.valueOf(name), error.getMessage());
                refused.put(String.valueOf(name), "malformed");
                return null;
            }
        }).filter(Objects::nonNull);
        Wire.<JsonNode>split(valid::iterator, Wire.ITEMS, item -> item, (part, items) -> {
            JsonNode data = options.deepCopy().set("items", items);
            JsonNode result = client.link().call(kind, "request", client.link().holder, data, "answered");
            if (result.has("original")) {
                throw new UnansweredException(Messages.BULK_RESULT_LOST.of(kind));
            }
            for (JsonNode item : result.path("items")) {
                if (!Wire.outcome(item).equals("requested")) {
                    refused.put(item.path("lease").asText(), Wire.outcome(item));
                }
            }
        });
        return refused;
    }

    /** Requests an item if the connection's transaction commits. Needs the role lease_producer, and not Kafka. */
    public void enqueue(Connection connection, String name, @Nullable Object payload) throws SQLException {
        if (client.backend.isInProcess()) {
            JsonNode data = field(payload).setAll(options);
            client.backend.checkRequest(name, data);
            client.backend.afterCommit(() -> client.link().call(kind, "request", name, data, "requested"));
            return;
        }
        try (var query = connection.prepareStatement("SELECT lease.enqueue(?, ?, ?::jsonb, ? * interval '1 ms', ?)")) {
            query.setString(1, kind);
            query.setString(2, Wire.checkName(name, Wire.NAME_BYTES));
            query.setString(3, payload == null ? null : field(payload).get("payload").toString());
            query.setObject(4, options.path("delay_ms").numberValue(), Types.BIGINT);
            query.setBoolean(5, options.has("again"));
            query.execute();
        } catch (SQLException error) {
            if (!List.of("3F000", "42883", "42000").contains(String.valueOf(error.getSQLState()))) {
                throw error;
            }
            throw new SQLException("enqueue needs a connection to the coordinator's database; in the application's, "
                    + "use Leasehold.outbox", error.getSQLState(), error);
        }
    }

    private ObjectNode field(Object payload) {
        return Wire.payload("payload", client.payloads.toTree(payload));
    }
}
