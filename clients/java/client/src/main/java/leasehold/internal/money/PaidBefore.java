package leasehold.internal.money;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.money.TransferTables.Due;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** Finds a new job that would pay a period again, as a renamed job does. contradictions.txt has the rules. */
record PaidBefore(Connection connection, JobStore period, Plan plan, ReleasedTables tables) {
    /** Two jobs may pay the same people for one month, but hardly most of them the same amounts. */
    Reason find() throws SQLException {
        for (String other : readSameDays()) {
            var released = new ReleasedPeriod(connection, period.ofRun(other), tables);
            if (released.readSeal() == null) {
                continue;
            }
            List<Due> list = Due.readAll(connection, plan.sealedRows(connection, period).amounts()).stream()
                    .filter(due -> due.findFault() == null && !TransferNames.isZero(due.amount()))
                    .toList();
            Map<String, BigDecimal> paid = released.readAmounts();
            long repeated = list.stream().filter(due -> isPaid(due, paid.get(due.payee()))).count();
            if (2 * repeated > list.size()) {
                return Messages.PAID_BEFORE.reason(repeated, list.size(), other);
            }
        }
        return null;
    }

    private static boolean isPaid(Due due, BigDecimal paid) {
        return paid != null && paid.compareTo(new BigDecimal(due.amount())) == 0;
    }

    /** Returns the released runs of other jobs for the same days, if they had finished before this job began. */
    private List<String> readSameDays() throws SQLException {
        Calendar.Days days = Calendar.daysOf(period.periodName());
        if (days == null || plan.span(period.periodName()).start() == null) {
            return List.of();
        }
        Map<String, JobRow> rows = new TreeMap<>();
        for (String label : period.table().readCalendars(connection).keySet()) {
            JobStore job = period.ofRun(label);
            for (String name : readFinished(job.ofReleaseNote()).keySet()) {
                if (!label.equals(period.job()) && days.equals(Calendar.daysOf(name))) {
                    rows.put(job.ofPeriod(name).run(), job.ofPeriod(name).readPeriod(connection));
                }
            }
        }
        if (rows.isEmpty()) {
            return List.of();
        }
        long firstFence = readFinished(period.ofRun(period.job())).values().stream()
                .mapToLong(JobRow::fence)
                .reduce(plan.firstFence(), Math::min);
        rows.values().removeIf(row -> row == null || row.fence() >= firstFence);
        return List.copyOf(rows.keySet());
    }

    private Map<String, JobRow> readFinished(JobStore job) throws SQLException {
        return job.table().readFinished(connection, job.run() + "/");
    }
}
