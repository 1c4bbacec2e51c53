package leasehold.internal.job;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import javax.sql.DataSource;
import leasehold.internal.basis.Query;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.checks.BasisDigests;
import leasehold.internal.job.checks.Readiness;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.LateNote;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/**
 * Finds changes of what a calendar job's finished periods have read, and keeps each until an operator answers it.
 *
 * @param earlierJob the job that this job follows, or null
 */
public record LateChangeCheck(JobStore job, String earlierJob, Watches watches, Reporter reporter) {
    /** The job's watched queries, for any period. The search covers the last {@code lookBack} periods. */
    public record Watches(DataSource database, Function<PeriodSpan, List<Query>> queries, Calendar calendar,
            boolean holdsOnChange, int lookBack) {
        /**
         * Returns each query's key for the plan. The key is null if the following period has the same query, because
         * such a query reads current rows, which are meant to change.
         */
        public List<String> keysOf(PeriodSpan period) {
            List<String> shared =
                    queries.apply(calendar.following(period)).stream().map(WatchedDigests::keyOf).toList();
            return queries.apply(period).stream()
                    .map(WatchedDigests::keyOf)
                    .map(key -> shared.contains(key) ? null : key)
                    .toList();
        }
    }

    /** For a period that is no longer recent, neither archiving all of its rows nor a new query is a change. */
    public void compare(List<PeriodSpan> periods, boolean areRecent) {
        Map<String, JobRow> rows = readRows(periods);
        periods.forEach(period -> comparePeriod(period, rows, areRecent));
    }

    /** Keeps another finding about a finished period like a late change, so that the approver sees it too. */
    static void storeChange(JobStore period, Reason change, boolean holds) {
        JobRow row = period.readPeriod();
        if (row != null && row.is(RowState.Period.FINISHED)) {
            Plan plan = Plan.of(row);
            LateNote late = plan.late().withChange(change);
            String json = plan.withLate(late.afterComparison(late.formerDigests(), holds)).toJson();
            period.writeUnleased(row, row.next(RowState.Period.FINISHED, json));
        }
    }

    /** Reports the period's unanswered changes, and stores the answers that the coordinator has. Returns the note. */
    public static LateNote reportUnanswered(JobStore period, Reporter reporter, boolean isRelease) {
        JobRow row = period.readPeriod();
        Plan plan = Plan.of(row);
        LateNote late = isRelease ? plan.late().beforeRelease() : plan.late();
        List<Reason> changes = late.unanswered();
        for (Reason change : changes) {
            String actor = reporter.reportChange(period.periodName(), change).path("dismissed_by").textValue();
            if (actor != null) {
                late = late.withAnswer(change, actor);
            }
        }
        if (!late.unanswered().equals(changes) && row.is(RowState.Period.FINISHED)) {
            period.writeUnleased(row, row.next(RowState.Period.FINISHED, plan.withLate(late).toJson()));
        }
        return late;
    }

    private Map<String, JobRow> readRows(List<PeriodSpan> periods) {
        List<String> runs = new ArrayList<>(periods.stream().map(this::runOf).toList());
        if (earlierJob != null) {
            periods.forEach(period -> runs.add(earlierRunOf(period)));
        }
        return job.query(connection -> job.table().readPeriods(connection, runs));
    }

    private void comparePeriod(PeriodSpan period, Map<String, JobRow> rows, boolean isRecent) {
        JobRow row = rows.get(runOf(period));
        Plan stored = Plan.of(row);
        if ((stored.watchedDigests().isEmpty() && stored.late().isEmpty()) || !row.is(RowState.Period.FINISHED)) {
            return;
        }
        // A change is stored before it is reported, so that the approver sees it while Kafka is unavailable too.
        JobStore store = job.ofPeriod(period.name());
        Plan plan = findChanges(period, row, rows.get(earlierRunOf(period)), isRecent);
        if (!plan.toJson().equals(stored.toJson())) {
            store.writeUnleased(row, row.next(RowState.Period.FINISHED, plan.toJson()));
        }
        if (!plan.late().unanswered().isEmpty()) {
            reportUnanswered(store, reporter, false);
        }
    }

    private Plan findChanges(PeriodSpan period, JobRow row, JobRow earlier, boolean isRecent) {
        Plan plan = Plan.of(row);
        LateNote late = noteOf(row);
        var digests = new WatchedDigests(runOf(period), watches, plan, isRecent);
        for (Reason change : Arrays.asList(digests.findChange(period), compareEarlierJob(earlier, digests.present))) {
            if (change != null) {
                Link.LOG.warn("{} has finished, but {}", runOf(period), change);
                // The time tells this change from an earlier one with the same words.
                Instant now = Instant.now().truncatedTo(ChronoUnit.MILLIS);
                late = late.withChange(change.append(Messages.NOTICED_AT.of(now)));
            }
        }
        if (late.isEmpty() && digests.present.equals(plan.watchedDigests())) {
            return plan.withWatched(plan.watchedDigests(), digests.columns);
        }
        return plan.withWatched(digests.present, digests.columns)
                .withLate(late.afterComparison(digests.former, watches.holdsOnChange));
    }

    /** A client of 0.8.0 or earlier has reported a change once, and has then only replaced the digest. */
    private static LateNote noteOf(JobRow row) {
        Plan plan = Plan.of(row);
        if (!plan.late().isEmpty() || BasisDigests.digestsIn(row.basis()).containsAll(plan.watchedDigests().values())) {
            return plan.late();
        }
        Reason change = Messages.LATE_ROWS.reason("the database");
        return plan.late().withChange(change).withAnswer(change, "");
    }

    private Reason compareEarlierJob(JobRow earlier, Map<String, String> digests) {
        String stored = digests.get(BasisDigests.EARLIER_JOB_KEY);
        String present = Readiness.digestOfFinish(earlier);
        if (stored == null || present == null || stored.equals(present)) {
            return null;
        }
        digests.put(BasisDigests.EARLIER_JOB_KEY, present);
        return Messages.EARLIER_REDONE.reason(earlierJob);
    }

    private String runOf(PeriodSpan period) {
        return job.run() + "/" + period.name();
    }

    private String earlierRunOf(PeriodSpan period) {
        return job.kind() + "/" + earlierJob + "/" + period.name();
    }
}
