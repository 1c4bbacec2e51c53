package leasehold.internal.files;

import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.ReentrantLock;
import leasehold.LeaseException;
import leasehold.internal.files.Catalog.TableColumn;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/**
 * Searches the undeclared columns for the files that are about to be purged. It reads the same columns as the report's
 * search, but all of their rows. One search serves the purges of many batches.
 */
public final class PurgeSearch {
    /** A file that the search has kept waits this long for its next check, and no search lasts for longer. */
    private static final Duration RECHECK_MAX = Duration.ofDays(1);
    /**
     * A search lasts for 30 times its duration, so searches take 3 % of the time. If a purge is too new for the last
     * search, the next one waits until their share is down to 10 %.
     */
    private static final long LIFETIME_FACTOR = 30;
    private static final long REST_FACTOR = 9;
    private static final long WAIT_STEP_MS = 1000;
    private static final int ERROR_LENGTH_MAX = 200;

    private final Duration recheckDelay;
    private final ReentrantLock lock = new ReentrantLock();
    /** The keys of the last search. */
    private Set<String> searched = Set.of();
    /** Those of them that must be kept, each with the reason. */
    private Map<String, String> reasons = Map.of();
    private long expiresAt = Long.MIN_VALUE;
    private long restsUntil = Long.MIN_VALUE;

    public PurgeSearch(Duration quarantine) {
        recheckDelay = quarantine.compareTo(RECHECK_MAX) < 0 ? quarantine : RECHECK_MAX;
    }

    public Duration recheckDelay() {
        return recheckDelay;
    }

    /** Returns the keys to keep, with the reasons. A new search also covers the purges of the next day. */
    public Map<String, String> recent(DeleterContext context, Set<String> keys, Runnable checkLease) throws Exception {
        while (!lock.tryLock(WAIT_STEP_MS, TimeUnit.MILLISECONDS)) {
            checkLease.run();
        }
        try {
            if (Link.now() >= expiresAt || !searched.containsAll(keys)) {
                rest(checkLease);
                refresh(context, keys, checkLease);
            }
            Map<String, String> kept = new HashMap<>(reasons);
            kept.keySet().retainAll(keys);
            return kept;
        } finally {
            lock.unlock();
        }
    }

    /** Searches now. Each column has a transaction of its own, so that no migration waits for the whole search. */
    public static Map<String, String> run(DeleterContext context, Set<String> keys, Runnable checkLease)
            throws Exception {
        Map<String, List<String>> keysByName = new HashMap<>();
        for (String key : keys) {
            String name = context.store.canonicalKey(key);
            if (ColumnSearch.isSearchable(name)) {
                keysByName.computeIfAbsent(name, any -> new ArrayList<>()).add(key);
            }
        }
        Map<String, String> kept = new HashMap<>();
        if (keysByName.isEmpty()) {
            return kept;
        }
        var mentions = new Mentions(keysByName.keySet());
        List<String> patterns = Mentions.likePatterns(keysByName.keySet());
        for (TableColumn column : ColumnSearch.undeclared(context, context.database.query(Catalog::textColumns))) {
            keepLease(checkLease);
            Set<String> found;
            String reason;
            try {
                found = search(context, column, mentions, patterns);
                reason = Messages.COLUMN_UNDECLARED.of(column.label());
            } catch (SQLException error) {
                found = keysByName.keySet();
                String cause = Wire.reason(String.valueOf(error.getMessage()), ERROR_LENGTH_MAX);
                reason = Messages.COLUMN_UNSEARCHED.of(column.label(), cause);
            }
            for (String name : found) {
                for (String key : keysByName.get(name)) {
                    kept.putIfAbsent(key, reason);
                }
            }
        }
        return kept;
    }

    private void rest(Runnable checkLease) throws InterruptedException {
        for (long now = Link.now(); now < restsUntil; now = Link.now()) {
            checkLease.run();
            Thread.sleep(Math.min(restsUntil - now, WAIT_STEP_MS));
        }
    }

    private void refresh(DeleterContext context, Set<String> keys, Runnable checkLease) throws Exception {
        Set<String> all = new HashSet<>(keys);
        all.addAll(context.upcomingPurges());
        long beganAt = Link.now();
        reasons = run(context, all, checkLease);
        long endedAt = Link.now();
        long ms = Math.max(1, endedAt - beganAt);
        searched = all;
        expiresAt = endedAt + Math.min(ms * LIFETIME_FACTOR, recheckDelay.toMillis());
        restsUntil = endedAt + ms * REST_FACTOR;
    }

    private static void keepLease(Runnable checkLease) {
        try {
            checkLease.run();
        } catch (LeaseException lost) {
            Link.LOG.debug("the search goes on for the next attempt: {}", lost.toString());
        }
    }

    /** Leaves out what the login may not read, and large objects that are not text. The report lists both. */
    private static Set<String> search(DeleterContext context, TableColumn column, Mentions mentions,
            List<String> patterns) throws Exception {
        Set<String> found = new HashSet<>();
        try {
            context.database.inTransaction(connection ->
                    new ColumnReader(connection, column).texts(patterns, text -> found.addAll(mentions.find(text))));
            return found;
        } catch (SQLException error) {
            if (!Dialect.isDenied(error)) {
                throw error;
            }
        } catch (LeaseException error) {
            if (!Messages.COLUMN_UNCHECKED.code().equals(error.finding().orElse(null))) {
                throw error;
            }
        }
        if (!column.text().equals(column.value())) {
            found.addAll(search(context, column.withoutLargeObject(), mentions, patterns));
        }
        return found;
    }
}
