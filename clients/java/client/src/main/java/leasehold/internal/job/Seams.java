package leasehold.internal.job;

import java.math.BigDecimal;
import java.math.MathContext;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Compares a period's bounds with those that its job has recorded, which a change of the calendar can move.
 *
 * @param history that of {@code kind/job}
 */
record Seams(History history, Span period) {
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
            Span bounds = name == null ? null : boundsOf(name, of(name).readPeriod());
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
        Map<String, Row> rows = of(period.name()).read();
        Row own = rows.remove(History.PERIOD);
        Span bounds = boundsOf(period.name(), own);
        return bounds != null && own.is(State.Whole.WORKING)
                && rows.values().stream().anyMatch(row -> row.commits() > 0)
                && !(bounds.start().isEqual(period.start()) && bounds.end().isEqual(period.end()));
    }

    private History of(String name) {
        return history.of(history.run() + "/" + name);
    }

    /** Null for a period that has no output of the job's, or had no calendar. The row may be null. */
    private static Span boundsOf(String name, Row row) {
        Span span = Plan.of(row).span(name);
        return span.start() == null || row.is(State.Whole.CLOSED) || row.is(State.Whole.MUST_START_OVER) ? null : span;
    }
}
