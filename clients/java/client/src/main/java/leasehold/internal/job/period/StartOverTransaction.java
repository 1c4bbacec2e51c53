package leasehold.internal.job.period;

import java.sql.Connection;
import java.util.LinkedHashMap;
import java.util.Map;
import leasehold.JobPeriod;
import leasehold.LeaseException;
import leasehold.internal.job.checks.TableProtectionCheck;
import leasehold.internal.job.checks.Warnings;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.job.store.TransactionScope;
import leasehold.internal.job.store.Transactions;
import leasehold.internal.text.Reason;

/** The transaction that discards a period's output. If it is refused or fails, the period can go on as before. */
final class StartOverTransaction {
    private final HeldPeriod held;
    private final HaltSignal halts;
    private final Warnings warnings;
    private final JobPeriod.Action discardFunction;
    private final PeriodRecord record;
    private final Output output;
    /** The scope is null until the transaction has begun. */
    private TransactionScope scope;
    private Reason undiscarded;

    /** If the function is null, the declared output is deleted. */
    StartOverTransaction(HeldPeriod held, HaltSignal halts, Warnings warnings, JobPeriod.Action discardFunction) {
        this.held = held;
        this.halts = halts;
        this.warnings = warnings;
        this.discardFunction = discardFunction;
        record = held.record();
        output = held.spec().output();
    }

    /** Returns the period's new row, which has that basis. */
    JobRow run(String basis) {
        JobRow before = record.period;
        record.markToStartOver(); // The function may commit a part of its work, and then fail.
        JobRow marked = record.period;
        JobRow reset;
        try {
            reset = TransactionScope.run(held.store(), held.run(), (transaction, opened) -> {
                scope = opened;
                // If the function commits this transaction itself, this write keeps the mark from being removed.
                JobRow touched = marked.next(RowState.Period.MUST_START_OVER);
                record.period = held.store().replace(transaction.connection(), JobStore.PERIOD, marked, touched);
                Plan carried = discard(transaction);
                scope.mustCompare = true;
                return record.reset(transaction.connection(), held.spec(), basis, carried);
            });
        } catch (RuntimeException error) {
            record.period = marked;
            removeMark(before, error);
            throw error;
        }
        warnings.add(undiscarded);
        return reset;
    }

    /** Restores the period's row, unless the function may have committed something. */
    private void removeMark(JobRow before, RuntimeException failure) {
        if (scope == null || scope.otherCommits > 0) {
            return;
        }
        try {
            record.update(before.withCommits(record.period.commits() + 1));
        } catch (LeaseException error) {
            failure.addSuppressed(error);
        }
    }

    /** Discards the output, and returns what the new plan must remember about that. */
    private Plan discard(Transactions.Open transaction) throws Exception {
        Connection connection = transaction.connection();
        Reason kept = output.lockAndFindKept(connection);
        if (kept != null) {
            throw halts.raise(Halt.Kind.KEEP, kept);
        }
        Map<String, Long> before = Map.of();
        if (discardFunction == null) {
            output.delete(connection);
        } else {
            before = output.count(connection);
            discardFunction.run();
        }
        transaction.flush();

        var protection = new TableProtectionCheck(held.store(), held.spec());
        undiscarded = protection.findUndiscarded(connection, record.sumNotes().tables());
        if (undiscarded != null && output.isDeclared()) {
            throw halts.raise(Halt.Kind.BLOCK, undiscarded.prepend("it must start over, but "));
        }
        Map<String, Long> remaining = new LinkedHashMap<>(output.count(connection));
        remaining.values().removeIf(count -> count == 0);
        requireOnlyReversals(before, remaining);
        boolean isBlind = !held.spec().isRelease() && protection.isBlind(connection, record.sumNotes());
        Plan carried = isBlind ? Plan.EMPTY.asStartedOverBlind() : Plan.EMPTY;
        return carried.withReversedRows(remaining);
    }

    /** Rows may remain if an earlier start-over has reversed them, or if the function has added reversals now. */
    private void requireOnlyReversals(Map<String, Long> before, Map<String, Long> remaining) {
        Map<String, Long> reversed = record.plan().reversedRows();
        remaining.forEach((entry, count) -> {
            boolean wasReversedEarlier = count <= reversed.getOrDefault(entry, 0L);
            boolean hasNewReversals = count > before.getOrDefault(entry, Long.MAX_VALUE);
            if (!wasReversedEarlier && !hasNewReversals) {
                throw halts.raise(Halt.Kind.BLOCK, Reason.plain("it must start over, but after discarding, its output "
                        + entry + " has " + count + " rows of this period"));
            }
        });
    }
}
