package leasehold.internal.job;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import javax.sql.DataSource;
import leasehold.internal.basis.Digests;
import leasehold.internal.basis.FastDigest;
import leasehold.internal.basis.Query;
import leasehold.internal.basis.Watch;
import leasehold.internal.jdbc.Sources;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.checks.BasisDigests;
import leasehold.internal.job.checks.Readiness;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;
import leasehold.internal.text.Say;

/**
 * Compares what a calendar job's latest finished periods have read with what is there now, and reports a difference.
 *
 * @param history that of {@code kind/job}
 * @param after the job that it follows, or null
 */
public record LateChangeCheck(JobStore history, String after, Watches watches, Reporter reporter) {
    public record Watches(DataSource database, Function<PeriodSpan, List<Query>> of) {
        /** Null for a query that the following period has too: that reads current rows, which are meant to change. */
        public List<String> keysOf(PeriodSpan period, PeriodSpan following) {
            List<String> shared = of.apply(following).stream().map(LateChangeCheck::keyOf).toList();
            return of.apply(period).stream().map(LateChangeCheck::keyOf).map(key -> shared.contains(key) ? null : key)
                    .toList();
        }
    }

    private static final long FREE_MS = 100; // a longer comparison is followed by a pause
    private static final long PAUSE_FACTOR = 100;
    private static final long PAUSE_MAX_S = 86400; // a pause that seems longer was noted by a clock that ran ahead

    /** A failure only warns, because the call has done what it owes. */
    void compare(List<PeriodSpan> finished, CalendarRow jobRow, Instant now) {
        long pauseS = jobRow.get("compare_at").asLong() - now.getEpochSecond();
        if (finished.isEmpty() || pauseS > 0 && pauseS <= PAUSE_MAX_S) {
            return;
        }
        long began = Link.now();
        try {
            List<String> runs = new ArrayList<>(finished.stream().map(this::runOf).toList());
            runs.addAll(after == null ? List.of() : finished.stream().map(this::afterRunOf).toList());
            Map<String, JobRow> rows = new HashMap<>();
            history.transact(null, open -> rows.putAll(history.table().readPeriods(open.connection(), runs)));
            finished.forEach(period -> compare(period, rows.get(runOf(period)), rows.get(afterRunOf(period))));
            long ms = Link.now() - began;
            if (ms > FREE_MS) {
                jobRow.change(row -> row.put("compare_at",
                        now.getEpochSecond() + Math.min(PAUSE_FACTOR * ms / 1000, PAUSE_MAX_S)));
            }
        } catch (RuntimeException error) {
            Link.LOG.warn("{} cannot look for late changes to its finished periods: {}", history.run(),
                    error.toString());
        }
    }

    private void compare(PeriodSpan period, JobRow row, JobRow earlierJob) {
        Plan plan = Plan.of(row);
        if (plan.watched().isEmpty() || !row.is(RowState.Period.FINISHED)) {
            return;
        }
        ObjectNode digests = plan.watched().deepCopy();
        List<Query> changed = new ArrayList<>();
        for (Query query : watches.of.apply(period)) {
            if (readAgain(runOf(period), query, digests)) {
                Link.LOG.info("{}: the result of this watched query has changed: {}", runOf(period), query);
                changed.add(query);
            }
        }
        List<String> reasons = new ArrayList<>();
        if (!changed.isEmpty()) {
            Set<String> tables = new TreeSet<>();
            changed.forEach(query -> tables.addAll(Sources.of(query.sql())));
            reasons.add(Say.LATE_ROWS.of(tables.isEmpty() ? "the database" : String.join(", ", tables)));
        }
        String redone = after == null ? null : Readiness.of(after, earlierJob).afterDigest();
        if (redone != null && digests.has(BasisDigests.AFTER) && replace(digests, BasisDigests.AFTER, redone)) {
            reasons.add(Say.EARLIER_REDONE.of(after));
        }
        for (String reason : reasons) {
            Link.LOG.warn("{} has finished, but {}", runOf(period), reason);
            reporter.report(period.name(), Reporter.Code.CHANGED, reason);
        }
        if (!digests.equals(plan.watched())) {
            // Each change is reported once, so that an operator's dismissal lasts.
            history.of(runOf(period)).writeUnleased(row,
                    row.next(RowState.Period.FINISHED, plan.with("watched", digests).text()));
        }
    }

    /** Puts the query's present digest in the place of the stored one, and returns whether its result has changed. */
    private boolean readAgain(String run, Query query, ObjectNode digests) {
        var watch = new Watch(query, watches.database, null, false);
        String key = keyOf(query);
        String before = digests.path(key).textValue();
        if (digests.has(FastDigest.PREFIX + key)) {
            before = digests.remove(FastDigest.PREFIX + key).asText();
            watch.preferFastForm();
        } else if (before == null) {
            return false;
        }
        String now = watch.digestNow();
        digests.put(FastDigest.prefixOf(now) + key, now);
        if (!FastDigest.prefixOf(now).equals(FastDigest.prefixOf(before))) {
            Link.LOG.warn("{}: {}, so only later changes will be reported", run, Say.OTHER_DIGEST_FORM.of());
            return false;
        }
        return !now.equals(before) && !watch.hasWrappedDigest(before);
    }

    /** Whether it was another. */
    private static boolean replace(ObjectNode digests, String key, String digest) {
        JsonNode before = digests.get(key);
        digests.put(key, digest);
        return !before.asText().equals(digest);
    }

    private static String keyOf(Query query) {
        return Digests.hash(query.sql() + "\n" + Arrays.deepToString(query.parameters()));
    }

    private String runOf(PeriodSpan period) {
        return history.run() + "/" + period.name();
    }

    private String afterRunOf(PeriodSpan period) {
        return history.run().substring(0, history.run().lastIndexOf('/') + 1) + after + "/" + period.name();
    }
}
