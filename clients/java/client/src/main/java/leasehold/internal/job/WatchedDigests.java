package leasehold.internal.job;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import leasehold.internal.basis.Digests;
import leasehold.internal.basis.FastDigest;
import leasehold.internal.basis.Query;
import leasehold.internal.basis.Watch;
import leasehold.internal.jdbc.Sources;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.checks.BasisDigests;
import leasehold.internal.job.store.Plan;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** One comparison of a finished period's digests with the present rows. rules/changes.txt has the rules. */
final class WatchedDigests {
    /** After the comparison, these two maps have the digests to store. */
    final Map<String, String> present = new LinkedHashMap<>();
    final Map<String, String> former;
    /** The columns that each present digest covers. */
    final Map<String, List<String>> columns = new LinkedHashMap<>();

    private final String run;
    private final LateChangeCheck.Watches watches;
    /** No query has claimed these stored digests yet. */
    private final Map<String, String> unused;
    private final Map<String, List<String>> storedColumns;
    private final boolean isFast;
    private final boolean isRecent;

    WatchedDigests(String run, LateChangeCheck.Watches watches, Plan plan, boolean isRecent) {
        this.isRecent = isRecent;
        this.run = run;
        this.watches = watches;
        unused = new LinkedHashMap<>(plan.watchedDigests());
        former = new LinkedHashMap<>(plan.late().formerDigests());
        storedColumns = plan.watchedColumns();
        isFast = unused.keySet().stream().anyMatch(key -> key.startsWith(FastDigest.PREFIX));
        if (unused.containsKey(BasisDigests.EARLIER_JOB_KEY)) {
            present.put(BasisDigests.EARLIER_JOB_KEY, unused.remove(BasisDigests.EARLIER_JOB_KEY));
        }
    }

    static String keyOf(Query query) {
        return Digests.hash(query.sql() + "\n" + Arrays.deepToString(query.parameters()));
    }

    /** Returns null if nothing has changed. */
    Reason findChange(PeriodSpan period) {
        List<Query> changed = new ArrayList<>();
        List<Query> differing = new ArrayList<>();
        List<Query> unknown = new ArrayList<>();
        for (Query query : watches.queries().apply(period)) {
            String stored = takeDigest(keyOf(query));
            if (stored == null) {
                unknown.add(query);
                continue;
            }
            Watch watch = watchOf(query, stored.startsWith(FastDigest.PREFIX));
            List<String> covered = storedColumns.get(FastDigest.prefixOf(stored) + keyOf(query));
            if (hasChanged(query, watch, stored) && !hasOnlyGainedColumns(watch, covered, stored)) {
                Link.LOG.info("{}: the result of this watched query has changed: {}", run, query);
                (hasLostColumn(watch, covered) ? differing : changed).add(query);
            }
        }
        if (!unknown.isEmpty()) {
            differing.addAll(adopt(unknown, period));
        }
        if (!unused.isEmpty()) {
            former.clear();
            former.putAll(unused);
        }
        if (!changed.isEmpty()) {
            changed.addAll(differing);
            return Messages.LATE_ROWS.reason(tablesOf(changed));
        }
        return differing.isEmpty() || !isRecent ? null : Messages.QUERY_CHANGED.reason(tablesOf(differing));
    }

    private String takeDigest(String key) {
        for (Map<String, String> digests : List.of(unused, former)) {
            for (String storedKey : List.of(FastDigest.PREFIX + key, key)) {
                if (digests.containsKey(storedKey)) {
                    return digests.remove(storedKey);
                }
            }
        }
        return null;
    }

    private boolean hasChanged(Query query, Watch watch, String stored) {
        String digest = readAndKeep(query, watch);
        if (!FastDigest.prefixOf(digest).equals(FastDigest.prefixOf(stored))) {
            Link.LOG.warn("{}: {}, so only later changes will be reported", run, Messages.OTHER_DIGEST_FORM.of());
            return false;
        }
        boolean isArchived = !isRecent && FastDigest.isOfNoRows(digest);
        return !isArchived && !digest.equals(stored) && !watch.hasWrappedDigest(stored);
    }

    /** Tells whether the columns that a stored digest has covered still give that digest. They may be null. */
    private static boolean hasOnlyGainedColumns(Watch watch, List<String> covered, String stored) {
        Watch narrowed = covered == null || covered.equals(watch.columns()) ? null : watch.narrowedTo(covered);
        return narrowed != null && narrowed.digestNow().equals(stored);
    }

    /** Then nothing can show whether its rows have changed, as with a new query. */
    private static boolean hasLostColumn(Watch watch, List<String> covered) {
        return covered != null && !watch.columns().containsAll(covered);
    }

    /** Begins to compare the queries of a new deployment. Returns those that replace one with another result. */
    private List<Query> adopt(List<Query> unknown, PeriodSpan period) {
        // The queries are made again, because one that differs each time, as by the time of day, cannot be compared.
        List<String> comparable = watches.keysOf(period);
        Map<String, String> replaced = new LinkedHashMap<>(unused);
        List<Query> differing = new ArrayList<>();
        for (Query query : unknown) {
            if (comparable.contains(keyOf(query)) && !takeSameResult(query, replaced)) {
                differing.add(query);
            }
        }
        return replaced.isEmpty() ? List.of() : differing;
    }

    /** Removes a digest that the query still gives from the replaced ones. Returns false if there is none. */
    private boolean takeSameResult(Query query, Map<String, String> replaced) {
        Watch watch = watchOf(query, isFast);
        String digest = readAndKeep(query, watch);
        for (String key : replaced.keySet()) {
            String stored = replaced.get(key);
            if (digest.equals(stored) || hasOnlyGainedColumns(watch, storedColumns.get(key), stored)) {
                replaced.remove(key);
                return true;
            }
        }
        return false;
    }

    private Watch watchOf(Query query, boolean prefersFastForm) {
        var watch = new Watch(query, watches.database(), null, false);
        if (prefersFastForm) {
            watch.preferFastForm();
        }
        return watch;
    }

    private String readAndKeep(Query query, Watch watch) {
        String digest = watch.digestNow();
        String key = FastDigest.prefixOf(digest) + keyOf(query);
        present.put(key, digest);
        columns.put(key, watch.columns());
        return digest;
    }

    private static String tablesOf(List<Query> queries) {
        Set<String> tables = new TreeSet<>();
        queries.forEach(query -> tables.addAll(Sources.of(query.sql())));
        return tables.isEmpty() ? "the database" : String.join(", ", tables);
    }
}
