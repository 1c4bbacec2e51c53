package leasehold.internal.job;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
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
import leasehold.internal.text.Messages;

/**
 * Compares what a calendar job's latest finished periods have read with what is there now, and reports a difference.
 *
 * @param earlierJob the job that this job follows, or null
 */
public record LateChangeCheck(JobStore job, String earlierJob, Watches watches, Reporter reporter) {
    /** The job's watched queries, for any period. */
    public record Watches(DataSource database, Function<PeriodSpan, List<Query>> queries) {
        /**
         * Returns each query's key for the plan. The key is null if the following period has the same query, because
         * such a query reads current rows, which are meant to change.
         */
        public List<String> keysOf(PeriodSpan period, PeriodSpan following) {
            List<String> shared = queries.apply(following).stream().map(LateChangeCheck::keyOf).toList();
            return queries.apply(period).stream()
                    .map(LateChangeCheck::keyOf)
                    .map(key -> shared.contains(key) ? null : key)
                    .toList();
        }
    }

    /** A comparison that takes longer than this is followed by a pause, which is PAUSE_FACTOR times as long. */
    private static final long FREE_MS = 100;
    private static final long PAUSE_FACTOR = 100;
    /** A pause that seems longer than this was noted by a clock that ran ahead. */
    private static final long PAUSE_MAX_S = 86400;

    /** A failure is only logged, because the call has done what it owes. */
    void run(List<PeriodSpan> finished, CalendarRow jobRow, Instant now) {
        long remainingS = jobRow.nextComparison() - now.getEpochSecond();
        boolean isPaused = remainingS > 0 && remainingS <= PAUSE_MAX_S;
        if (finished.isEmpty() || isPaused) {
            return;
        }
        long began = Link.now();
        try {
            Map<String, JobRow> rows = readRows(finished);
            finished.forEach(period -> compare(period, rows));
            long tookMs = Link.now() - began;
            if (tookMs > FREE_MS) {
                jobRow.postponeComparison(now.getEpochSecond() + Math.min(PAUSE_FACTOR * tookMs / 1000, PAUSE_MAX_S));
            }
        } catch (RuntimeException error) {
            Link.LOG.warn("{} cannot look for late changes to its finished periods: {}", job.run(), error.toString());
        }
    }

    private Map<String, JobRow> readRows(List<PeriodSpan> periods) {
        List<String> runs = new ArrayList<>(periods.stream().map(this::runOf).toList());
        if (earlierJob != null) {
            periods.forEach(period -> runs.add(earlierRunOf(period)));
        }
        return job.query(connection -> job.table().readPeriods(connection, runs));
    }

    private void compare(PeriodSpan period, Map<String, JobRow> rows) {
        JobRow row = rows.get(runOf(period));
        Plan plan = Plan.of(row);
        Map<String, String> digests = new LinkedHashMap<>(plan.watchedDigests());
        if (digests.isEmpty() || !row.is(RowState.Period.FINISHED)) {
            return;
        }
        compareQueries(period, digests);
        if (earlierJob != null) {
            compareEarlierJob(period, rows.get(earlierRunOf(period)), digests);
        }
        if (!digests.equals(plan.watchedDigests())) {
            // The new digests are stored, so that each change is reported once, and an operator's dismissal lasts.
            JobRow next = row.next(RowState.Period.FINISHED, plan.withWatchedDigests(digests).toJson());
            job.ofPeriod(period.name()).writeUnleased(row, next);
        }
    }

    private void compareQueries(PeriodSpan period, Map<String, String> digests) {
        boolean hasChanged = false;
        Set<String> tables = new TreeSet<>();
        for (Query query : watches.queries.apply(period)) {
            if (readAgain(runOf(period), query, digests)) {
                Link.LOG.info("{}: the result of this watched query has changed: {}", runOf(period), query);
                hasChanged = true;
                tables.addAll(Sources.of(query.sql()));
            }
        }
        if (hasChanged) {
            report(period, Messages.LATE_ROWS.of(tables.isEmpty() ? "the database" : String.join(", ", tables)));
        }
    }

    private void compareEarlierJob(PeriodSpan period, JobRow earlier, Map<String, String> digests) {
        String stored = digests.get(BasisDigests.EARLIER_JOB_KEY);
        String present = Readiness.digestOfFinish(earlier);
        if (stored != null && present != null && !stored.equals(present)) {
            digests.put(BasisDigests.EARLIER_JOB_KEY, present);
            report(period, Messages.EARLIER_REDONE.of(earlierJob));
        }
    }

    /** Puts the query's present digest in the place of the stored one, and returns whether its result has changed. */
    private boolean readAgain(String run, Query query, Map<String, String> digests) {
        var watch = new Watch(query, watches.database, null, false);
        String key = keyOf(query);
        String stored = digests.get(key);
        if (digests.containsKey(FastDigest.PREFIX + key)) {
            stored = digests.remove(FastDigest.PREFIX + key);
            watch.preferFastForm();
        } else if (stored == null) {
            return false;
        }
        String present = watch.digestNow();
        digests.put(FastDigest.prefixOf(present) + key, present);
        if (!FastDigest.prefixOf(present).equals(FastDigest.prefixOf(stored))) {
            Link.LOG.warn("{}: {}, so only later changes will be reported", run, Messages.OTHER_DIGEST_FORM.of());
            return false;
        }
        return !present.equals(stored) && !watch.hasWrappedDigest(stored);
    }

    private void report(PeriodSpan period, String reason) {
        Link.LOG.warn("{} has finished, but {}", runOf(period), reason);
        reporter.report(period.name(), Reporter.Code.CHANGED, reason);
    }

    private static String keyOf(Query query) {
        return Digests.hash(query.sql() + "\n" + Arrays.deepToString(query.parameters()));
    }

    private String runOf(PeriodSpan period) {
        return job.run() + "/" + period.name();
    }

    private String earlierRunOf(PeriodSpan period) {
        return job.kind() + "/" + earlierJob + "/" + period.name();
    }
}
