package leasehold.internal.money;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import leasehold.LeaseException;
import leasehold.Outbox;
import leasehold.internal.link.Wire;
import leasehold.internal.money.TransferTables.Found;
import leasehold.internal.text.Say;

/** Stores a notice that the bank has returned a payment. A Sender decides what it means. */
public record ReturnRegistration(Outbox outbox, TransferTables tables) {
    public void record(Connection connection, String given, String bankId, String reason) throws SQLException {
        if (bankId == null || bankId.isBlank()) {
            throw new IllegalArgumentException(Say.RETURN_WITHOUT_RECEIPT.of());
        }
        String receipt = Wire.reason(bankId, TransferRow.NOTICE_ID_CHARACTERS);
        boolean isWhole = given != null && given.split("/", 4).length == 4;
        String reference = isWhole ? given : findReference(connection, given, bankId);
        String[] names = reference.split("/", 4);
        String run = String.join("/", List.of(names).subList(0, names.length - 1));
        String seal = tables.readSeal(connection, run);
        for (var reading : (seal == null ? Map.<String, Integer>of() : TransferNames.readingsOf(names[3])).entrySet()) {
            String key = reading.getKey();
            Found found = tables.read(connection, run, seal, key);
            TransferRow row = found.row();
            if (found.isOutdated()) {
                throw new LeaseException(Say.RECORD_OUTDATED.of("a return"));
            }
            if (row == null) {
                continue;
            }
            List<ReturnNotice> notices = tables.readNotices(connection, run, key);
            List<ReturnNotice> known = notices.stream().filter(one -> one.receipt().equals(receipt)).toList();
            int named = reading.getValue();
            while (known.isEmpty() && ReturnNotice.isUpheld(named, notices)) {
                named++;
            }
            boolean isLatest = known.isEmpty() && row.isNamedBy(receipt); // even if the caller has made the reference
            int payment = isLatest ? row.payment() : named;
            if (known.stream().noneMatch(one -> one.payment() >= payment)) {
                String amount = found.due() == null || TransferNames.isZero(found.due()) ? row.amount() : found.due();
                outbox.enqueue(connection, run + "/" + key, TransferNames.payloadOf(amount, seal, row.currency()),
                        Duration.ZERO); // first, because a Sender locks in this order
                tables.addNotice(connection, run, key, new ReturnNotice(payment, receipt, reason == null || reason.isEmpty()
                        ? "" : Wire.reason(reason, TransferTables.DETAIL_CHARACTERS), false, TransferState.RETURNED));
            }
            return;
        }
        throw new IllegalArgumentException(Say.RETURN_OF_UNKNOWN.of("'" + Wire.reason(reference, 300) + "'"));
    }

    private String findReference(Connection connection, String given, String bankId) throws SQLException {
        if (tables.read(connection, "", "", "").isOutdated()) {
            throw new LeaseException(Say.RECORD_OUTDATED.of("a return"));
        }
        String receipt = Wire.reason(bankId, TransferTables.RECEIPT_CHARACTERS);
        Map<String, Integer> payments = tables.findPayments(connection, receipt);
        if (payments.isEmpty()) {
            String reference = given == null ? "null" : "'" + Wire.reason(given, 300) + "'";
            throw new IllegalArgumentException(Say.RETURN_OF_UNKNOWN_ID.of(reference, "'" + receipt + "'"));
        }
        if (payments.size() > 1) {
            throw new IllegalArgumentException(Say.RETURN_OF_SEVERAL.of("'" + receipt + "'"));
        }
        Map.Entry<String, Integer> only = payments.entrySet().iterator().next();
        return TransferNames.referenceOf(only.getKey(), only.getValue());
    }
}
