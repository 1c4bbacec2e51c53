package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;

/**
 * How an attempt at a transfer has ended. An item with a delay is put off, a sent one finishes, and any other fails
 * for good.
 *
 * @param reason the text for the coordinator, which never quotes the application's errors
 * @param isDue false if a transfer counts as sent only because nothing was due
 * @param report the coordinator's copy of the record, or null
 */
public record TransferOutcome(TransferState state, String reason, long delayS, boolean isDue, JsonNode report) {
    static TransferOutcome failed(String reason) {
        return new TransferOutcome(TransferState.FAILED, reason, 0, true, null);
    }

    static TransferOutcome putOff(String reason, long delayS, JsonNode report) {
        return new TransferOutcome(TransferState.WAITING, reason, delayS, true, report);
    }
}
