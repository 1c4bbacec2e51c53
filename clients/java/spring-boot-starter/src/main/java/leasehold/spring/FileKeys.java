package leasehold.spring;

import jakarta.transaction.Synchronization;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.Collection;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.WeakHashMap;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.Leasehold;
import leasehold.Outbox;
import leasehold.Store;
import leasehold.TooLateException;
import leasehold.internal.files.Links;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.jdbc.OutboxTable.Successor;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import org.hibernate.SharedSessionContract;
import org.hibernate.engine.spi.SharedSessionContractImplementor;

/**
 * Collects the keys that a session adds and drops, and sends them to the outbox, thousands to a statement.
 *
 * <p>A key's lock lasts until the commit. So a key that is only added, and has no row in the outbox, is locked just
 * before the commit: otherwise all transactions that assign one placeholder would wait for each other.
 */
final class FileKeys {
    /** In a collection, any new name may replace any old one. This limit bounds the records for a large collection. */
    private static final int SUCCESSORS_PER_KEY = 20;

    /** What a session has changed in the files of one kind since its last flush. */
    private static final class Change {
        final Set<String> added = new HashSet<>();
        final Map<Duration, Set<String>> droppedByDelay = new TreeMap<>();
        final Set<Successor> successors = new HashSet<>();
        /** Each added key, with the name under which a row needs it. */
        final Set<Successor> aliases = new HashSet<>();
    }

    /** Added keys that are not locked yet. They must not refer to their session, which is their key in a weak map. */
    private record Unconfirmed(long since, Map<String, Set<String>> byKind) {}

    private final Leasehold client;
    private final Map<String, FileKind> settings;
    private final Map<SharedSessionContract, Map<String, Change>> unsent =
            Collections.synchronizedMap(new WeakHashMap<>());
    private final Map<SharedSessionContract, Unconfirmed> unconfirmed =
            Collections.synchronizedMap(new WeakHashMap<>());
    private final AtomicBoolean hasWarned = new AtomicBoolean();
    private final AtomicLong minuteOfError = new AtomicLong(Long.MIN_VALUE);
    private volatile boolean isInstalled;

    FileKeys(Leasehold client, Map<String, FileKind> settings) {
        this.client = client;
        this.settings = settings;
    }

    /** Notes what a column held before and after a statement. */
    void note(SharedSessionContract session, FileColumn column, Set<String> before, Set<String> after) {
        if (before.equals(after)) {
            return;
        }
        String kind = column.kind();
        Set<String> names = keysIn(kind, after);
        Set<String> oldNames = keysIn(kind, before);
        Change change = unsent.computeIfAbsent(session, any -> new TreeMap<>())
                .computeIfAbsent(kind, any -> new Change());
        List<String> gained = names.stream().filter(name -> !oldNames.contains(name)).sorted().toList();
        for (String name : gained) {
            for (String key : neededBy(kind, name)) {
                change.added.add(key);
                change.aliases.add(new Successor(key, name));
            }
        }
        Set<String> kept = names.stream().map(name -> fileOf(kind, name)).collect(Collectors.toSet());
        List<String> successors = gained.stream().limit(SUCCESSORS_PER_KEY).toList();
        for (String oldName : oldNames) {
            String file = fileOf(kind, oldName);
            if (!kept.contains(file)) {
                change.droppedByDelay.computeIfAbsent(column.delay(), any -> new HashSet<>()).add(file);
            }
            if (!names.contains(oldName) && !successors.isEmpty()) {
                for (String key : neededBy(kind, oldName)) { // The targets of a link get the successors too.
                    successors.forEach(name -> change.successors.add(new Successor(key, name)));
                }
            }
        }
    }

    void send(SharedSessionContract session) {
        Map<String, Change> changes = unsent.remove(session);
        if (changes != null) {
            changes.forEach((kind, change) -> session.doWork(connection -> send(session, connection, kind, change)));
        }
    }

    void drop(Connection connection, String kind, String name, Duration delay) throws SQLException {
        Outbox outbox = client.outbox(kind);
        String key = fileOf(kind, name);
        if (hasOutbox(outbox.table(), connection)) {
            outbox.enqueue(connection, key, null, delay);
        }
    }

    private Store storeOf(String kind) {
        return settings.containsKey(kind) ? settings.get(kind).store : null;
    }

    private String fileOf(String kind, String name) {
        String key = storeOf(kind) == null ? name : storeOf(kind).canonicalKey(name);
        return OutboxTable.isKey(key) ? key : name;
    }

    /** Returns the files that the name needs, and the name itself, which an earlier release may have queued. */
    private List<String> neededBy(String kind, String name) {
        String key = fileOf(kind, name);
        return Stream.concat(Stream.of(name, key), Links.targetsOf(storeOf(kind), key).stream())
                .filter(OutboxTable::isKey).toList();
    }

    /** A declared placeholder is never deleted, so it needs neither a row nor a lock. */
    private Set<String> keysIn(String kind, Collection<String> values) {
        FileKind options = settings.get(kind);
        Set<String> keys = new HashSet<>();
        for (String value : values) {
            String key = options == null || options.key == null ? value : keyIn(options, value);
            if (key == null || key.isEmpty() || options != null && options.columns.patternOf(key).isPresent()) {
                continue;
            }
            if (OutboxTable.isKey(key)) {
                keys.add(key);
            } else {
                Link.LOG.warn("a file of {} will never be deleted, because the outbox cannot hold its key", kind);
            }
        }
        return keys;
    }

    private static String keyIn(FileKind options, String value) {
        try {
            return options.key.apply(value);
        } catch (RuntimeException error) {
            Link.LOG.warn("the key function of {} has failed, so a file is not followed", options.name, error);
            return null;
        }
    }

    private void send(SharedSessionContract session, Connection connection, String kind, Change change)
            throws SQLException {
        Outbox outbox = client.outbox(kind);
        Set<String> all = new HashSet<>(change.added);
        change.droppedByDelay.values().forEach(all::addAll);
        if (all.isEmpty() || !hasOutbox(outbox.table(), connection)) {
            return;
        }
        long now = System.nanoTime();
        List<String> keys = OutboxTable.ordered(all);
        boolean onlyAdds = change.droppedByDelay.isEmpty() && change.successors.isEmpty();
        if (onlyAdds && !connection.getAutoCommit() && outbox.table().canConfirm(connection, kind, keys)) {
            putOff(session, now).byKind.computeIfAbsent(kind, any -> new HashSet<>()).addAll(keys);
        } else if (!change.added.isEmpty()) {
            Set<String> alreadySent = reference(connection, kind, keys, change.added);
            // The worker that gets a sent key may have surveyed the unusual names already, so it is told of a new one.
            change.aliases.stream().filter(alias -> alreadySent.contains(alias.key())).forEach(change.successors::add);
        }
        for (Map.Entry<Duration, Set<String>> dropped : change.droppedByDelay.entrySet()) {
            outbox.enqueueAll(connection, dropped.getValue(), null, dropped.getKey());
        }
        change.successors.removeIf(successor -> successor.name().equals(successor.key()));
        if (!change.successors.isEmpty()) {
            outbox.table().addSuccessors(connection, kind, change.successors);
        }
    }

    /**
     * Returns the keys whose deletion could not be withdrawn, and which a worker will therefore check. It locks the
     * dropped keys with the added ones, or two rows that exchange their files could deadlock.
     */
    private Set<String> reference(Connection connection, String kind, List<String> keys, Set<String> added)
            throws SQLException {
        List<String> verdicts = client.outbox(kind).table().reference(connection, kind, keys);
        Set<String> alreadySent = new HashSet<>();
        for (int i = 0; i < keys.size(); i++) {
            if (verdicts.get(i).equals("too_late") && added.contains(keys.get(i))) {
                throw tooLate(kind, keys.get(i));
            }
            if (verdicts.get(i).equals("sent")) {
                alreadySent.add(keys.get(i));
            }
        }
        return alreadySent;
    }

    /** H2 can have no outbox. On a server, a missing outbox is a fault, but no reason to fail a user's save. */
    private boolean hasOutbox(OutboxTable table, Connection connection) throws SQLException {
        isInstalled = isInstalled || table.isInstalled(connection);
        if (!isInstalled && Dialect.of(connection) != Dialect.OTHER) {
            long minute = Link.now() / 60_000;
            if (minuteOfError.getAndSet(minute) != minute) {
                Link.LOG.error("the database has no outbox, so files that are dropped now stay: run 'leasectl outbox "
                        + "install', and then the report");
            }
        } else if (!isInstalled && !hasWarned.getAndSet(true)) {
            Link.LOG.warn("this database can have no outbox, so no @StoredFile is queued: use PostgreSQL, MySQL, "
                    + "MariaDB or the test kit");
        }
        return isInstalled;
    }

    /** Hibernate calls a synchronization after its last flush. */
    private Unconfirmed putOff(SharedSessionContract session, long now) {
        return unconfirmed.computeIfAbsent(session, any -> {
            ((SharedSessionContractImplementor) session).getTransactionCoordinator().getLocalSynchronizations()
                    .registerSynchronization(new Synchronization() {
                        @Override
                        public void beforeCompletion() {
                            session.doWork(connection -> confirm(connection, unconfirmed.get(session)));
                        }

                        @Override
                        public void afterCompletion(int status) {
                            unconfirmed.remove(session);
                        }
                    });
            return new Unconfirmed(now, new TreeMap<>());
        });
    }

    private void confirm(Connection connection, Unconfirmed waiting) throws SQLException {
        for (Map.Entry<String, Set<String>> kind : waiting.byKind.entrySet()) {
            List<String> late = client.outbox(kind.getKey()).table().confirm(connection, kind.getKey(),
                    OutboxTable.ordered(kind.getValue()), (System.nanoTime() - waiting.since) / 1e9);
            if (!late.isEmpty()) {
                throw tooLate(kind.getKey(), late.get(0));
            }
        }
    }

    private static TooLateException tooLate(String kind, String key) {
        return Messages.TOO_LATE.reason(kind, key).toException(TooLateException::new);
    }
}
