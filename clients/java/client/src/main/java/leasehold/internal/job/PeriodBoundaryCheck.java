package leasehold.internal.job;

import java.math.BigDecimal;
import java.math.MathContext;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.TreeSet;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;

/** Compares a period's bounds with those that its job has recorded. A change of the calendar's zone moves them. */
record PeriodBoundaryCheck(JobStore job, PeriodSpan period) {
    private static final MathContext DIGITS = new MathContext(6);
    private static final BigDecimal SECONDS_PER_HOUR = BigDecimal.valueOf(3600);

    /** Describes a gap or an overlap with a neighbor among the recorded periods, or returns null. */
    String findGapOrOverlap(Collection<String> recordedNames) {
        Comparator<String> byFirstDay = Comparator.comparing(name -> Calendar.daysOf(name).first());
        var ordered = new TreeSet<>(byFirstDay.thenComparing(Comparator.naturalOrder()));
        recordedNames.stream().filter(name -> Calendar.daysOf(name) != null).forEach(ordered::add);
        PeriodSpan previous = readBounds(ordered.lower(period.name()));
        if (previous != null && !previous.end().isEqual(period.start())) {
            return describe(Duration.between(previous.end(), period.start()), previous);
        }
        PeriodSpan next = readBounds(ordered.higher(period.name()));
        if (next != null && !period.end().isEqual(next.start())) {
            return describe(Duration.between(period.end(), next.start()), next);
        }
        return null;
    }

    /** Tells whether the period would continue chunks that have committed for other bounds. */
    boolean hasMoved() {
        JobStore store = job.ofPeriod(period.name());
        var record = new PeriodRecord(store, store.read());
        PeriodSpan recorded = record.plan().span(period.name());
        if (recorded.start() == null || !record.is(RowState.Period.WORKING) || !record.hasOutput()) {
            return false;
        }
        return !recorded.start().isEqual(period.start()) || !recorded.end().isEqual(period.end());
    }

    /** Returns null if the name is null, or if that period had no calendar or keeps no output of the job's. */
    private PeriodSpan readBounds(String name) {
        if (name == null) {
            return null;
        }
        JobRow row = job.ofPeriod(name).readPeriod();
        PeriodSpan span = Plan.of(row).span(name);
        if (span.start() == null || row.is(RowState.Period.CLOSED) || row.is(RowState.Period.MUST_START_OVER)) {
            return null;
        }
        return span;
    }

    private static String describe(Duration gap, PeriodSpan neighbor) {
        String relation = gap.isNegative() ? "overlaps" : "leaves a gap of";
        BigDecimal hours = BigDecimal.valueOf(gap.abs().toSeconds()).divide(SECONDS_PER_HOUR, DIGITS);
        return "it " + relation + " " + hours.toPlainString() + " hours with the period " + neighbor.name();
    }
}
