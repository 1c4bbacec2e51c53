package leasehold.internal.job;

import java.time.Instant;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.store.Plan;
import leasehold.internal.link.Link;

/**
 * Chooses the finished periods that a call of a job compares with their present input, within a share of its time. A
 * failure is only logged, because it must not keep the call from settling what it owes.
 */
final class LateChangeSearch {
    /** A search that takes longer than this is followed by a pause, which is PAUSE_FACTOR times as long. */
    private static final long FREE_MS = 100;
    private static final long PAUSE_FACTOR = 100;
    /** A pause that seems longer than this was noted by a clock that ran ahead. */
    private static final long PAUSE_MAX_S = 86400;

    /** This call has just compared this period's basis at its completion, so the period needs no search. */
    String justCompared;

    private final LateChangeCheck check;
    private final Calendar calendar;
    private final boolean isRelease;

    LateChangeSearch(LateChangeCheck check, boolean isRelease) {
        this.check = check;
        this.isRelease = isRelease;
        calendar = check.watches().calendar();
    }

    /** A release in this process repeats the job's queries itself. One in another process asks the job to. */
    void serveRelease(CalendarRow jobRow) {
        if (check.watches().holdsOnChange()) {
            tryTo(() -> jobRow.answerRelease(name -> check.compare(List.of(readSpan(name)), true)));
        }
    }

    /**
     * Compares the recent periods, and one older period in turn.
     *
     * @param finished at least the recent ones of the calendar's finished periods, in order
     * @param finishedNames the same, and those of any earlier calendar
     */
    void run(List<PeriodSpan> finished, Collection<String> finishedNames, CalendarRow jobRow, Instant now) {
        long remainingS = jobRow.nextComparison() - now.getEpochSecond();
        if (remainingS > 0 && remainingS <= PAUSE_MAX_S) {
            return;
        }
        long began = Link.now();
        List<PeriodSpan> recent = finished.stream().skip(Math.max(0, finished.size() - calendar.unit.recent)).toList();
        tryTo(() -> {
            List<PeriodSpan> periods = new ArrayList<>(recent);
            periods.removeIf(period -> period.name().equals(justCompared));
            periods.addAll(readBeforeFirst(finishedNames, recent.size()));
            if (!periods.isEmpty()) {
                check.compare(periods, true);
            }
            compareOlder(recent, jobRow);
            long tookMs = Link.now() - began;
            if (tookMs > FREE_MS) {
                jobRow.postponeComparison(now.getEpochSecond() + Math.min(PAUSE_FACTOR * tookMs / 1000, PAUSE_MAX_S));
            }
        });
    }

    /** Compares what should not wait for its turn: the period after a redo, or the one that is no longer recent. */
    void runAfterFinish(PeriodSpan period, List<PeriodSpan> finishedBefore, List<PeriodSpan> finished) {
        int own = finished.indexOf(period);
        int other = own + 1 < finished.size() ? own + 1 : own - calendar.unit.recent;
        if (other >= 0 && finishedBefore.contains(finished.get(other))) {
            tryTo(() -> check.compare(List.of(finished.get(other)), true));
        }
    }

    /** Each turn is stored first, so that a period whose query fails holds up no other. */
    private void compareOlder(List<PeriodSpan> recent, CalendarRow jobRow) {
        if (recent.isEmpty() || isRelease) {
            return;
        }
        long latest = calendar.numberOf(recent.get(recent.size() - 1).name());
        long oldest = Math.max(0, latest + 1 - check.watches().lookBack());
        long newest = calendar.numberOf(recent.get(0).name()) - 1;
        boolean readsByPeriod = check.earlierJob() != null || !check.watches().queries().apply(recent.get(0)).isEmpty();
        if (oldest <= newest && readsByPeriod) {
            check.compare(List.of(calendar.period(jobRow.takeTurn(oldest, newest))), false);
        }
    }

    /** Returns the periods of an earlier calendar that are still recent, because this one has finished only few. */
    private List<PeriodSpan> readBeforeFirst(Collection<String> finishedNames, int ownCount) {
        return finishedNames.stream()
                .filter(name -> Calendar.daysOf(name) != null)
                .filter(name -> Calendar.daysOf(name).first().isBefore(calendar.firstDay))
                .sorted(Comparator.comparing(name -> Calendar.daysOf(name).first(), Comparator.reverseOrder()))
                .limit(calendar.unit.recent - ownCount)
                .map(this::readSpan)
                .toList();
    }

    private PeriodSpan readSpan(String name) {
        return Plan.of(check.job().ofPeriod(name).readPeriod()).span(name);
    }

    private void tryTo(Runnable search) {
        try {
            search.run();
        } catch (RuntimeException error) {
            Link.LOG.warn("{} cannot look for late changes: {}", check.job().run(), error.toString());
        }
    }
}
