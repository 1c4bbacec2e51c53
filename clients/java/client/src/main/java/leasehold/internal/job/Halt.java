package leasehold.internal.job;

import leasehold.BasisChangedException;
import leasehold.CheckFailedException;
import leasehold.LeaseException;
import leasehold.NotCommittedException;

/**
 * Why an attempt cannot go on. It outlasts the exception, which the user's code or Spring Batch may swallow.
 *
 * @param reason for the coordinator, which adds its own advice
 * @param spoils whether the committed output must never be continued
 */
record Halt(Kind kind, String reason, boolean spoils) {
    enum Kind {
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

        static Kind ofBlock(Decision.Cause cause) {
            return cause == Decision.Cause.CHECK ? REFUTE : cause == Decision.Cause.KEPT ? KEEP : BLOCK;
        }
    }

    LeaseException toException(Object run, String progress, boolean isFollower) {
        String failure = run + " has not finished: " + reason + ", after " + progress + ". ";
        return switch (kind) {
            case REPEAT -> new NotCommittedException(run + " starts over, so its code will be called again", null);
            case STOP -> new NotCommittedException(run + " stops, because the application is shutting down", null);
            case LOSS -> new BasisChangedException(failure + "The next call starts over", null);
            case BLOCK -> new BasisChangedException(failure + (isFollower
                    ? "It may have sent money, so keep its rows, and see leasectl stuck"
                    : "The next call starts over if the job can then discard all that it wrote. Otherwise undo all of "
                            + "that yourself, and use leasectl start-over"), null);
            case KEEP -> new BasisChangedException(run + " has not finished: " + reason, null);
            case REFUTE -> new CheckFailedException(failure + "Correct the code or the data, and then use leasectl "
                    + "retry, or leasectl start-over to redo the period");
        };
    }
}
