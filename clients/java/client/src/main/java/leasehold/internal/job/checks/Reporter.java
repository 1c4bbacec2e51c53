package leasehold.internal.job.checks;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Locale;
import leasehold.LeaseException;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** Tells the coordinator why a period that no lease holds is not being settled, so that operators see it. */
public interface Reporter {
    enum Code { WAITING, BLOCKED, FOREIGN, CHANGED, UNPROTECTED }

    /** Sends the command {@code report}, and returns its answer. */
    JsonNode send(String period, ObjectNode data);

    /** Tells the call that the period's completion has just found its basis unchanged. Nothing is sent. */
    default void noteCompared(String period) {}

    default JsonNode report(String period, Code code, String reason) {
        return send(period, dataOf(code, reason));
    }

    /** Reports a change that may have been reported before. The answer says if an operator has dismissed it. */
    default JsonNode reportChange(String period, Reason change) {
        return send(period, dataOf(Code.CHANGED, change.toString()).put("again", true));
    }

    /** Reports that nothing holds the period up, which takes an earlier report back. */
    default JsonNode reportNoObstacle(String period) {
        return send(period, Wire.object());
    }

    /** Ends the period's report of that finding, and leaves its other reports. */
    default void takeBack(String period, Reason finding) {
        send(period, Wire.object().put("reason", Wire.reason(finding.toString(), Wire.REASON_CHARACTERS)));
    }

    /** Only logs a failure, for a caller whose own outcome matters more. The answer is then empty. */
    default JsonNode tryToReport(String period, Code code, String reason) {
        return tryToSend(period, dataOf(code, reason));
    }

    default JsonNode tryToSend(String period, ObjectNode data) {
        try {
            return send(period, data);
        } catch (LeaseException error) {
            Link.LOG.warn(Messages.REPORT_LOST.of("the period " + period, error.getMessage()));
            return Wire.object();
        }
    }

    /** Reports the period as blocked, and returns the error to throw, which names the run. */
    default LeaseException refuse(String period, Object run, Reason reason) {
        tryToReport(period, Code.BLOCKED, reason.toString());
        return notBegun(run, reason);
    }

    static LeaseException notBegun(Object run, Reason reason) {
        return reason.prepend(run + " did not begin: ").toException();
    }

    private static ObjectNode dataOf(Code code, String reason) {
        return Wire.object()
                .put("code", code.name().toLowerCase(Locale.ROOT))
                .put("reason", Wire.reason(reason, Wire.REASON_CHARACTERS));
    }

    static boolean isCancelled(JsonNode answer) {
        return answer.path("state").asText().equals("cancelled");
    }
}
