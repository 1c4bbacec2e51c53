package leasehold;

import java.nio.file.NoSuchFileException;
import java.sql.Connection;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import java.util.function.Predicate;
import javax.sql.DataSource;
import leasehold.annotation.Nullable;
import leasehold.internal.files.Aliases;
import leasehold.internal.files.Erasure;
import leasehold.internal.files.EarlyRestore;
import leasehold.internal.files.OutageDetector;
import leasehold.internal.files.StoreCheck;
import leasehold.internal.files.Quarantine;
import leasehold.internal.files.Quarantine.Fate;
import leasehold.internal.files.Report;
import leasehold.internal.files.Restore;
import leasehold.internal.files.DeleterContext;
import leasehold.internal.files.Successors;
import leasehold.internal.files.AliasCache;
import leasehold.internal.files.Usage;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/**
 * A handler of batches that checks each key of an {@link Outbox} again before it deletes its object. A key in use is
 * kept, and reported to the {@link LeaseObserver}. Immutable.
 */
public final class Deleter implements Handler<Batch, Exception> {
    /** In Spring, repositories and templates are in the same transaction as the connection. */
    @FunctionalInterface
    public interface InUse {
        /** Returns those of the keys that are referenced, or map entries of each with the reason. */
        Collection<?> find(Connection connection, List<String> keys) throws Exception;
    }

    @FunctionalInterface
    public interface Forget {
        void forget(Connection connection, List<String> keys) throws Exception;
    }

    /** The keys that this database has sent, those in use, and those whose deletion has now begun. */
    private static final class Check {
        final Set<String> sent = new HashSet<>();
        final Map<String, String> used = new HashMap<>();
        final Set<String> begun = new HashSet<>();
        boolean remembers;
        /** Null without a store. */
        Aliases aliases;
    }

    private record Pause(Duration delay, String reason) {}

    private final InUse inUse;
    private final Handler<String, Exception> delete;
    private final Store store;
    private final Forget forget;
    private final DataSource database;
    private final Predicate<Exception> isPermanent;
    private final Duration quarantine;
    private final Handler<String, Exception> after;
    private final Quarantine steps;
    private final StoreCheck proof;
    private final OutageDetector outage = new OutageDetector();
    private final EarlyRestore lookout = new EarlyRestore();
    private final AliasCache survey;
    private final AtomicBoolean hasToldOfLoss = new AtomicBoolean();

    /** {@code delete} is called after the check has committed, and must accept a missing object. */
    public Deleter(InUse inUse, Handler<String, Exception> delete) {
        this(inUse, delete, null, (connection, keys) -> { }, null, error -> false, null, key -> { });
    }

    /** With a store, it can also have a quarantine, report and restore. */
    public Deleter(InUse inUse, Store store) {
        this(inUse, store::delete, store, (connection, keys) -> { }, null, error -> false, null, key -> { });
    }

    private Deleter(InUse inUse, Handler<String, Exception> delete, Store store, Forget forget, DataSource database,
            Predicate<Exception> isPermanent, Duration quarantine, Handler<String, Exception> after) {
        this.inUse = inUse;
        this.delete = delete;
        this.store = store;
        this.forget = forget;
        this.database = database;
        this.isPermanent = isPermanent;
        this.quarantine = quarantine;
        this.after = after;
        steps = new Quarantine(store);
        proof = new StoreCheck(store, steps, quarantine != null);
        survey = new AliasCache(quarantine);
    }

    /** Gets the unused keys in the transaction of their last check, and gets them again on a retry. */
    public Deleter forget(Forget rows) {
        return new Deleter(inUse, delete, store, rows, database, isPermanent, quarantine, after);
    }

    /** That of the outbox. The default is the client's. */
    public Deleter database(DataSource source) {
        return new Deleter(inUse, delete, store, forget, source, isPermanent, quarantine, after);
    }

    /** Which errors of a deletion are not retried. */
    public Deleter permanent(Predicate<Exception> errors) {
        return new Deleter(inUse, delete, store, forget, database, errors, quarantine, after);
    }

    /** An unused file is only moved out of reach for so long. It is then checked again, and deleted or brought back. */
    public Deleter quarantine(Duration period) {
        requireStore();
        return new Deleter(inUse, delete, store, forget, database, isPermanent, Outbox.checkDelay(period), after);
    }

    /** Follows each deletion, at least once. */
    public Deleter after(Handler<String, Exception> hook) {
        return new Deleter(inUse, delete, store, forget, database, isPermanent, quarantine, hook);
    }

    /**
     * Compares the store with the database, and changes nothing unless {@code queue} is given.
     *
     * @param queue null, or a prefix: at the end, its orphans that are older than the delay are queued with that delay
     */
    public void report(Leasehold client, String kind, @Nullable String queue, Duration delay,
            Consumer<Finding> findings, Consumer<String> progress) throws Exception {
        report(client, kind, queue, delay, findings, progress, count -> true);
    }

    /** The same, but {@code confirm} gets the number of orphans before they are queued, and can decline. */
    public void report(Leasehold client, String kind, @Nullable String queue, Duration delay,
            Consumer<Finding> findings, Consumer<String> progress, LongPredicate confirm) throws Exception {
        new Report(context(client, kind), Outbox.checkDelay(delay), findings, progress).run(queue, confirm);
    }

    /** Deletes this file with its copies and versions now, even if it is in use, and records who asked and why. */
    public Finding erase(Leasehold client, String kind, String key, String actor, String reason) throws Exception {
        return new Erasure(context(client, kind), key).run(actor, reason, after);
    }

    /** Tests the store as a worker does before its first deletion. Logs and returns what is wrong with it. */
    public Optional<String> testStore(Leasehold client, String kind) throws Exception {
        return Optional.ofNullable(faultOfStore(client, kind, List.of()));
    }

    /** Brings these files back from the quarantine, and all that are in use. */
    public List<Finding> restore(Leasehold client, String kind, Collection<String> keys) throws Exception {
        return new Restore(context(client, kind)).run(keys);
    }

    boolean hasQuarantine() {
        return quarantine != null;
    }

    @Override
    public void handle(Batch batch) throws Exception {
        Item lease = batch.lease;
        List<String> keys = batch.items().stream().map(Batch.Entry::name).toList();
        String fault = faultOfStore(lease.client, lease.kind(), keys);
        if (fault != null) {
            Duration delay = outage.delayFor(lease.name(), Link.now());
            if (delay != null) {
                lease.later(delay, fault);
            }
            throw new LeaseException(fault); // dead items raise an alert even if the kind has no brake
        }
        Check check = check(batch);
        Map<Fate, List<String>> fates = new HashMap<>();
        Pause pause = settleAll(batch, keys, check, fates);
        if (check.remembers && !fates.isEmpty()) {
            inTransaction(lease.client, lease, connection -> remember(lease, connection, fates));
        }
        if (pause != null) {
            Link.LOG.warn("{} is put off: {}", lease, pause.reason);
            lease.later(pause.delay, pause.reason);
        }
        boolean isKept = check.begun.isEmpty() || fates.keySet().stream().anyMatch(fate -> fate.successor() != null);
        if (!lease.isBundle() && isKept && !batch.items().get(0).hasFailed()) {
            lease.finish(Map.of("kept", true));
        }
    }

    private String faultOfStore(Leasehold client, String kind, List<String> keys) throws Exception {
        String fault = store == null || client.backend.isInProcess() ? null : proof.fault(keys, context(client, kind));
        if (fault != null) {
            Link.LOG.error("{}: {}", kind, fault);
        }
        return fault;
    }

    /**
     * Returns null unless the store is down. After a failure, the rest are tried in random order, so that a folder of
     * bad files is not taken for an outage.
     */
    private Pause settleAll(Batch batch, List<String> keys, Check check, Map<Fate, List<String>> fates)
            throws InterruptedException {
        Item lease = batch.lease;
        List<Batch.Entry> order = new ArrayList<>(batch.items());
        boolean mayWait = true;
        boolean isShuffled = false;
        for (int at = 0, failures = 0; at < order.size(); at++) {
            batch.check();
            restoreAhead(lease, keys, check);
            Batch.Entry entry = order.get(at);
            String outcome = settle(lease, entry, check, fates);
            lease.client.observer.deletionEnded(lease.kind(), outcome);
            if (List.of("deleted", "quarantined", "restored").contains(outcome)) {
                failures = 0;
                outage.noteSuccess(Link.now());
            } else if (entry.reasonToRetry() != null) {
                if (!isShuffled) {
                    Collections.shuffle(order.subList(at + 1, order.size()));
                    isShuffled = true;
                }
                if (++failures == OutageDetector.FAILURES && mayWait) {
                    Duration delay = outage.delayFor(lease.name(), Link.now());
                    if (delay != null) {
                        return new Pause(delay, Say.STORE_DOWN.of(failures, Wire.reason(entry.reasonToRetry(), 300)));
                    }
                    mayWait = false;
                }
            }
        }
        return null;
    }

    private void restoreAhead(Item lease, List<String> keys, Check check) throws InterruptedException {
        if (quarantine != null && !lease.client.backend.isInProcess() && lookout.isDue()) {
            for (long left = lookout.restore(context(lease.client, lease.kind(), check.aliases), keys); left > 0; left--) {
                lease.client.observer.deletionEnded(lease.kind(), "restored");
            }
        }
    }

    private Check check(Batch batch) throws Exception {
        Item lease = batch.lease;
        OutboxTable table = lease.client.backend.outboxTable();
        List<String> keys = OutboxTable.ordered(batch.items().stream().map(Batch.Entry::name).toList());
        List<String> purges = batch.items().stream().filter(Deleter::isPurge).map(Batch.Entry::name).toList();
        var check = new Check();
        check.aliases = store == null ? null : recentAliases(lease.client);
        inTransaction(lease.client, lease, connection -> {
            check.sent.addAll(table.lockSent(connection, lease.kind(), keys));
            check.remembers = table.remembers(connection);
            if (!check.remembers && quarantine != null) {
                throw new LeaseException(Say.OUTBOX_TOO_OLD.of());
            }
            check.used.putAll(findUsed(check.aliases, connection, OutboxTable.ordered(check.sent)));
            List<String> unused = OutboxTable.ordered(check.sent).stream()
                    .filter(key -> !check.used.containsKey(key) && (quarantine != null || !purges.contains(key)))
                    .toList();
            if (!unused.isEmpty()) {
                check.begun.addAll(table.beginWork(connection, lease.kind(), unused));
            }
            List<String> last = OutboxTable.ordered(check.begun).stream()
                    .filter(key -> quarantine == null || purges.contains(key)).toList();
            if (!last.isEmpty()) {
                forget.forget(connection, last);
            }
        });
        return check;
    }

    private Map<String, String> findUsed(Aliases aliases, Connection connection, List<String> keys) throws Exception {
        return aliases == null ? Usage.among(inUse, connection, keys) : aliases.findUsed(inUse, connection, keys);
    }

    /** In the test kit, a week passes at once. */
    private Aliases recentAliases(Leasehold client) throws Exception {
        return client.backend.isInProcess() ? takeSurvey(client) : survey.recent(() -> takeSurvey(client));
    }

    private Aliases takeSurvey(Leasehold client) throws Exception {
        FileColumns declared = inUse instanceof FileColumns columns ? columns : new FileColumns();
        return Aliases.survey(store, work -> inTransaction(client, null, work), declared.columns, declared.scope);
    }

    /** Returns the outcome, and adds to the fates if something was decided. */
    private String settle(Item lease, Batch.Entry entry, Check check, Map<Fate, List<String>> fates)
            throws InterruptedException {
        String kind = lease.kind();
        if (!check.sent.contains(entry.name())) {
            Link.LOG.error("{}/{} was {}", kind, entry.name(), Say.NOT_FROM_OUTBOX.of());
            entry.fail(Say.NOT_FROM_OUTBOX.of(), false);
            return "unknown";
        }
        try {
            Fate fate = act(lease, entry, check);
            if (fate == null) {
                Link.LOG.info("{}/{} is kept: it has a new delay", kind, entry.name());
                return "kept";
            }
            log(kind + "/" + entry.name(), fate);
            fates.computeIfAbsent(fate, any -> new ArrayList<>()).add(entry.name());
            return fate.name();
        } catch (InterruptedException interrupt) {
            throw interrupt;
        } catch (Exception error) {
            Link.LOG.warn("{}/{} was not deleted: {}", kind, entry.name(), error.toString());
            entry.fail(error.toString(), !isPermanent.test(error));
            return "failed";
        }
    }

    private void log(String label, Fate fate) {
        if (fate.isLost()) {
            if (fate.successor() == null && !hasToldOfLoss.getAndSet(true)) {
                Link.LOG.warn("{}: {}", label, fate.reason());
            }
        } else if (fate.successor() != null) {
            Link.LOG.warn("{} is kept: {}", label, fate.reason());
        } else if (List.of("kept", "restored").contains(fate.name())) {
            Link.LOG.info("{} is {}: {}", label, fate.name(), fate.reason() == null ? "it is in use" : fate.reason());
        }
    }

    private Fate act(Item lease, Batch.Entry entry, Check check) throws Exception {
        String key = entry.name();
        if (isPurge(entry) && quarantine == null) {
            throw new LeaseException(Say.QUARANTINE_OFF.of());
        }
        if (check.used.containsKey(key)) {
            return keep(entry, check.used.get(key));
        }
        if (!check.begun.contains(key)) {
            return null;
        }
        String successor = OutboxTable.successorIn(entry.payload());
        if (successor != null && store != null) {
            String doubt = new Successors(context(lease.client, lease.kind(), check.aliases), key).doubt(successor);
            if (doubt != null) {
                Fate kept = keep(entry, doubt);
                return new Fate(kept.name(), doubt, false, successor, kept.isLost());
            }
        }
        Fate fate = quarantine == null ? deleteNow(key) : steps.remove(key, isPurge(entry));
        if (fate.name().equals("deleted")) {
            try {
                after.handle(key);
            } catch (InterruptedException interrupt) {
                throw interrupt;
            } catch (Exception error) { // the file is gone all the same, which its fate must say
                Link.LOG.warn(Say.AFTER_FAILED.of(key, error));
                entry.fail(error.toString(), !isPermanent.test(error));
            }
        }
        return fate;
    }

    private Fate keep(Batch.Entry entry, String reason) throws Exception {
        String key = entry.name();
        return quarantine == null ? steps.leave(key, reason) : steps.keep(key, reason, isPurge(entry));
    }

    private Fate deleteNow(String key) throws Exception {
        try {
            delete.handle(store == null ? key : store.canonicalKey(key));
        } catch (NoSuchFileException gone) {
            Link.LOG.debug("{} was already gone", key);
        }
        return new Fate("deleted", null, false);
    }

    /** Locks: the outbox's rows, then the fates. One fate's keys are in order, but those of several are not. */
    private void remember(Item lease, Connection connection, Map<Fate, List<String>> fates) throws Exception {
        OutboxTable table = lease.client.backend.outboxTable();
        if (fates.size() > 1) {
            List<String> keys = fates.values().stream().flatMap(List::stream).toList();
            table.lockSent(connection, lease.kind(), OutboxTable.ordered(keys));
        }
        List<String> purges = fates.keySet().stream().filter(Fate::needsPurge)
                .flatMap(fate -> fates.get(fate).stream()).toList();
        if (!purges.isEmpty()) {
            table.store(connection, lease.kind(), OutboxTable.ordered(purges), Quarantine.PURGE, quarantine);
        }
        Map<String, String> successors = new HashMap<>();
        fates.keySet().stream().filter(fate -> fate.successor() != null)
                .forEach(fate -> fates.get(fate).forEach(key -> successors.put(key, fate.successor())));
        table.storeReplaced(connection, lease.kind(), successors, Successors.RECHECK);
        for (Fate fate : fates.keySet().stream().sorted(Comparator.comparing(one -> !one.name().equals("restored")))
                .toList()) {
            String name = fate.isLost() ? "deleted" : fate.name();
            table.remember(connection, lease.kind(), fates.get(fate), name, fate.reason());
        }
    }

    private DeleterContext context(Leasehold client, String kind) {
        return context(client, kind, null);
    }

    /** Without the aliases, it makes a survey of its own when it first needs one. */
    private DeleterContext context(Leasehold client, String kind, Aliases known) {
        requireStore();
        var aliases = new AtomicReference<>(known);
        FileColumns columns = inUse instanceof FileColumns declared ? declared : null;
        DeleterContext.Database transactions = work -> inTransaction(client, null, work);
        DeleterContext.Check check = keys -> {
            Map<String, String> used = new HashMap<>();
            int size = columns != null ? keys.size() : Usage.KEYS_PER_QUESTION;
            for (int at = 0; at < keys.size(); at += size) {
                if (aliases.get() == null) {
                    aliases.set(takeSurvey(client));
                }
                List<String> part = keys.subList(at, Math.min(keys.size(), at + size));
                transactions.inTransaction(connection -> used.putAll(findUsed(aliases.get(), connection, part)));
            }
            return used;
        };
        var declared = columns == null ? new DeleterContext.Declared(List.of(), new FileColumns().scope, check)
                : new DeleterContext.Declared(columns.columns, columns.scope, columns::namedInCode);
        return new DeleterContext(kind, client.outbox(kind), store, steps, transactions, check, declared, quarantine != null);
    }

    /** The lease checks the commit; it may be null. */
    private void inTransaction(Leasehold client, Item lease, Handler<Connection, Exception> work) throws Exception {
        DataSource source = database != null ? database
                : client.database != null ? client.database : client.application.defaultDatabase();
        if (source == null) {
            throw new IllegalStateException("a Deleter needs the database of the outbox: call database(dataSource)");
        }
        client.application.transactionsOf(source).run(lease, open -> {
            work.handle(open.connection());
            open.flush();
        }, client.backend.isInTestTransaction());
    }

    private void requireStore() {
        if (store == null) {
            throw new IllegalStateException("this needs a Store: pass one instead of a function that deletes");
        }
    }

    private static boolean isPurge(Batch.Entry entry) {
        return Quarantine.PURGE.equals(entry.payload());
    }
}
