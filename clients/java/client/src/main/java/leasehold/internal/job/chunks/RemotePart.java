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
import leasehold.internal.job.output.Output;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.text.Reason;

/**
 * Runs a part in another process than the lease's holder. It compares no watched query, and takes what it must know
 * about the job from the period's plan.
 */
public final class RemotePart implements ChunkLoop.Owner {
    private final JobStore store;
    private final Lease lease;
    private final Shutdown shutdown;
    private final Map<String, JobRow> rows;
    private final Plan plan;
    private final String period;
    private boolean mustStartOver;

    public RemotePart(JobStore store, Lease lease, Shutdown shutdown, String period) {
        this.store = store;
        this.lease = lease;
        this.shutdown = shutdown;
        this.period = period;
        rows = store.read();
        plan = Plan.of(rows.get(JobStore.PERIOD));
    }

    public <P> void run(Attempt attempt, String part, P start, JobPeriod.Chunk<P> work) {
        attempt.pacing = new CommitListener(false);
        JobRow first = rows.get(part);
        if (first == null || first.fence() != lease.fence()) {
            throw store.takenOverError(lease.fence());
        }
        Output output = plan.output(period);
        var monitor = new OutputMonitor(store, output,
                loss -> startOverAfter(new BasisChangedException(lease + " cannot commit: " + loss, null)));
        if (output.isDeclared()) {
            monitor.latestCounts = store.query(output::count);
        }
        var loop = new ChunkLoop<>(store, lease, this, part, start, work);
        try {
            loop.run(first, monitor.follow(part, first), RowState.Part.ENDED);
        } catch (RuntimeException error) {
            if (mustStartOver) { // Only the holder may mark the period's own row.
                loop.recordTear(error);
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
        if (shutdown.isRequested()) {
            throw new NotCommittedException(lease + " stops, because the application is shutting down", null);
        }
    }

    @Override
    public boolean defersComparison(boolean endsLoop) {
        return true;
    }

    @Override
    public void committed(String part, JobRow row) {}

    @Override
    public LeaseException refuseCycle(Reason reason) {
        return startOverAfter(reason.prepend(lease + " cannot commit: ").toException(CheckFailedException::new));
    }

    private LeaseException startOverAfter(LeaseException error) {
        mustStartOver = true;
        return error;
    }
}
