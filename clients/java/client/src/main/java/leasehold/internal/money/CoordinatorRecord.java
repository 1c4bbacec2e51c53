package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;

/**
 * What the coordinator remembers of a transfer. A grant's payload has it as {@code transfer}, whose fields
 * docs/reference/transfer-record.md describes.
 */
record CoordinatorRecord(JsonNode fields) {
    static final String UNKNOWN = "unknown";

    /** Tells whether an operator has stopped the transfer. Only a retry sends it then. */
    boolean isStopped() {
        return fields.path("stopped").asBoolean();
    }

    /** Tells whether an operator's command has put the transfer's item back into the queue. */
    boolean isReopened() {
        return fields.path("reopened").asBoolean();
    }

    /** Tells whether an operator has asked for a payment since the attempt with that fence. */
    boolean isRetryAfter(long fence) {
        return fields.path("retried_after").asLong(-1) >= fence;
    }

    /** Returns the difference that an operator has dismissed as booked: a number, UNKNOWN, or null for none. */
    String bookedDifference() {
        return fields.path("booked").textValue();
    }

    /** Returns the time, in epoch seconds, before which no Sender can have sent the payment. */
    long sendableSince() {
        return fields.path("sendable_since").asLong(Long.MAX_VALUE);
    }

    /** After a restore, the record catches up with a payment of which only the coordinator has the amount and key. */
    TransferRow restoreInto(TransferRow row) {
        boolean hasBegun = row.state() == TransferState.BEGUN;
        if (fields.path("payment").asInt() == row.payment()) {
            String amountIfUnknown = hasBegun ? "0" : row.amount();
            String amount = fields.path("amount").asText(amountIfUnknown);
            return row.withAmount(amount, row.currency()).withUnusedKey(fields.path("key_number").asInt());
        }
        if (hasBegun) {
            // A new installation does not know when the payment began, so a lookup that finds nothing is no proof.
            // Using up the sends forbids a repeat.
            return row.withSends(TransferDecision.SENDS_MAX);
        }
        return row;
    }
}
