package leasehold.internal.job;

import java.time.Instant;
import java.util.List;
import java.util.Map;
import leasehold.LeaseException;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;

/**
 * Spares a call with nothing to do the rows of all past periods. No period is ever settled on the strength of the mark.
 *
 * <p>The mark is the basis of a calendar's row: when a call last found nothing owed, the row's commits at that time,
 * and what that answer depends on. {@code leasectl start-over} deletes it.
 */
final class SettledMark {
    /** The rows of fewer periods are read as quickly as the mark. */
    private static final int PERIODS_MIN = 13;
    /** A record that was changed by hand is noticed after this long. */
    private static final long LASTS_S = 24 * 3600;

    /** These are all finished while the mark holds. */
    final List<String> recentPeriods;
    private final JobStore store;
    private final long nowS;
    private JobRow row;
    /** This is null if the job can have no mark. */
    private String condition;

    /**
     * Create it before reading any period's row, so that {@link #write} fails if one is started over in between.
     *
     * @param sealedJob null unless the job is a release
     */
    SettledMark(JobStore store, String sealedJob, Calendar calendar, Instant now) {
        this.store = store;
        nowS = now.getEpochSecond();
        List<String> due = calendar.due(now).map(PeriodSpan::name).toList();
        recentPeriods = due.subList(Math.max(0, due.size() - calendar.unit.recent), due.size());
        if (due.size() < PERIODS_MIN || !store.query(store.table()::isOpenToOperators)) {
            return;
        }
        row = store.readPeriod();
        String followed = "none";
        if (sealedJob != null) {
            JobRow sealedRow = store.ofRun(store.kind() + "/" + sealedJob).readPeriod();
            followed = sealedRow == null ? null : sealedRow.basis();
        }
        if (row != null && followed != null) {
            condition = calendar.unit + " " + calendar.first + " " + due.size() + " " + followed;
        }
    }

    boolean holds() {
        if (condition == null || row.basis() == null) {
            return false;
        }
        String[] parts = row.basis().split(" ", 3);
        long ageS = nowS - Long.parseLong(parts[0]);
        if (!condition.equals(parts[2]) || ageS < 0 || ageS >= LASTS_S) {
            return false;
        }
        String lastRun = store.ofPeriod(recentPeriods.get(recentPeriods.size() - 1)).run();
        return !store.query(connection -> store.table().isLeftOver(connection, lastRun));
    }

    /** Takes the rows of all periods, of which none is owed. Returns whether the calendar's row may have changed. */
    boolean write(Map<String, JobRow> periods) {
        boolean areFinished = recentPeriods.stream().map(periods::get)
                .allMatch(period -> period != null && period.is(RowState.Period.FINISHED));
        if (condition == null || !areFinished) {
            return false;
        }
        try {
            store.writeUnleased(row, row.withBasis(nowS + " " + row.commits() + " " + condition, row.fences()));
        } catch (LeaseException error) { // At a strict isolation level, another host's write fails this one.
            Link.LOG.info("{} will read all of its periods again: {}", store.run(), error.getMessage());
        }
        return true;
    }
}
