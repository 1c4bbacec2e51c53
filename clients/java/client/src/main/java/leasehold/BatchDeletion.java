package leasehold;

import java.nio.file.NoSuchFileException;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import leasehold.internal.files.DeleterContext;
import leasehold.internal.files.Fate;
import leasehold.internal.files.OutageDetector;
import leasehold.internal.files.PurgeSearch;
import leasehold.internal.files.Quarantine;
import leasehold.internal.files.Successors;
import leasehold.internal.files.Usage;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/**
 * What a worker does with one batch of keys. The rules are in tests/clients/rules/deletions.txt. One transaction checks
 * the keys. The worker then changes the store, and a second transaction records each key's fate.
 */
final class BatchDeletion {
    private static final int ERROR_LENGTH_MAX = 300;

    /** The wait of a batch whose store is down. */
    private record Pause(Duration delay, String reason) {}

    private final DeleterEngine engine;
    private final DeleterOptions options;
    private final Batch batch;
    private final Item lease;
    private final String kind;
    private final OutboxTable table;
    private final List<String> keys = new ArrayList<>();
    private final Set<String> purges = new HashSet<>();
    /** The keys that this database's outbox has sent. */
    private final Set<String> sent = new HashSet<>();
    /** The keys that are in use, each with its reason or null. */
    private final Map<String, String> used = new HashMap<>();
    /** The keys whose deletion has begun. Any other unused key was queued again with a new delay. */
    private final Set<String> begun = new HashSet<>();
    private final Map<String, List<String>> successors = new HashMap<>();
    private final Map<String, Fate> fates = new HashMap<>();
    /** The purges whose files an undeclared column may need, each with its reason. */
    private final Map<String, String> postponed = new HashMap<>();
    /** It is null if the Deleter has no store. */
    private DeleterContext context;

    BatchDeletion(DeleterEngine engine, Batch batch) {
        this.engine = engine;
        this.batch = batch;
        options = engine.options;
        lease = batch.lease;
        kind = lease.kind();
        table = lease.client.backend.outboxTable();
        for (Batch.Entry entry : batch.items()) {
            keys.add(entry.name());
            if (Quarantine.PURGE.equals(entry.payload())) {
                purges.add(entry.name());
            }
        }
    }

    void run() throws Exception {
        requireWorkingStore();
        if (options.store != null) {
            context = engine.batchContext(lease.client, kind, keys);
            searchBeforePurges();
        }
        engine.inTransaction(lease.client, lease, connection -> {
            checkKeys(connection);
            beginDeletions(connection);
            readSuccessors(connection);
        });
        Pause pause = processAll();
        if (!fates.isEmpty()) {
            engine.inTransaction(lease.client, lease, this::recordFates);
        }
        if (pause != null) {
            Link.LOG.warn("{} is put off: {}", lease, pause.reason);
            lease.later(pause.delay, pause.reason);
        }
        if (isSingleKeptItem()) {
            lease.finish(Map.of("kept", true));
        }
    }

    private void requireWorkingStore() throws Exception {
        String fault = engine.checkStore(lease.client, kind, keys);
        if (fault == null) {
            return;
        }
        Duration delay = engine.outages.delayFor(lease.name(), Link.now());
        if (delay != null) {
            lease.later(delay, fault);
        }
        throw Reason.parse(fault).toException(); // Dead items raise an alert even if the kind has no brake.
    }

    private void searchBeforePurges() throws Exception {
        if (!options.hasQuarantine() || purges.isEmpty()) {
            return;
        }
        Map<String, String> found;
        if (lease.client.backend.isInProcess()) { // In the test kit, a month passes at once.
            found = PurgeSearch.run(context, purges, batch::check);
        } else {
            found = engine.purgeSearch.recent(context, purges, batch::check);
        }
        for (Map.Entry<String, String> file : found.entrySet()) {
            if (!engine.quarantine.copiesOf(file.getKey()).isEmpty()) {
                postponed.put(file.getKey(), file.getValue());
            }
        }
    }

    private void checkKeys(Connection connection) throws Exception {
        sent.addAll(table.lockSent(connection, kind, OutboxTable.ordered(keys)));
        used.putAll(findUsed(connection, OutboxTable.ordered(sent)));
    }

    private Map<String, String> findUsed(Connection connection, List<String> asked) throws Exception {
        if (context == null) {
            return Usage.findUsed(options.inUse, connection, asked);
        }
        return context.aliases().findUsed(connection, asked);
    }

    private void beginDeletions(Connection connection) throws Exception {
        Set<String> unused = new HashSet<>(sent);
        unused.removeAll(used.keySet());
        if (!options.hasQuarantine()) {
            unused.removeAll(purges);
        }
        if (!unused.isEmpty()) {
            begun.addAll(table.beginWork(connection, kind, OutboxTable.ordered(unused)));
        }
        Set<String> deletedForGood = new HashSet<>(begun);
        if (options.hasQuarantine()) {
            deletedForGood.retainAll(purges);
            deletedForGood.removeAll(postponed.keySet());
        }
        if (!deletedForGood.isEmpty()) {
            options.forget.forget(connection, OutboxTable.ordered(deletedForGood));
        }
    }

    /** A use without a reason may be a lenient collation's match, which must not hide a renamed row. */
    private void readSuccessors(Connection connection) throws SQLException {
        List<String> asked = new ArrayList<>(begun);
        used.keySet().stream().filter(key -> used.get(key) == null).forEach(asked::add);
        if (!asked.isEmpty() && options.store != null) {
            successors.putAll(table.successors(connection, kind, asked));
        }
    }

    /**
     * Stops and returns a pause if the store is down, and otherwise returns null. After a failure, the other keys are
     * tried in random order, so that a folder of bad files is not taken for an outage.
     */
    private Pause processAll() throws InterruptedException {
        List<Batch.Entry> remaining = new LinkedList<>(batch.items());
        int failuresInARow = 0;
        boolean mayPause = true;
        boolean isShuffled = false;
        while (!remaining.isEmpty()) {
            batch.check();
            restoreEarly();
            Batch.Entry entry = remaining.remove(0);
            String outcome = process(entry);
            lease.client.observer.deletionEnded(kind, outcome);
            if (List.of("deleted", "quarantined", "restored").contains(outcome)) {
                failuresInARow = 0;
                engine.outages.noteSuccess(Link.now());
                continue;
            }
            String error = entry.reasonToRetry();
            if (error == null) {
                continue;
            }
            if (!isShuffled) {
                Collections.shuffle(remaining);
                isShuffled = true;
            }
            failuresInARow++;
            if (failuresInARow == OutageDetector.FAILURES_IN_A_ROW && mayPause) {
                Duration delay = engine.outages.delayFor(lease.name(), Link.now());
                if (delay != null) {
                    return new Pause(delay,
                            Messages.STORE_DOWN.of(failuresInARow, Wire.reason(error, ERROR_LENGTH_MAX)));
                }
                mayPause = false;
            }
        }
        return null;
    }

    private void restoreEarly() throws InterruptedException {
        if (options.hasQuarantine() && !lease.client.backend.isInProcess() && engine.earlyRestore.isDue(Link.now())) {
            int restored = engine.earlyRestore.run(context, keys);
            for (int i = 0; i < restored; i++) {
                lease.client.observer.deletionEnded(kind, "restored");
            }
        }
    }

    /** Returns the outcome under which the key is counted. */
    private String process(Batch.Entry entry) throws InterruptedException {
        String label = kind + "/" + entry.name();
        if (!sent.contains(entry.name())) {
            Link.LOG.error("{} was {}", label, Messages.NOT_FROM_OUTBOX.of());
            entry.fail(Messages.NOT_FROM_OUTBOX.of(), false);
            return "unknown";
        }
        Fate fate;
        try {
            fate = keepOrRemove(entry);
        } catch (InterruptedException interrupt) {
            throw interrupt;
        } catch (Exception error) {
            Link.LOG.warn("{} was not deleted: {}", label, error.toString());
            fail(entry, error);
            return "failed";
        }
        if (fate == null) {
            Link.LOG.info("{} is kept: it has a new delay", label);
            return "kept";
        }
        log(label, fate);
        fates.put(entry.name(), fate);
        return fate.name();
    }

    /** Returns null for a key with a new delay, on which a later item decides. */
    private Fate keepOrRemove(Batch.Entry entry) throws Exception {
        String key = entry.name();
        if (purges.contains(key) && !options.hasQuarantine()) {
            throw Messages.QUARANTINE_OFF.reason().toException();
        }
        Fate kept = keepForSuccessor(key);
        if (kept != null) {
            return kept;
        }
        if (used.containsKey(key)) {
            return keep(key, used.get(key));
        }
        if (!begun.contains(key)) {
            return null;
        }
        if (postponed.containsKey(key)) {
            return Fate.postponed(postponed.get(key));
        }
        Fate fate = remove(key);
        if (fate.name().equals("deleted")) {
            callAfter(entry);
        }
        return fate;
    }

    private Fate keepForSuccessor(String key) throws Exception {
        if (!successors.containsKey(key)) {
            return null;
        }
        Successors.Need need = new Successors(context, key).findNeed(successors.get(key));
        if (need == null) {
            return null;
        }
        Fate fate = keep(key, need.reason());
        return need.doubtfulSuccessor() == null ? fate : fate.forSuccessor(need.doubtfulSuccessor());
    }

    private Fate keep(String key, String reason) throws Exception {
        if (options.store == null) {
            return new Fate("kept", reason);
        }
        if (!options.hasQuarantine()) {
            return engine.quarantine.leave(key, reason);
        }
        return engine.quarantine.keep(key, reason, purges.contains(key));
    }

    private Fate remove(String key) throws Exception {
        if (options.hasQuarantine()) {
            return engine.quarantine.remove(key, purges.contains(key));
        }
        try {
            options.delete.handle(options.store == null ? key : options.store.canonicalKey(key));
        } catch (NoSuchFileException gone) {
            Link.LOG.debug("{} was already gone", key);
        }
        return Fate.DELETED;
    }

    /** If the hook fails, the item fails too, but its fate must still say that the file is gone. */
    private void callAfter(Batch.Entry entry) throws InterruptedException {
        try {
            options.after.handle(entry.name());
        } catch (InterruptedException interrupt) {
            throw interrupt;
        } catch (Exception error) {
            Link.LOG.warn(Messages.AFTER_FAILED.of(entry.name(), error));
            fail(entry, error);
        }
    }

    private void fail(Batch.Entry entry, Exception error) {
        entry.fail(error.toString(), !options.isPermanent.test(error));
    }

    private void log(String label, Fate fate) {
        if (fate.isLost()) {
            if (!engine.hasLoggedLostFile.getAndSet(true)) {
                Link.LOG.warn("{}: {}", label, fate.reason());
            }
        } else if (fate.successor() != null || fate.isPostponed()) {
            Link.LOG.warn("{} is kept: {}", label, fate.reason());
        } else if (List.of("kept", "restored").contains(fate.name())) {
            Link.LOG.info("{} is {}: {}", label, fate.name(), Objects.toString(fate.reason(), "it is in use"));
        }
    }

    /** Locks the outbox's rows, and then the fates. */
    private void recordFates(Connection connection) throws SQLException {
        Map<Fate, List<String>> keysByFate = fates.keySet().stream().collect(Collectors.groupingBy(fates::get));
        if (keysByFate.size() > 1) { // Each call below locks its keys in order, but several calls together do not.
            table.lockSent(connection, kind, OutboxTable.ordered(fates.keySet()));
        }
        queueNextChecks(connection);
        List<Fate> restoredFirst = new ArrayList<>(keysByFate.keySet());
        restoredFirst.sort(Comparator.comparing(fate -> !fate.name().equals("restored")));
        for (Fate fate : restoredFirst) {
            String name = fate.isLost() ? "deleted" : fate.name();
            table.remember(connection, kind, keysByFate.get(fate), name, fate.reason());
        }
    }

    private void queueNextChecks(Connection connection) throws SQLException {
        List<String> toPurge = keysWith(Fate::needsPurge);
        if (!toPurge.isEmpty()) {
            table.store(connection, kind, toPurge, Quarantine.PURGE, options.quarantine);
        }
        List<String> toSearchAgain = keysWith(Fate::isPostponed);
        if (!toSearchAgain.isEmpty()) {
            table.store(connection, kind, toSearchAgain, Quarantine.PURGE, engine.purgeSearch.recheckDelay());
        }
        List<String> inDoubt = keysWith(fate -> fate.successor() != null);
        if (!inDoubt.isEmpty()) {
            table.store(connection, kind, inDoubt, Successors.RECHECK, Successors.RECHECK_DELAY);
            // Writing the records again keeps them from expiring while the doubt lasts.
            table.addSuccessors(connection, kind,
                    inDoubt.stream().map(key -> new OutboxTable.Successor(key, fates.get(key).successor())).toList());
        }
    }

    private List<String> keysWith(Predicate<Fate> test) {
        return OutboxTable.ordered(fates.keySet().stream().filter(key -> test.test(fates.get(key))).toList());
    }

    private boolean isSingleKeptItem() {
        if (lease.isBundle() || batch.items().get(0).hasFailed()) {
            return false;
        }
        return begun.isEmpty() || fates.values().stream().anyMatch(fate -> fate.successor() != null);
    }
}
