package leasehold.internal.money;

import java.sql.SQLException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import leasehold.LeaseException;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.job.EarlyFailureReporter;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.text.Messages;

/** What each call of a release does before it turns to a period. It needs no lease. */
public final class ReleasePreparation {
    private final Release release;
    private final JobStore store;

    public ReleasePreparation(Release release) {
        this.release = release;
        store = release.releaseJob();
    }

    public void run(EarlyFailureReporter failures) {
        requireOutbox(failures);
        store.createTables(release.tables().definitions());
        store.transactUnleased(release.tables()::requireCurrentTable);
        store.readOrCreate();
        String name = store.run().substring(store.kind().length() + 1);
        store.transactUnleased(connection ->
                ApprovalRow.registerRelease(connection, release.sealedJob(), name, release.transferKind()));
    }

    /** Throws in a copy of the database, whose outbox is held. The coordinator must not hear from such a copy. */
    private void requireOutbox(EarlyFailureReporter failures) {
        OutboxTable outbox = store.hooks().outboxTable();
        try {
            store.transactUnleased(connection -> outbox.lockSent(connection, release.transferKind(), List.of()));
        } catch (LeaseException error) {
            if (Dialect.isDenied(error.getCause())) {
                throw Messages.OUTBOX_DENIED.reason(store.run(), error.getMessage()).toException(error);
            }
            if (error.getCause() instanceof SQLException cause && OutboxTable.HELD.equals(cause.getSQLState())) {
                failures.endPreparation();
                throw Messages.OUTBOX_HELD.reason(store.run(), release.transferKind()).toException(error);
            }
            throw error;
        }
    }

    /** Makes a released period owed again if the sealed job has finished it anew. */
    public void reopenRedonePeriods() {
        Map<String, JobRow> released = new LinkedHashMap<>();
        Map<String, JobRow> sealed = new LinkedHashMap<>();
        store.transactUnleased(connection -> {
            released.putAll(store.table().readFinished(connection, store.run() + "/"));
            sealed.putAll(store.table().readFinished(connection, release.sealedJob().run() + "/"));
        });
        released.forEach((period, row) -> {
            if (sealed.containsKey(period) && !Release.isBasedOn(row, sealed.get(period))) {
                reopen(store.ofPeriod(period), row.fence());
            }
        });
    }

    /** Does the same for one period. */
    public void reopenIfRedone(String period) {
        JobRow released = store.ofPeriod(period).readPeriod();
        JobRow sealed = release.sealedJob().ofPeriod(period).readPeriod();
        if (isFinished(released) && isFinished(sealed) && !Release.isBasedOn(released, sealed)) {
            reopen(store.ofPeriod(period), released.fence());
        }
    }

    private static boolean isFinished(JobRow row) {
        return row != null && row.is(RowState.Period.FINISHED);
    }

    /** Leaves the period alone if earlier code has sent it, or if another host has reopened it meanwhile. */
    private static void reopen(JobStore period, long seenFence) {
        JobRow row = period.readPeriod();
        if (Plan.of(row).isRelease() && row.is(RowState.Period.FINISHED) && row.fence() == seenFence) {
            period.writeUnleased(row, row.next(RowState.Period.MUST_START_OVER));
        }
    }
}
