package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import leasehold.Outbox;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/** Stores a notice that the bank has returned a payment, and enqueues its transfer. A Sender decides what it means. */
public record ReturnRegistration(Connection connection, Outbox outbox, TransferTables tables) {
    private static final int QUOTED_CHARACTERS = 300;

    /** If the reference is null or not a whole one, the payment is found by the bank's id. The reason may be null. */
    public void record(String givenReference, String bankId, String reason) throws SQLException {
        if (bankId == null || bankId.isBlank()) {
            throw new IllegalArgumentException(Messages.RETURN_WITHOUT_RECEIPT.of());
        }
        boolean isWhole = givenReference != null && TransferNames.Name.parse(givenReference) != null;
        String reference = isWhole ? givenReference : findReference(givenReference, bankId);
        NamedPayment named = findTransfer(reference);
        String receipt = Wire.reason(bankId, TransferRow.NOTICE_ID_CHARACTERS);
        List<ReturnNotice> notices = tables.readNotices(connection, named.run, named.key);
        int payment = choosePayment(named, receipt, notices);
        boolean isRepeated =
                notices.stream().anyMatch(notice -> notice.receipt().equals(receipt) && notice.payment() >= payment);
        if (isRepeated) {
            return;
        }
        enqueue(named, payment); // The outbox comes before the record, because a Sender locks them in this order.
        var notice = new ReturnNotice(payment, receipt, shorten(reason), false, TransferState.RETURNED);
        tables.addNotice(connection, named.run, named.key, notice);
    }

    /** The payment that a reference names, with what the tables have of its transfer. */
    private record NamedPayment(String run, String key, int number, String seal, StoredTransfer stored) {}

    private NamedPayment findTransfer(String reference) throws SQLException {
        var name = TransferNames.Name.parse(reference);
        String seal = tables.readSeal(connection, name.run());
        if (seal != null) {
            for (var reading : TransferNames.readingsOf(name.key()).entrySet()) {
                StoredTransfer stored = tables.read(connection, name.run(), seal, reading.getKey());
                if (stored.row() != null) {
                    return new NamedPayment(name.run(), reading.getKey(), reading.getValue(), seal, stored);
                }
            }
        }
        throw new IllegalArgumentException(Messages.RETURN_OF_UNKNOWN.of(quote(reference)));
    }

    /** Returns the number under which the record has the payment that the notice is about. */
    private static int choosePayment(NamedPayment named, String receipt, List<ReturnNotice> notices) {
        if (notices.stream().anyMatch(notice -> notice.receipt().equals(receipt))) {
            return named.number;
        }
        TransferRow row = named.stored.row();
        if (row.wasPaidWithId(receipt)) {
            return row.payment(); // The id counts for more, because the caller may have built the reference itself.
        }
        int payment = named.number;
        while (ReturnNotice.isUpheld(payment, notices)) {
            payment++;
        }
        return payment;
    }

    /** The coordinator keeps the member {@code noticed} for a restore. */
    private void enqueue(NamedPayment named, int payment) throws SQLException {
        TransferRow row = named.stored.row();
        String amount = named.stored.isAnythingDue() ? named.stored.due() : row.amount();
        JsonNode payload = TransferNames.payloadOf(amount, named.seal, row.currency()).put("noticed", payment);
        outbox.enqueue(connection, named.run + "/" + named.key, payload, Duration.ZERO);
    }

    private String findReference(String givenReference, String bankId) throws SQLException {
        tables.requireCurrentTable(connection);
        String receipt = Wire.reason(bankId, TransferTables.RECEIPT_CHARACTERS);
        Map<String, Integer> payments = tables.findPayments(connection, receipt);
        if (payments.isEmpty()) {
            throw new IllegalArgumentException(
                    Messages.RETURN_OF_UNKNOWN_ID.of(quote(givenReference), "'" + receipt + "'"));
        }
        if (payments.size() > 1) {
            throw new IllegalArgumentException(Messages.RETURN_OF_SEVERAL.of("'" + receipt + "'"));
        }
        Map.Entry<String, Integer> only = payments.entrySet().iterator().next();
        return TransferNames.referenceOf(only.getKey(), only.getValue());
    }

    private static String shorten(String reason) {
        return reason == null || reason.isEmpty() ? "" : Wire.reason(reason, TransferTables.DETAIL_CHARACTERS);
    }

    private static String quote(String reference) {
        return reference == null ? "null" : "'" + Wire.reason(reference, QUOTED_CHARACTERS) + "'";
    }
}
