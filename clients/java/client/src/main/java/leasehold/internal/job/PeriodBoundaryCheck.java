package leasehold.internal.job;

import java.math.BigDecimal;
import java.math.MathContext;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;

/**
 * Compares a period's bounds with those that its job has recorded, which a change of the calendar can move.
 *
 * @param history that of {@code kind/job}
 */
record PeriodBoundaryCheck(JobStore history, PeriodSpan period) {
    private static final MathContext DIGITS = new MathContext(6);

    /** Describes an overlap or a gap with a neighbor, or null. The names are those of the job's recorded periods. */
    String findMisfit(Collection<String> names) {
        List<String> ordered = Stream.concat(names.stream(), Stream.of(period.name())).distinct()
                .filter(name -> Calendar.read(name) != null)
                .sorted(Comparator.comparing((String name) -> Calendar.read(name).first()).thenComparing(name -> name))
                .toList();
        int at = ordered.indexOf(period.name());
        for (int other : new int[] {at - 1, at + 1}) {
            String name = other < 0 || other == ordered.size() ? null : ordered.get(other);
            PeriodSpan bounds = name == null ? null : boundsOf(name, of(name).readPeriod());
            long seconds = bounds == null ? 0 : (other < at ? Duration.between(bounds.end(), period.start())
                    : Duration.between(period.end(), bounds.start())).toSeconds();
            if (seconds != 0) {
                return "it " + (seconds > 0 ? "leaves a gap of " : "overlaps ") + BigDecimal.valueOf(Math.abs(seconds))
                        .divide(BigDecimal.valueOf(3600), DIGITS).toPlainString() + " hours with the period " + name;
            }
        }
        return null;
    }

    /** Whether chunks have committed for other bounds, and would be continued. */
    boolean hasMoved() {
        Map<String, JobRow> rows = of(period.name()).read();
        JobRow own = rows.remove(JobStore.PERIOD);
        PeriodSpan bounds = boundsOf(period.name(), own);
        return bounds != null && own.is(RowState.Period.WORKING)
                && rows.values().stream().anyMatch(row -> row.commits() > 0)
                && !(bounds.start().isEqual(period.start()) && bounds.end().isEqual(period.end()));
    }

    private JobStore of(String name) {
        return history.of(history.run() + "/" + name);
    }

    /** Null for a period that has no output of the job's, or had no calendar. The row may be null. */
    private static PeriodSpan boundsOf(String name, JobRow row) {
        PeriodSpan span = Plan.of(row).span(name);
        return span.start() == null || row.is(RowState.Period.CLOSED) || row.is(RowState.Period.MUST_START_OVER) ? null : span;
    }
}
