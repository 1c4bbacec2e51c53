package leasehold;

import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import leasehold.internal.job.store.TransactionScope;

/** Keeps the rows of the books in memory. A change rolls back with the job's or the application's transaction. */
final class MemoryRows {
    /** The rows of one table. They are grouped by the beginning of their primary key, such as a run. */
    final class Table<V> {
        private final Map<String, NavigableMap<String, V>> groups = new ConcurrentHashMap<>();

        NavigableMap<String, V> of(String group) {
            return groups.computeIfAbsent(group, any -> new ConcurrentSkipListMap<>());
        }

        /** A null row removes the key. */
        void put(String group, String key, V row) {
            NavigableMap<String, V> rows = of(group);
            V before = rows.get(key);
            onRollback(() -> rows.compute(key, (same, now) -> before));
            rows.compute(key, (same, now) -> row);
        }

        void replaceAll(String group, Map<String, V> rows) {
            NavigableMap<String, V> before = of(group);
            onRollback(() -> groups.put(group, before));
            groups.put(group, new ConcurrentSkipListMap<>(rows));
        }
    }

    private final InProcess backend;
    private final List<Table<?>> tables = new CopyOnWriteArrayList<>();

    MemoryRows(InProcess backend) {
        this.backend = backend;
    }

    <V> Table<V> newTable() {
        var table = new Table<V>();
        tables.add(table);
        return table;
    }

    void clear() {
        tables.forEach(table -> table.groups.clear());
    }

    private void onRollback(Runnable undo) {
        if (TransactionScope.current() != null) {
            backend.jobs.onRollback(undo);
            return;
        }
        backend.transactions.afterCompletion(hasCommitted -> {
            if (!hasCommitted) {
                undo.run();
            }
        });
    }
}
