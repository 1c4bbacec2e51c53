package leasehold.internal.job.period;

import java.sql.Connection;
import java.util.LinkedHashMap;
import java.util.Map;
import leasehold.JobPeriod;
import leasehold.LeaseException;
import leasehold.internal.job.checks.Warnings;
import leasehold.internal.job.chunks.ChunkLoop;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.job.store.Transactions;

/** The transaction that starts a period over. If it is refused or fails, the period can go on as before. */
public final class StartOverTransaction {
    private final HeldPeriod held;
    private final HaltSignal halts;
    private final Warnings warnings;
    private final PeriodRecord record;
    private ChunkLoop.Scope scope;
    private JobRow reset;
    private String undiscarded;

    public StartOverTransaction(HeldPeriod held, HaltSignal halts, Warnings warnings) {
        this.held = held;
        this.halts = halts;
        this.warnings = warnings;
        record = held.record();
    }

    /** The function may be null. Returns the period's new row. */
    public JobRow run(JobPeriod.Action function, String basis) {
        JobRow before = record.period;
        record.spoil(); // in case the function commits a part of its work
        JobRow marked = record.period;
        try {
            ChunkLoop.transact(held.history(), held.run(), (open, its) -> {
                scope = its;
                record.period = held.history().replace(open.connection(), JobStore.PERIOD, marked,
                        marked.next(RowState.Period.MUST_START_OVER)); // which shows if it commits this transaction
                discard(open, function, basis);
                scope.mustCompare = true;
            });
        } catch (RuntimeException error) {
            record.period = marked;
            unmark(before, error);
            throw error;
        }
        warnings.add(undiscarded);
        return reset;
    }

    private void unmark(JobRow before, RuntimeException failure) {
        try {
            if (scope != null && scope.otherCommits == 0) {
                record.update(new JobRow(before.fence(), record.period.commits() + 1, before.state(), before.position(),
                        before.basis(), before.fences()));
            }
        } catch (LeaseException error) {
            failure.addSuppressed(error);
        }
    }

    /** A function that adds rows to a table has booked reversals there. */
    private void discard(Transactions.Open open, JobPeriod.Action function, String basis) throws Exception {
        JobSpec declared = held.declared();
        Connection connection = open.connection();
        String kept = declared.output().findKept(connection, true);
        if (kept != null) {
            throw halts.add(Halt.Kind.KEEP, kept, false);
        }
        Map<String, Long> before = function == null ? Map.of() : declared.output().count(connection);
        if (function != null) {
            function.run();
        } else {
            declared.output().delete(connection);
        }
        open.flush();
        undiscarded = declared.coverage().findUndiscarded(connection, held.history().job(), declared,
                record.sumNotes().touched());
        if (undiscarded != null && declared.output().isDeclared()) {
            throw halts.add(Halt.Kind.BLOCK, "it must start over, but " + undiscarded, false);
        }
        Map<String, Long> left = new LinkedHashMap<>(declared.output().count(connection));
        left.values().removeIf(count -> count == 0);
        Map<String, Long> booked = record.plan().reversed();
        String remains = PeriodFacts.describeRows(left, entry -> left.get(entry) > booked.getOrDefault(entry, 0L)
                && left.get(entry) <= before.getOrDefault(entry, Long.MAX_VALUE));
        if (remains != null) {
            throw halts.add(Halt.Kind.BLOCK, "it must start over, but after discarding, " + remains, false);
        }
        boolean isBlind = declared.release() == null
                && declared.coverage().isBlind(connection, held.history(), declared, record.sumNotes());
        reset = record.reset(connection, declared, basis,
                Plan.of(null).withAny("blind", isBlind).withAny("reversed", left));
    }
}
