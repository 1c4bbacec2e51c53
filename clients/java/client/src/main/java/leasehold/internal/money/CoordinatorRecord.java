package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;
import leasehold.internal.text.Messages;

/**
 * What the coordinator remembers of a transfer. A grant's payload has it as {@code transfer}, whose fields
 * clients/records.md describes.
 */
record CoordinatorRecord(JsonNode fields) {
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

    /** Returns the time, in epoch seconds, before which no Sender can have sent the payment. */
    long sendableSince() {
        return fields.path("sendable_since").asLong(Long.MAX_VALUE);
    }

    /** Tells whether the stored record denies a payment only because the database has lost commits. */
    boolean showsLossOf(TransferRow row) {
        return row.state().bank == TransferState.Bank.NO && row.payment() == fields.path("payment").asInt()
                && row.fence() < fields.path("reported_fence").asLong();
    }

    /** Returns the record of a payment that the bank may have, from this copy. */
    TransferRow replaceLost(TransferRow row, String currency) {
        boolean needsNewKey = row.state() == TransferState.REFUSED || row.state() == TransferState.DENIED;
        int nextKey = needsNewKey ? row.keyNumber() + 1 : row.keyNumber();
        int keyNumber = Math.max(nextKey, fields.path("key_number").asInt());
        int sends = fields.path("spent").asBoolean() ? TransferDecision.SENDS_MAX : 0;
        Long keyedAt = fields.has("sendable_since") ? Long.valueOf(sendableSince()) : null;
        return new TransferRow(TransferState.BEGUN, fields.path("amount").asText("0"), 0, keyNumber, sends, 0, null,
                Messages.TRANSFER_RECORD_LOST.of(), currency != null ? currency : row.currency(), row.payment(),
                keyedAt, null, Stamp.UNKNOWN);
    }

    /** After a restore, the record catches up with a payment of which only the coordinator has the amount and key. */
    TransferRow restoreInto(TransferRow row) {
        boolean mayHaveLeft = row.state() == TransferState.BEGUN || row.state() == TransferState.CONFIRMED;
        if (fields.path("payment").asInt() == row.payment()) {
            TransferRow keyed = row.withUnusedKey(fields.path("key_number").asInt());
            if (fields.hasNonNull("amount")) {
                return keyed.withAmount(fields.path("amount").asText(), row.currency());
            }
            return mayHaveLeft || row.state() == TransferState.DISPUTED ? forgetAmount(keyed) : keyed;
        }
        boolean isNewInstallation = fields.path("payment").asInt() < row.payment();
        return mayHaveLeft && isNewInstallation ? forgetAmount(row) : row;
    }

    /** What is due may not be what was paid, since the restore may have undone a redo. So a person gives the amount. */
    private static TransferRow forgetAmount(TransferRow row) {
        TransferRow unknown = row.withAmount("0", row.currency());
        return row.state() == TransferState.CONFIRMED ? unknown.withState(TransferState.BEGUN) : unknown;
    }
}
