package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;

/**
 * What the coordinator remembers of a transfer. A grant's payload has it as {@code transfer}, whose fields
 * docs/reference/transfer-record.md describes.
 */
record CoordinatorRecord(JsonNode fields) {
    static final String UNKNOWN = "unknown";

    boolean isStopped() {
        return fields.path("stopped").asBoolean();
    }

    boolean isReopened() {
        return fields.path("reopened").asBoolean();
    }

    /** Whether an operator has asked for a payment since the attempt with that fence. */
    boolean isRetryAfter(long fence) {
        return fields.path("retried_after").asLong(-1) >= fence;
    }

    /** Returns a number, UNKNOWN, or null if no difference was dismissed. */
    String booked() {
        return fields.path("booked").textValue();
    }

    long sendableSince() {
        return fields.path("sendable_since").asLong(Long.MAX_VALUE);
    }

    /** After a restore, the record catches up with a payment of which only the coordinator has the amount and key. */
    TransferRow complete(TransferRow row) {
        if (fields.path("payment").asInt() != row.payment()) {
            // A new installation does not know when the payment began, so a lookup that finds nothing is no proof.
            return row.state() == TransferState.BEGUN ? row.counted(0, TransferDecision.SENDS_MAX, 0) : row;
        }
        String unknownAmount = row.state() == TransferState.BEGUN ? "0" : row.amount();
        return row.owing(fields.path("amount").asText(unknownAmount), row.currency())
                .counted(fields.path("key_number").asInt(), 0, 0);
    }
}
