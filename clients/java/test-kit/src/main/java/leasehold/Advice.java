package leasehold;

import java.util.Collection;
import java.util.List;
import leasehold.Comparison.Difference;

/** The likely cause of a difference that a rehearsal has found, and its remedy. */
final class Advice {
    static final String UNDISTURBED = "the reset does not restore everything, or the job keeps state in memory, such "
            + "as a reader or a total in a singleton bean. Make it anew for each attempt, as @StepScope does. If a "
            + "column is meant to vary, ignore it.";
    static final String NOTHING_OWED = "\nThe job must use the kit's client, and owe a period: see setTime.";

    private static final String LOG = " If the table is only a log of attempts, ignore it.";
    private static final String REPEATED = "a write does not commit with its chunk, and so outlasts a crash. Look for "
            + "one outside the chunks, in a listener, or under REQUIRES_NEW, and move it into the chunk's transaction.";
    private static final String LOST = "a write is lost. Either it follows the chunk's commit, as in an AFTER_COMMIT "
            + "listener, and must move into the chunk's transaction; or code before the chunks deletes the output, and "
            + "must move into onStartOver.";
    private static final String CHANGED = "a value is kept in memory across chunks, such as a total, and must be "
            + "computed from the tables instead; or an update does not commit with its chunk, as under REQUIRES_NEW or "
            + "AFTER_COMMIT, and must move into the chunk's transaction.";
    private static final String SENT = "a call to another system is repeated. Send from a second job that has after, "
            + "with an idempotency key made of the period and the payee.";

    private Advice() {}

    /** @param leftovers the tables that were not as at the beginning when the job started over */
    static String of(boolean hasStartedOver, Collection<String> leftovers, boolean canDiscard, Exception error,
            List<Difference> differences) {
        if (!leftovers.isEmpty()) {
            return "starting over does not undo the changes to " + String.join(" and ", leftovers) + ". Undo them in "
                    + "onStartOver, or add the table to the job's output. A write under REQUIRES_NEW also outlasts its "
                    + "chunk's rollback." + LOG;
        }
        if (error instanceof BasisChangedException) {
            return canDiscard ? "the job's discard function or declared output is incomplete."
                    : "the job must start over after a crash, and cannot. Declare its output, or call onStartOver.";
        }
        if (differences.isEmpty()) {
            return error != null ? REPEATED : SENT;
        }
        if (hasStartedOver) {
            return "the job keeps state in memory, such as a reader or a total in a singleton bean. Make it anew for "
                    + "each attempt, as @StepScope does.";
        }
        Difference first = differences.get(0);
        return first.missing().isEmpty() || error != null && !(error instanceof CheckFailedException) ? REPEATED + LOG
                : first.extra().isEmpty() ? LOST : CHANGED;
    }
}
