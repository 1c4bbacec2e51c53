package leasehold.internal.money;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;

/** Reads what rests on the result that a period had before its redo, in a connection's open transaction. */
record BuiltOn(Connection connection, JobStore period) {
    /** If it has watched, it has certainly read an earlier period's output. Otherwise it may have read only its own. */
    record LaterPeriod(JobStore store, boolean hasWatched) {}

    private static final Comparator<String> ORDER =
            Comparator.comparing(BuiltOn::firstDayOf).thenComparing(Comparator.naturalOrder());

    /** Tells whether a correction makes up for a change of the period. {@code leasectl start-over} adds this row. */
    boolean isCorrected() throws SQLException {
        return period.ofRun(period.run().replaceFirst("/", "/~corrected/")).readPeriod(connection) != null;
    }

    /** Returns the later periods that may have read the period's earlier output, and still count, in order. */
    List<LaterPeriod> readLaterPeriods(Plan plan) throws SQLException {
        JobStore job = period.ofRun(period.job());
        Set<String> names = new HashSet<>(readFinished(job.ofReleaseNote()).keySet());
        readFinished(job).forEach((name, row) -> {
            if (row.fence() < plan.firstFence()) {
                names.add(name);
            }
        });
        names.removeIf(name -> ORDER.compare(name, period.periodName()) <= 0);
        List<LaterPeriod> later = new ArrayList<>();
        for (JobStore other : names.stream().sorted(ORDER).map(job::ofPeriod).toList()) {
            Plan.OutputUse use = Plan.of(other.readPeriod(connection)).outputUse();
            if (use == null) { // That period is being redone, or an earlier client has finished it.
                use = plan.outputUse();
            }
            if (use != Plan.OutputUse.NONE) {
                later.add(new LaterPeriod(other, use == Plan.OutputUse.WATCHED));
            }
        }
        return later;
    }

    private Map<String, JobRow> readFinished(JobStore job) throws SQLException {
        return job.table().readFinished(connection, job.run() + "/");
    }

    private static LocalDate firstDayOf(String name) {
        Calendar.Days days = Calendar.daysOf(name);
        return days == null ? LocalDate.MIN : days.first();
    }
}
