package leasehold.internal.job.chunks;

import java.util.Map;
import leasehold.BasisChangedException;
import leasehold.CheckFailedException;
import leasehold.JobPeriod;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.NotCommittedException;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;

/** A part in another process than the holder's. It reads no watched query, and has the rest from the period's plan. */
public final class RemotePart implements ChunkLoop.Owner {
    private final JobStore history;
    private final Lease lease;
    private final Shutdown stopping;
    private final Map<String, JobRow> rows;
    private final Plan plan;
    private final String period;
    private boolean isSpoiled;

    public RemotePart(JobStore history, Lease lease, Shutdown stopping, String period) {
        this.history = history;
        this.lease = lease;
        this.stopping = stopping;
        this.period = period;
        rows = history.read();
        plan = Plan.of(rows.get(JobStore.PERIOD));
    }

    public <P> void run(Attempt attempt, String part, P start, JobPeriod.Chunk<P> work) {
        attempt.pacing = new CommitListener(false, used -> { }, table -> { }, (connection, updated) -> { },
                (connection, sql) -> { }, time -> { });
        JobRow first = rows.get(part);
        if (first == null || first.fence() != lease.fence()) {
            throw history.lost(lease.fence());
        }
        var counts = new OutputMonitor(history, plan.output(period),
                loss -> spoil(new BasisChangedException(lease + " cannot commit: " + loss, null)));
        if (counts.output.isDeclared()) {
            history.transact(null, open -> counts.latest = counts.output.count(open.connection()));
        }
        var chunks = new ChunkLoop<>(history, lease, this, part, start, work);
        try {
            chunks.run(first, counts.new Part(part, first), RowState.Part.ENDED);
        } catch (RuntimeException error) {
            if (isSpoiled) { // only the holder writes the period's row
                chunks.recordTear(error);
            }
            throw error;
        }
    }

    @Override
    public PeriodSpan span() {
        return plan.span(period);
    }

    @Override
    public void beforeChunk() {
        if (stopping.isRequested()) {
            throw new NotCommittedException(lease + " stops, because the application is shutting down", null);
        }
    }

    @Override
    public boolean defers(boolean endsLoop) {
        return true;
    }

    @Override
    public void committed(String part, JobRow row) {}

    @Override
    public boolean isStrict() {
        return plan.isStrict();
    }

    @Override
    public LeaseException refuteCycle(String reason) {
        return spoil(new CheckFailedException(lease + " cannot commit: " + reason));
    }

    private LeaseException spoil(LeaseException error) {
        isSpoiled = true;
        return error;
    }
}
