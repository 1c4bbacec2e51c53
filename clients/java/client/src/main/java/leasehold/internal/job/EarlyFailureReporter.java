package leasehold.internal.job;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.function.Consumer;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/**
 * Tells the coordinator of the two failures of a job's call that would leave no trace there: one before the call's
 * first command, and a lease that is lost because the coordinator was installed anew.
 */
public final class EarlyFailureReporter {
    private final Consumer<ObjectNode> sendAndWait;
    private final Consumer<ObjectNode> sendOnly;
    private volatile boolean isPreparing = true;

    /** Both functions send the command {@code report}. Only the first waits for the answer. */
    public EarlyFailureReporter(Consumer<ObjectNode> sendAndWait, Consumer<ObjectNode> sendOnly) {
        this.sendAndWait = sendAndWait;
        this.sendOnly = sendOnly;
    }

    /** Call this when the call turns to the coordinator, or finds that it runs in a copy, which must stay silent. */
    public void endPreparation() {
        isPreparing = false;
    }

    /** Reports the call's error if it is one of the two. A failure of the report is only logged. */
    public void report(JobStore job, Exception error) {
        try {
            if (isPreparing) {
                String text = error instanceof LeaseException ? error.getMessage() : error.toString();
                String reason = Wire.reason(text, Wire.REASON_CHARACTERS);
                sendAndWait.accept(Wire.object().put("code", "unprepared").put("reason", reason));
            } else if (error instanceof LeaseLostException) {
                // A new coordinator can tell from this that the record has fences that it has never granted.
                long highestFence = job.query(job.table()::readHighestFence);
                sendOnly.accept(Wire.object().put("code", "lost").put("highest_fence", highestFence));
            }
        } catch (RuntimeException further) {
            Link.LOG.warn(Messages.REPORT_LOST.of(job.run(), further.getMessage()));
        }
    }
}
