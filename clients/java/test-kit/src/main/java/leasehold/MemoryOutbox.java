package leasehold;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.money.TransferState;

/** Takes the place of the outboxes and their forwarder. It uses the backend's monitor. */
final class MemoryOutbox extends OutboxTable {
    private static final Set<String> DISMISSED = Set.of(TransferState.HELD.text(), TransferState.WITHHELD.text(),
            TransferState.DROPPED.text(), TransferState.WAITING.text());

    /** A withdrawal is never due. */
    private record Row(String kind, String key, JsonNode payload, long due, Thread writer) {
        boolean isWithdrawal() {
            return due == Long.MAX_VALUE;
        }

        String label() {
            return kind + "/" + key;
        }
    }

    final Map<String, String> fates = new HashMap<>();
    private final Map<String, String> reasons = new HashMap<>();
    private final Map<String, Set<String>> successors = new HashMap<>();
    private final InProcess backend;
    private final List<List<Row>> uncommitted = new ArrayList<>();
    private final Map<String, Row> waiting = new LinkedHashMap<>();
    private final Set<String> sent = new HashSet<>();
    private final Set<String> begun = new HashSet<>();

    MemoryOutbox(InProcess backend) {
        this.backend = backend;
    }

    @Override
    public void store(Connection connection, String kind, List<String> keys, JsonNode payload, Duration delay) {
        long due = Link.now() + delay.toMillis();
        change(keys.stream().map(key -> new Row(kind, key, payload, due, Thread.currentThread())).toList());
    }

    @Override
    public void storeEach(Connection connection, String kind, Map<String, JsonNode> payloads) {
        change(ordered(payloads.keySet()).stream()
                .map(key -> new Row(kind, key, payloads.get(key), Link.now(), Thread.currentThread())).toList());
    }

    @Override
    public String remove(Connection connection, String kind, String key) {
        String verdict = reference(kind, key, false);
        return verdict.equals("sent") ? "too_late" : verdict;
    }

    @Override
    public List<String> reference(Connection connection, String kind, List<String> keys) {
        return keys.stream().map(key -> reference(kind, key, true)).toList();
    }

    /** It holds no locks, so it has no need to put them off. */
    @Override
    public boolean canConfirm(Connection connection, String kind, List<String> keys) {
        return false;
    }

    @Override
    public boolean isInstalled(Connection connection) {
        return true;
    }

    @Override
    public boolean hasFate(Connection connection, String kind, String key) {
        synchronized (backend) {
            return fates.containsKey(kind + "/" + key);
        }
    }

    @Override
    public void remember(Connection connection, String kind, List<String> keys, String fate, String reason) {
        synchronized (backend) {
            keys.forEach(key -> fates.put(kind + "/" + key, fate));
            keys.forEach(key -> reasons.put(kind + "/" + key, reason));
            change(keys.stream().filter(key -> fate.equals("restored") && !sent.contains(kind + "/" + key))
                    .map(key -> new Row(kind, key, null, Long.MAX_VALUE, Thread.currentThread())).toList());
        }
    }

    @Override
    public List<String> restored(Connection connection, String kind, String reason) {
        synchronized (backend) {
            return fates.keySet().stream().filter(label -> label.startsWith(kind + "/"))
                    .filter(label -> fates.get(label).equals("restored") && reason.equals(reasons.get(label)))
                    .map(label -> label.substring(kind.length() + 1)).toList();
        }
    }

    /** A rollback leaves these records. That does no harm, because a successor counts only while a row has it. */
    @Override
    public void addSuccessors(Connection connection, String kind, Collection<Successor> added) {
        synchronized (backend) {
            for (Successor successor : added) {
                successors.computeIfAbsent(kind + "/" + successor.key(), any -> new TreeSet<>()).add(successor.name());
            }
        }
    }

    @Override
    public Map<String, List<String>> successors(Connection connection, String kind, List<String> keys) {
        Map<String, List<String>> found = new HashMap<>();
        synchronized (backend) {
            for (String key : keys) {
                Set<String> names = successors.get(kind + "/" + key);
                if (names != null) {
                    found.put(key, List.copyOf(names));
                }
            }
        }
        return found;
    }

    @Override
    public void keys(Connection connection, String kind, Consumer<String> each) {
        synchronized (backend) {
            forward(null);
            Stream.concat(sent.stream(), waiting.keySet().stream()).filter(label -> label.startsWith(kind + "/"))
                    .forEach(label -> each.accept(label.substring(kind.length() + 1)));
        }
    }

    /** With {@code wakes}, the purge of a quarantined file becomes a check that is due now. */
    private String reference(String kind, String key, boolean wakes) {
        var withdrawal = new Row(kind, key, null, Long.MAX_VALUE, Thread.currentThread());
        synchronized (backend) {
            forward(null);
            if (sent.contains(withdrawal.label())) {
                return begun.contains(withdrawal.label()) ? "too_late" : "sent";
            }
            Row seen = uncommitted.stream().flatMap(List::stream)
                    .filter(row -> row.label().equals(withdrawal.label()) && row.writer == withdrawal.writer)
                    .reduce(waiting.get(withdrawal.label()), (earlier, later) -> later);
            if (seen != null && !seen.isWithdrawal() && "quarantined".equals(fates.get(withdrawal.label()))) {
                change(wakes ? List.of(new Row(kind, key, null, Link.now(), withdrawal.writer)) : List.of());
                return "sent";
            }
            change(List.of(withdrawal));
            return seen == null || seen.isWithdrawal() ? "none" : "withdrawn";
        }
    }

    @Override
    public List<String> lockSent(Connection connection, String kind, List<String> keys) {
        synchronized (backend) {
            return keys.stream().filter(key -> sent.contains(kind + "/" + key)).toList();
        }
    }

    @Override
    public List<String> beginWork(Connection connection, String kind, List<String> keys) {
        backend.transactions.afterCompletion(hasCommitted -> {
            synchronized (backend) {
                keys.stream().filter(key -> hasCommitted).forEach(key -> begun.add(kind + "/" + key));
            }
        });
        return keys;
    }

    @Override
    public boolean lockOne(Connection connection, String kind, String key) {
        return !lockSent(connection, kind, List.of(key)).isEmpty();
    }

    @Override
    public void beginOne(Connection connection, String kind, String key) {
        beginWork(connection, kind, List.of(key));
    }

    /** Sends the rows that are due, and those of {@code dueKind} whatever their delay. */
    void forward(String dueKind) {
        sent.removeIf(label -> !isOpen(label));
        begun.retainAll(sent);
        Set<String> locked = uncommitted.stream().flatMap(List::stream).map(Row::label).collect(Collectors.toSet());
        for (Row row : List.copyOf(waiting.values())) {
            boolean isLocked = locked.contains(row.label());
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
        begun.clear();
        fates.clear();
        reasons.clear();
        successors.clear();
    }

    private boolean isOpen(String label) {
        LeaseRow item = backend.decisions.rows.get(label);
        return item != null && (!item.isFinal() || item.is("dead") && !DISMISSED.contains(String.valueOf(item.code)));
    }

    private void change(List<Row> rows) {
        synchronized (backend) {
            uncommitted.add(rows);
        }
        backend.transactions.afterCompletion(hasCommitted -> {
            synchronized (backend) {
                if (uncommitted.remove(rows) && hasCommitted) {
                    rows.forEach(row -> waiting.compute(row.label(), (label, old) -> row.isWithdrawal() ? null : row));
                }
                forward(null);
            }
        });
    }
}
