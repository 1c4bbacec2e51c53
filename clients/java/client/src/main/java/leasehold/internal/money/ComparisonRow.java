package leasehold.internal.money;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.RowState;
import leasehold.internal.job.store.StoredJson;
import leasehold.internal.link.Wire;

/**
 * A period's part of the run {@code kind/~differences/job} in leasehold_job. It says whether the period's payments must
 * be compared with what is due.
 *
 * @param requests how often a comparison was asked for
 * @param settled the number of requests when the period last had nothing to report
 * @param dismissed the digest of the differences that an operator has last dismissed, or null
 */
record ComparisonRow(String period, long requests, long settled, String dismissed, boolean isReported) {
    /** Asks the release's next call to compare the period. */
    static void ask(Connection connection, JobStore period) throws SQLException {
        String run = runOf(period);
        period.table().insertIfAbsent(connection, run, period.periodName(), JobRow.of(0, 1, RowState.Part.DONE));
        period.table().countCommit(connection, run, period.periodName());
    }

    /** Returns the periods that must be compared. The store is that of the job, or of any of its periods. */
    static List<ComparisonRow> readOpen(Connection connection, JobStore job) throws SQLException {
        List<ComparisonRow> open = new ArrayList<>();
        job.table().read(connection, runOf(job)).forEach((period, row) -> {
            ObjectNode json = StoredJson.positionOf(row);
            long settled = json.path("settled").asLong();
            if (settled != row.commits()) {
                String dismissed = json.path("dismissed").textValue();
                boolean isReported = json.path("reported").asBoolean();
                open.add(new ComparisonRow(period, row.commits(), settled, dismissed, isReported));
            }
        });
        return open;
    }

    ComparisonRow asReported() {
        return new ComparisonRow(period, requests, settled, dismissed, true);
    }

    ComparisonRow asSettled(String nowDismissed) {
        return new ComparisonRow(period, requests, requests, nowDismissed, false);
    }

    /** A request that has come since the row was read stays open. */
    void write(Connection connection, JobStore job) throws SQLException {
        ObjectNode json = Wire.object().put("settled", settled);
        if (dismissed != null) {
            json.put("dismissed", dismissed);
        }
        json.put("reported", isReported);
        job.table().writePosition(connection, runOf(job), period, json.toString());
    }

    private static String runOf(JobStore store) {
        return store.job().replaceFirst("/", "/~differences/");
    }
}
