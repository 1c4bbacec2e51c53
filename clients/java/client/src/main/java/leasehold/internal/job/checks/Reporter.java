package leasehold.internal.job.checks;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Locale;
import leasehold.LeaseException;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/** Tells the coordinator why a period that no lease holds is not being settled, so that operators see it. */
public interface Reporter {
    enum Code { WAITING, BLOCKED, FOREIGN, CHANGED, UNPROTECTED }

    /** Sends the command {@code report}, and returns its answer. */
    JsonNode send(String period, ObjectNode data);

    /** Tells the call that the period's completion has just found its basis unchanged. Nothing is sent. */
    default void noteCompared(String period) {}

    /** The code and the reason are null if nothing is in the way. */
    default JsonNode report(String period, Code code, String reason) {
        return send(period, code == null ? Wire.object() : Wire.object()
                .put("code", code.name().toLowerCase(Locale.ROOT))
                .put("reason", Wire.reason(reason, Wire.REASON_CHARACTERS)));
    }

    /** For a call whose own outcome matters more. The answer is empty if none came. */
    default JsonNode tryToReport(String period, Code code, String reason) {
        try {
            return report(period, code, reason);
        } catch (LeaseException error) {
            Link.LOG.warn(Say.REPORT_LOST.of("the period " + period, error.getMessage()));
            return Wire.object();
        }
    }

    public static boolean isCancelled(JsonNode answer) {
        return answer.path("state").asText().equals("cancelled");
    }
}
