package leasehold.internal.job.checks;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.output.OutputEntry;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.ReleaseNote;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/**
 * Finds out whether a Sender's {@code record} writes into the job's output, as by marking a row as paid, so that a redo
 * can report what it has discarded. The rows are compared before and after the first {@code record} of a period, in
 * transactions of their own. The period's {@link ReleaseNote} keeps the answer.
 */
public final class PaidMarksCheck {
    /** Only the sealed table names the payee. Any other is read whole while a transfer waits, so it must be small. */
    private static final long ROWS_MAX = 100_000;

    /** The plan's first fence, and a digest of each table of the output. */
    private record Reading(long firstFence, Map<String, String> digests) {}

    private PaidMarksCheck() {}

    /** Runs the transaction of {@code record}. It costs nothing more once the period's note has the answer. */
    public static void observe(JobStore period, String key, ReleaseNote note, Runnable transaction) {
        Reading before = null;
        try {
            if (note.awaitsMarks()) {
                before = readOutput(period, key);
            }
        } catch (RuntimeException error) {
            warn(period, error);
        }
        transaction.run();
        if (before == null) {
            return;
        }
        try {
            Reading after = readOutput(period, key);
            if (after != null && after.firstFence == before.firstFence) {
                storeChangedTables(period.ofReleaseNote(), before, after);
            }
        } catch (RuntimeException error) {
            warn(period, error);
        }
    }

    /** Returns a report if the period has been computed anew since {@code record} wrote into its output, or null. */
    public static Reason findLoss(Connection connection, JobStore period, Plan plan) throws SQLException {
        ReleaseNote note = ReleaseNote.of(period.ofReleaseNote().readPeriod(connection));
        if (note.markedTables().isEmpty() || note.markedSince() == plan.firstFence()) {
            return null;
        }
        return Messages.PAID_MARKS_LOST.reason(String.join(", ", note.markedTables()));
    }

    /** Returns null while the period is being redone. */
    private static Reading readOutput(JobStore period, String key) {
        JobRow row = period.readPeriod();
        Plan plan = Plan.of(row);
        if (plan.seal() == null || !row.is(RowState.Period.FINISHED)) {
            return null;
        }
        return new Reading(plan.firstFence(), period.query(connection -> digestTables(connection, period, plan, key)));
    }

    private static Map<String, String> digestTables(Connection connection, JobStore period, Plan plan, String key)
            throws SQLException {
        Dialect dialect = Dialect.of(connection);
        Output output = plan.output(period.periodName());
        SealedRows sealed = plan.sealedRows(connection, period);
        Map<String, String> digests = new TreeMap<>();
        digests.put(sealed.table, sealed.rowsOf(key).read(connection));
        for (int index = 0; index < output.entries().size(); index++) {
            String table = output.tables().get(index);
            long rowCount = plan.rowCounts().getOrDefault(output.entries().get(index), 0L);
            if (!digests.containsKey(table) && rowCount <= ROWS_MAX) {
                OutputEntry rows = output.rowsOf(table, dialect);
                String query = "SELECT * FROM " + rows.table() + " WHERE " + rows.condition();
                digests.put(table, new Query(query, output.parametersOf(rows, dialect)).read(connection));
            }
        }
        return digests;
    }

    private static void storeChangedTables(JobStore noteStore, Reading before, Reading after) {
        JobRow row = noteStore.readPeriod();
        ReleaseNote note = ReleaseNote.of(row);
        if (!note.markedTables().isEmpty()) {
            return; // Another Sender was faster.
        }
        List<String> changed = after.digests.keySet().stream()
                .filter(table -> !after.digests.get(table).equals(before.digests.get(table)))
                .toList();
        String marked = note.withMarks(changed, before.firstFence).toJson();
        noteStore.writeUnleased(row, row.next(RowState.Period.FINISHED, marked));
    }

    /** A payment must be booked even if this login may not read the output. */
    private static void warn(JobStore period, RuntimeException error) {
        Link.LOG.warn(Messages.PAID_MARKS_UNSEEN.of(period.run(), error.toString().lines().findFirst().orElse("")));
    }
}
