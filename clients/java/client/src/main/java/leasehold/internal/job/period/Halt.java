package leasehold.internal.job.period;

import leasehold.BasisChangedException;
import leasehold.CheckFailedException;
import leasehold.LeaseException;
import leasehold.NotCommittedException;
import leasehold.Run;
import leasehold.internal.job.rules.PeriodDecision.Cause;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/**
 * Why an attempt cannot go on. It outlasts the exception, which the user's code or Spring Batch may swallow.
 *
 * @param reason what the coordinator is told; it adds its own advice
 * @param spoilsOutput whether the committed output must never be continued
 */
record Halt(Kind kind, Reason reason, boolean spoilsOutput) {
    enum Kind {
        /** Another attempt follows in the same call, and starts over. */
        REPEAT,
        /** The application is shutting down. */
        STOP,
        /** The next call starts over. */
        LOSS,
        /** The output must be discarded, and the job cannot do that. */
        BLOCK,
        /** The output would have to be discarded, but has rows that must be kept. */
        KEEP,
        /** The output is wrong, and the same code would get it wrong again. */
        REFUTE
    }

    /** Returns the halt for a decision to block. */
    static Halt ofBlock(Cause cause, Reason reason, boolean spoilsOutput) {
        Kind kind = switch (cause) {
            case CHECK -> Kind.REFUTE;
            case KEPT -> Kind.KEEP;
            default -> Kind.BLOCK;
        };
        return new Halt(kind, reason, spoilsOutput);
    }

    LeaseException toException(HeldPeriod held) {
        Run run = held.run();
        String cause = reason.text() + ", after " + held.record().describe();
        return switch (kind) {
            case REPEAT -> new NotCommittedException(run + " starts over, so its code will be called again", null);
            case STOP -> new NotCommittedException(run + " stops, because the application is shutting down", null);
            case LOSS -> basisChanged(run, Reason.plain(cause + ". The next call starts over"));
            case BLOCK -> basisChanged(run, adviseOnBlock(held.spec(), cause));
            case KEEP -> basisChanged(run, reason);
            case REFUTE -> Messages.CHECK_FAILED.reason(run, cause).toException(CheckFailedException::new);
        };
    }

    /** A job that follows another may have sent money, so nobody should be told to undo its rows. */
    private static Reason adviseOnBlock(JobSpec spec, String cause) {
        if (spec.hasEarlierJob()) {
            return Messages.BASIS_CHANGED_AFTER_SENDING.reason(cause);
        }
        return Messages.BASIS_CHANGED.reason(cause);
    }

    private static LeaseException basisChanged(Run run, Reason reason) {
        return reason.prepend(run + " has not finished: ").toException(text -> new BasisChangedException(text, null));
    }
}
