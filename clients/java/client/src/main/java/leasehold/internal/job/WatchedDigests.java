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

    private final String run;
    private final LateChangeCheck.Watches watches;
    /** No query has claimed these stored digests yet. */
    private final Map<String, String> unused;
    private final boolean isFast;
    private final boolean isRecent;

    WatchedDigests(String run, LateChangeCheck.Watches watches, Plan plan, boolean isRecent) {
        this.isRecent = isRecent;
        this.run = run;
        this.watches = watches;
        unused = new LinkedHashMap<>(plan.watchedDigests());
        former = new LinkedHashMap<>(plan.late().formerDigests());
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
        List<Query> unknown = new ArrayList<>();
        for (Query query : watches.queries().apply(period)) {
            String stored = takeDigest(keyOf(query));
            if (stored == null) {
                unknown.add(query);
            } else if (hasChanged(query, stored)) {
                Link.LOG.info("{}: the result of this watched query has changed: {}", run, query);
                changed.add(query);
            }
        }
        List<Query> differing = unknown.isEmpty() ? List.of() : adopt(unknown, period);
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

    private boolean hasChanged(Query query, String stored) {
        Watch watch = watchOf(query, stored.startsWith(FastDigest.PREFIX));
        String digest = keep(query, watch.digestNow());
        if (!FastDigest.prefixOf(digest).equals(FastDigest.prefixOf(stored))) {
            Link.LOG.warn("{}: {}, so only later changes will be reported", run, Messages.OTHER_DIGEST_FORM.of());
            return false;
        }
        boolean isArchived = !isRecent && FastDigest.isOfNoRows(digest);
        return !isArchived && !digest.equals(stored) && !watch.hasWrappedDigest(stored);
    }

    /** Begins to compare the queries of a new deployment. Returns those that replace one with another result. */
    private List<Query> adopt(List<Query> unknown, PeriodSpan period) {
        // The queries are made again, because one that differs each time, as by the time of day, cannot be compared.
        List<String> comparable = watches.keysOf(period);
        List<String> replaced = new ArrayList<>(unused.values());
        List<Query> differing = new ArrayList<>();
        for (Query query : unknown) {
            if (comparable.contains(keyOf(query))) {
                String digest = keep(query, watchOf(query, isFast).digestNow());
                if (!replaced.remove(digest)) {
                    differing.add(query);
                }
            }
        }
        return replaced.isEmpty() ? List.of() : differing;
    }

    private Watch watchOf(Query query, boolean prefersFastForm) {
        var watch = new Watch(query, watches.database(), null, false);
        if (prefersFastForm) {
            watch.preferFastForm();
        }
        return watch;
    }

    private String keep(Query query, String digest) {
        present.put(FastDigest.prefixOf(digest) + keyOf(query), digest);
        return digest;
    }

    private static String tablesOf(List<Query> queries) {
        Set<String> tables = new TreeSet<>();
        queries.forEach(query -> tables.addAll(Sources.of(query.sql())));
        return tables.isEmpty() ? "the database" : String.join(", ", tables);
    }
}
