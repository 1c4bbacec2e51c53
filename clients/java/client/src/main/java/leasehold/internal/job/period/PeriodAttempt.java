package leasehold.internal.job.period;

import leasehold.Handler;
import leasehold.JobOutcome;
import leasehold.LeaseException;
import leasehold.Run;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/**
 * One grant of a period's run. It has four steps, which run on the caller's thread:
 *
 * <ol>
 * <li>{@link PeriodBeginning} takes the record over, and decides whether the job's code must run.
 * <li>{@link PeriodWork} runs that code and its chunks.
 * <li>{@link PeriodCompletion} checks, seals and records the result.
 * <li>{@link PeriodEnding} tells the coordinator. After an exception in any step, {@link FailureEnding} does.
 * </ol>
 */
final class PeriodAttempt {
    private final PeriodCall call;
    private final Run run;
    private final RunAttempt runAttempt;
    private final PeriodBeginning beginning;
    private final PeriodEnding ending;

    PeriodAttempt(PeriodCall call, Run run) {
        this.call = call;
        this.run = run;
        runAttempt = call.starter().attemptOf(run);
        ending = new PeriodEnding(call, run, runAttempt);
        beginning = new PeriodBeginning(call, run, runAttempt, ending);
    }

    /**
     * Returns the call's outcome, or null if another attempt must follow and start over.
     *
     * @param hasNewTable whether this call had to create leasehold_job
     * @param earlier the attempt that this one repeats, or null
     */
    <E extends Exception> JobOutcome execute(Handler<PeriodWork, E> code, boolean hasNewTable, PeriodAttempt earlier)
            throws E {
        try {
            if (hasNewTable && hasLostRecord()) {
                throw refuseLostRecord("has had an attempt");
            }
            JobOutcome withoutWork = beginning.begin();
            if (withoutWork != null) {
                return withoutWork;
            }

            PeriodWork work = beginning.work();
            if (earlier != null) {
                work.learnFrom(earlier.beginning.work());
            }
            work.runCode(code);
            if (!work.hasWorked() || work.hasOutputElsewhere()) {
                return ending.endWithoutChunks(work);
            }

            PeriodCompletion.Result completion = new PeriodCompletion(work, call.reporter()).complete();

            return ending.end(work, completion);
        } catch (Throwable error) {
            var failure = new FailureEnding(runAttempt, beginning.record(), beginning.work());
            boolean isReleased = failure.endRun(error);
            if (isReleased) {
                return beginning.work().halts.get().kind() == Halt.Kind.STOP ? JobOutcome.STOPPED : null;
            }
            failure.throwIfOwnChange(error);
            throw error;
        }
    }

    boolean hasWorked() {
        return beginning.work().hasWorked();
    }

    /**
     * Fails the run for good, because only an operator can tell whether the output was lost with the record. Returns
     * the error to throw. The argument says what the coordinator knows of the period.
     */
    LeaseException refuseLostRecord(String known) {
        Reason reason = Messages.RECORD_LOST.reason(known);
        ending.failForGood(beginning::takeOver, reason);
        return Reporter.notBegun(run, reason);
    }

    /** A release may always run again, because the records of its transfers keep it from paying twice. */
    private boolean hasLostRecord() {
        return !call.spec().isRelease() && run.attempt() > 1 && call.store().read().isEmpty();
    }
}
