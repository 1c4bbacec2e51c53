package leasehold.internal.job.checks;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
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
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;
import leasehold.internal.text.Say;

/**
 * Finds out whether a Sender's {@code record} writes into the job's output, so that a redo can report what it has
 * discarded. The rows are compared around the first {@code record} of a period, in transactions of their own. The
 * period's note then has {@code marked}, the tables that have changed, and {@code marked_since}, the first fence of the
 * computation that wrote those rows.
 */
public final class PaidMarksCheck {
    /** Only the sealed table names the payee. Another is read whole, while a transfer waits. */
    private static final long ROWS_MAX = 100_000;

    /** The plan's first fence, and a digest of each table. */
    private record Reading(long since, Map<String, String> digests) {}

    private PaidMarksCheck() {}

    /** Runs the transaction of {@code record}. It costs nothing more once the period's note has the answer. */
    public static void watching(JobStore period, String key, JsonNode note, Runnable transaction) {
        Reading before = null;
        try {
            before = note.isEmpty() || note.has("marked") ? null : readOutput(period, key);
        } catch (RuntimeException error) {
            warn(period, error);
        }
        transaction.run();
        try {
            Reading after = before == null ? null : readOutput(period, key);
            if (after != null && after.since == before.since) {
                store(period, before, after);
            }
        } catch (RuntimeException error) {
            warn(period, error);
        }
    }

    /** The report for a period that has been computed anew since {@code record} wrote into its output, or null. */
    public static String describeLoss(Connection connection, JobStore period, Plan plan) throws SQLException {
        String run = period.ofReleaseNote().run();
        ObjectNode note = Plan.parse(period.table().readPeriods(connection, List.of(run)).get(run));
        if (note.path("marked").isEmpty() || note.path("marked_since").asLong() == sinceOf(plan)) {
            return null;
        }
        return Say.PAID_MARKS_LOST.of(String.join(", ", new Plan(note).texts("marked")));
    }

    /** Null while the period is being redone. */
    private static Reading readOutput(JobStore history, String key) {
        JobRow row = history.readPeriod();
        Plan plan = Plan.of(row);
        if (plan.seal() == null || !row.is(RowState.Period.FINISHED)) {
            return null;
        }
        String period = history.run().split("/", 3)[2];
        Output output = plan.output(period);
        Map<String, String> digests = new TreeMap<>();
        history.transact(null, open -> {
            Connection connection = open.connection();
            Dialect dialect = Dialect.of(connection);
            SealedRows sealed = plan.sealed(connection, history.run(), period);
            digests.put(sealed.table, sealed.rowsOf(key).read(connection));
            for (int at = 0; at < output.entries().size(); at++) {
                String table = output.tables().get(at);
                if (!digests.containsKey(table) && plan.rows().getOrDefault(output.entries().get(at), 0L) <= ROWS_MAX) {
                    OutputEntry rows = output.rowsOf(table, dialect);
                    String query = "SELECT * FROM " + rows.table() + " WHERE " + rows.condition();
                    digests.put(table, new Query(query, output.parametersOf(rows, dialect)).read(connection));
                }
            }
        });
        return new Reading(sinceOf(plan), digests);
    }

    private static void store(JobStore period, Reading before, Reading after) {
        JobRow row = period.ofReleaseNote().readPeriod();
        ObjectNode note = Plan.parse(row);
        if (note.path("marked").isEmpty()) {
            note.put("marked_since", before.since);
            after.digests.keySet().stream().filter(table -> !after.digests.get(table).equals(before.digests.get(table)))
                    .forEach(note.putArray("marked")::add);
            period.ofReleaseNote().writeUnleased(row, row.next(RowState.Period.FINISHED, note.toString()));
        }
    }

    private static long sinceOf(Plan plan) {
        return plan.json().path("since").asLong();
    }

    /** A payment must be booked even if this login may not read the output. */
    private static void warn(JobStore period, RuntimeException error) {
        Link.LOG.warn(Say.PAID_MARKS_UNSEEN.of(period.run(), error.toString().lines().findFirst().orElse("")));
    }
}
