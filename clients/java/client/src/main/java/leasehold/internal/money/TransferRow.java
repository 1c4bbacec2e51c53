package leasehold.internal.money;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Locale;
import leasehold.internal.link.Wire;

/**
 * A transfer's record. Release 0.6.0 had the columns up to {@code generation}.
 *
 * @param sends under this key, with an unknown result
 */
public record TransferRow(TransferState state, String amount, long fence, int keyNumber, int sends, int failures,
        String receipt, String detail, long generation, String currency, int payment, Long keyedAt,
        TransferState.Verdict verdict) {
    static final int NOTICE_ID_CHARACTERS = 200;
    static final TransferRow NONE =
            new TransferRow(TransferState.UNSENT, "0", 0, 0, 0, 0, null, null, 0, null, 1, null, null);

    TransferRow in(TransferState newState) {
        return new TransferRow(newState, amount, fence, keyNumber, sends, failures, receipt, detail, generation,
                currency, payment, keyedAt, verdict);
    }

    TransferRow noting(String newDetail) {
        return new TransferRow(state, amount, fence, keyNumber, sends, failures, receipt, newDetail, generation,
                currency, payment, keyedAt, verdict);
    }

    /** As an attempt takes it over. */
    TransferRow of(long newFence, long newGeneration) {
        return new TransferRow(state, amount, newFence, keyNumber, sends, failures, receipt, detail, newGeneration,
                currency, payment, keyedAt, verdict);
    }

    TransferRow owing(String newAmount, String newCurrency) {
        return new TransferRow(state, newAmount, fence, keyNumber, sends, failures, receipt, detail, generation,
                newCurrency, payment, keyedAt, verdict);
    }

    TransferRow confirmed(String newReceipt) {
        return in(TransferState.CONFIRMED).withReceipt(newReceipt);
    }

    TransferRow withReceipt(String newReceipt) {
        return new TransferRow(state, amount, fence, keyNumber, sends, failures, newReceipt, detail, generation,
                currency, payment, keyedAt, verdict);
    }

    TransferRow counted(int newKeyNumber, int newSends, int newFailures) {
        return new TransferRow(state, amount, fence, newKeyNumber, newSends, newFailures, receipt, detail, generation,
                currency, payment, keyedAt, verdict);
    }

    TransferRow keyed(Long at) {
        return new TransferRow(state, amount, fence, keyNumber, sends, failures, receipt, detail, generation, currency,
                payment, at, verdict);
    }

    /** Whether a notice with that id is about the present payment. */
    boolean isNamedBy(String id) {
        return state.bank == TransferState.Bank.YES && receipt != null
                && Wire.reason(receipt, NOTICE_ID_CHARACTERS).equals(id);
    }

    String verdictText() {
        return verdict == null ? null : verdict.name().toLowerCase(Locale.ROOT);
    }

    /** The coordinator's copy. The receipt and the detail stay in the application's database. */
    ObjectNode toReport() {
        return Wire.object().put("state", state.text()).put("amount", amount).put("currency", currency)
                .put("payment", payment).put("key_number", keyNumber).put("keyed_at", keyedAt)
                .put("verdict", verdictText());
    }

    String describeAmount() {
        return currency == null ? amount : amount + " " + currency;
    }
}
