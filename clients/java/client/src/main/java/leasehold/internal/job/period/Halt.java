package leasehold.internal.job.period;

import leasehold.BasisChangedException;
import leasehold.CheckFailedException;
import leasehold.LeaseException;
import leasehold.NotCommittedException;
import leasehold.internal.job.rules.PeriodDecision;
import leasehold.internal.text.Message;
import leasehold.internal.text.Say;

/**
 * Why an attempt cannot go on. It outlasts the exception, which the user's code or Spring Batch may swallow.
 *
 * @param reason for the coordinator, which adds its own advice
 * @param spoils whether the committed output must never be continued
 */
public record Halt(Kind kind, String reason, boolean spoils) {
    public enum Kind {
        /** Another attempt follows in the same call, and starts over. */
        REPEAT,
        /** The application is shutting down. */
        STOP,
        /** The next call starts over. */
        LOSS,
        /** The output must be discarded, and the job cannot do that. */
        BLOCK,
        /** Likewise, and nobody else may discard it either. */
        KEEP,
        /** The output is wrong, and the same code would get it wrong again. */
        REFUTE;

        static Kind ofBlock(PeriodDecision.Cause cause) {
            return cause == PeriodDecision.Cause.CHECK ? REFUTE : cause == PeriodDecision.Cause.KEPT ? KEEP : BLOCK;
        }
    }

    public LeaseException toException(Object run, String progress, boolean isFollower) {
        String cause = Message.withoutCode(reason) + ", after " + progress;
        String unfinished = run + " has not finished: ";
        return switch (kind) {
            case REPEAT -> new NotCommittedException(run + " starts over, so its code will be called again", null);
            case STOP -> new NotCommittedException(run + " stops, because the application is shutting down", null);
            case LOSS -> new BasisChangedException(unfinished + cause + ". The next call starts over", null);
            case BLOCK -> new BasisChangedException(unfinished
                    + (isFollower ? Say.BASIS_CHANGED_AFTER_SENDING.of(cause) : Say.BASIS_CHANGED.of(cause)), null);
            case KEEP -> new BasisChangedException(unfinished + reason, null);
            case REFUTE -> new CheckFailedException(Say.CHECK_FAILED.of(run, cause));
        };
    }
}
