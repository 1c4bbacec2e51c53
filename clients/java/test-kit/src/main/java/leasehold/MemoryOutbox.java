package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/** Takes the place of the outboxes and their forwarder. It uses the backend's monitor. */
final class MemoryOutbox extends OutboxTable {
    /** A withdrawal is never due. */
    private record Row(String kind, String key, JsonNode payload, long due, Thread writer) {
        boolean isWithdrawal() {
            return due == Long.MAX_VALUE;
        }

        String label() {
            return kind + "/" + key;
        }
    }

    private final InProcess backend;
    private final List<Row> uncommitted = new ArrayList<>();
    private final Map<String, Row> waiting = new LinkedHashMap<>();
    private final Set<String> sent = new HashSet<>();

    MemoryOutbox(InProcess backend) {
        this.backend = backend;
    }

    @Override
    public void store(Connection connection, String kind, String key, JsonNode payload, Duration delay) {
        change(new Row(kind, key, payload, Link.now() + delay.toMillis(), Thread.currentThread()));
    }

    @Override
    public String remove(Connection connection, String kind, String key) {
        var withdrawal = new Row(kind, key, null, Long.MAX_VALUE, Thread.currentThread());
        synchronized (backend) {
            forward(null);
            if (sent.contains(withdrawal.label())) {
                return "too_late";
            }
            Row seen = uncommitted.stream()
                    .filter(row -> row.label().equals(withdrawal.label()) && row.writer == withdrawal.writer)
                    .reduce(waiting.get(withdrawal.label()), (earlier, later) -> later);
            change(withdrawal);
            return seen == null || seen.isWithdrawal() ? "none" : "withdrawn";
        }
    }

    /** Sends the rows that are due, and those of {@code dueKind} whatever their delay. */
    void forward(String dueKind) {
        sent.removeIf(label -> !isOpen(label));
        for (Row row : List.copyOf(waiting.values())) {
            boolean isLocked = uncommitted.stream().anyMatch(other -> other.label().equals(row.label()));
            if ((Link.now() >= row.due || row.kind.equals(dueKind)) && !isOpen(row.label()) && !isLocked) {
                waiting.remove(row.label());
                sent.add(row.label());
                JsonNode data = Wire.payload("payload", row.payload).put("again", true);
                backend.decisions.request(backend.decisions.obtain(row.kind, row.key, true), data, null);
            }
        }
    }

    void clear() {
        uncommitted.clear();
        waiting.clear();
        sent.clear();
    }

    private boolean isOpen(String label) {
        LeaseRow item = backend.decisions.rows.get(label);
        return item != null && (!item.isFinal() || item.is("dead"));
    }

    private void change(Row row) {
        synchronized (backend) {
            uncommitted.add(row);
        }
        backend.transactions.afterCompletion(hasCommitted -> {
            synchronized (backend) {
                if (uncommitted.remove(row) && hasCommitted) {
                    waiting.compute(row.label(), (label, old) -> row.isWithdrawal() ? null : row);
                }
                forward(null);
            }
        });
    }
}
