package leasehold.internal.job;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.function.Consumer;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/** Tells the coordinator of the two failures of a job's call that leave no trace there. */
public final class EarlyFailureReporter {
    private final Consumer<ObjectNode> report;
    private final Consumer<ObjectNode> tell;
    private volatile boolean isHeard;

    /** {@code report} waits for the coordinator's answer, and {@code tell} does not. */
    public EarlyFailureReporter(Consumer<ObjectNode> report, Consumer<ObjectNode> tell) {
        this.report = report;
        this.tell = tell;
    }

    /** The call turns to the coordinator, or finds that it is in a held copy. */
    public void hear() {
        isHeard = true;
    }

    /** A lease is also lost if the coordinator was installed anew, which it can tell from the record's fences. */
    public void note(JobStore history, Exception error) {
        try {
            if (!isHeard) {
                report.accept(Wire.object().put("code", "unprepared").put("reason", Wire.reason(
                        error instanceof LeaseException ? error.getMessage() : error.toString(),
                        Wire.REASON_CHARACTERS)));
            } else if (error instanceof LeaseLostException) {
                history.transact(null, open -> tell.accept(Wire.object().put("code", "lost")
                        .put("highest_fence", history.table().readHighestFence(open.connection()))));
            }
        } catch (RuntimeException other) {
            Link.LOG.warn(Say.REPORT_LOST.of(history.run(), other.getMessage()));
        }
    }
}
