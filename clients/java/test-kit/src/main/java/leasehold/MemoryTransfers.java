package leasehold;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.money.ReturnNotice;
import leasehold.internal.money.StoredTransfer;
import leasehold.internal.money.TransferRow;
import leasehold.internal.money.TransferState;
import leasehold.internal.money.TransferTables;

/** Takes the place of the tables of transfers. Its rows roll back with those of the jobs' table. */
final class MemoryTransfers extends TransferTables {
    private final InProcess backend;
    private final MemoryTable jobs;
    /** By run, seal and payee. */
    private final Map<String, Map<String, NavigableMap<String, String>>> copies = new HashMap<>();
    private final Map<String, NavigableMap<String, TransferRow>> records = new HashMap<>();
    /** By the transfer's name. */
    private final Map<String, List<ReturnNotice>> notices = new HashMap<>();

    MemoryTransfers(InProcess backend, MemoryTable jobs) {
        this.backend = backend;
        this.jobs = jobs;
    }

    synchronized void clear() {
        copies.clear();
        records.clear();
        notices.clear();
    }

    @Override
    public Map<String, String> definitions() {
        return Map.of();
    }

    @Override
    public synchronized Query copy(Connection connection, String run, String seal, Query amounts) throws SQLException {
        NavigableMap<String, String> copy = new TreeMap<>();
        Dialect.query(connection, amounts.sql(), amounts.parameters()).forEach(row -> copy.put(row.get(0), row.get(1)));
        put(copiesOf(run), seal, copy);
        return amounts;
    }

    @Override
    public synchronized List<String> readSeals(Connection connection, String run) {
        return List.copyOf(copiesOf(run).keySet());
    }

    @Override
    public synchronized List<Due> readPage(Connection connection, String run, String seal, String after) {
        return copiesOf(run).get(seal).tailMap(after, false).entrySet().stream().limit(PAGE)
                .map(due -> new Due(due.getKey(), due.getValue())).toList();
    }

    @Override
    public synchronized List<Due> readSent(Connection connection, String run, String first, String last) {
        return recordsOf(run).subMap(first, true, last, true).entrySet().stream()
                .filter(one -> one.getValue().state() == TransferState.SENT)
                .map(one -> new Due(one.getKey(), one.getValue().amount())).toList();
    }

    @Override
    public synchronized List<String> readRecordedPayees(Connection connection, String run, String after) {
        return List.copyOf(recordsOf(run).tailMap(after, false).keySet());
    }

    @Override
    public synchronized void addMissing(Connection connection, String run, String seal, List<String> payees) {
        Map<String, String> copy = copiesOf(run).get(seal);
        payees.forEach(payee -> put(copy, payee, copy.getOrDefault(payee, "0")));
    }

    @Override
    public synchronized void keepAsFirst(Connection connection, String run, String seal, String noteRun) {
        put(copiesOf(noteRun), FIRST_LIST, new TreeMap<>(copiesOf(run).get(seal)));
    }

    @Override
    public synchronized void deleteCopy(Connection connection, String run, String seal) {
        put(copiesOf(run), seal, null);
    }

    @Override
    public synchronized String readSeal(Connection connection, String run) {
        return copiesOf(run).keySet().stream().findAny().orElse(null);
    }

    @Override
    public synchronized boolean mayHavePaid(Connection connection, String run) {
        return recordsOf(run).values().stream().anyMatch(row -> row.state().bank != TransferState.Bank.NO);
    }

    @Override
    public synchronized StoredTransfer read(Connection connection, String run, String seal, String payee) {
        String due = copiesOf(run).getOrDefault(seal, new TreeMap<>()).get(payee);
        boolean hasNotices = notices.containsKey(run + "/" + payee);
        return new StoredTransfer(due, recordsOf(run).get(payee), hasNotices);
    }

    @Override
    public synchronized boolean write(Connection connection, String run, String payee, TransferRow last,
            TransferRow row) {
        boolean isCurrent = Objects.equals(last, recordsOf(run).get(payee));
        if (isCurrent) {
            put(recordsOf(run), payee, row);
        }
        return isCurrent;
    }

    /** Only leasectl reads the returned payments, so the kit does not keep them. */
    @Override
    public void keepReturned(Connection connection, String run, String payee, String time) {}

    @Override
    public synchronized List<ReturnNotice> readNotices(Connection connection, String run, String payee) {
        return notices.getOrDefault(run + "/" + payee, List.of());
    }

    @Override
    public synchronized Map<String, Integer> findPayments(Connection connection, String receipt) {
        Map<String, Integer> payments = new HashMap<>();
        notices.forEach((name, own) -> own.stream().filter(notice -> notice.receipt().equals(receipt))
                .forEach(notice -> payments.put(name, notice.payment())));
        records.forEach((run, rows) -> rows.forEach((payee, row) -> {
            if (receipt.equals(row.receipt())) {
                boolean isDisputed = row.state() == TransferState.DISPUTED;
                payments.put(run + "/" + payee, isDisputed ? row.payment() - 1 : row.payment());
            }
        }));
        return payments;
    }

    /** The transaction is the application's, and not a job's. */
    @Override
    public synchronized void addNotice(Connection connection, String run, String payee, ReturnNotice notice) {
        List<ReturnNotice> own = notices.computeIfAbsent(run + "/" + payee, any -> new CopyOnWriteArrayList<>());
        own.add(notice);
        backend.transactions.afterCompletion(hasCommitted -> own.removeIf(one -> one == notice && !hasCommitted));
    }

    /** A null value removes the key. */
    private <V> void put(Map<String, V> rows, String key, V value) {
        V before = rows.get(key);
        jobs.onRollback(() -> {
            synchronized (this) {
                rows.compute(key, (same, now) -> before);
            }
        });
        rows.compute(key, (same, now) -> value);
    }

    private Map<String, NavigableMap<String, String>> copiesOf(String run) {
        return copies.computeIfAbsent(run, key -> new HashMap<>());
    }

    private NavigableMap<String, TransferRow> recordsOf(String run) {
        return records.computeIfAbsent(run, key -> new TreeMap<>());
    }
}
