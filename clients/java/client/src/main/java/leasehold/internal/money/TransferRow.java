package leasehold.internal.money;

import com.fasterxml.jackson.databind.node.ObjectNode;
import leasehold.internal.link.Wire;

/**
 * A transfer's row in leasehold_transfer, which docs/reference/transfer-record.md describes.
 *
 * @param fence the fence of the attempt that last wrote the row, or 0 if only leasectl has
 * @param keyNumber which of the payment's idempotency keys is in use, from 0
 * @param sends how many requests under this key have ended with an unknown result
 * @param failures how many calls have failed or were held; the delay before the next attempt grows with it
 * @param payment the number of the present payment, which is 1 until the bank returns one
 * @param keyedAt when the present request was first begun, in seconds on the database's clock; or null
 * @param verdict what an operator has decided about the payment, or {@link #OTHER_ACCOUNT}; or null
 */
public record TransferRow(TransferState state, String amount, long fence, int keyNumber, int sends, int failures,
        String receipt, String detail, String currency, int payment, Long keyedAt, String verdict, Stamp stamp) {
    /** A transfer with this receipt waits for a batch file. The export replaces it by the file's name. */
    public static final String UNEXPORTED = "~file";
    static final String PAID_ELSEWHERE = "paid_elsewhere";
    /** An operator has stopped the transfer before its release. */
    static final String STOPPED = "stopped";
    /** No person has confirmed the account in the record yet. */
    static final String OTHER_ACCOUNT = "other_account";
    /** An operator has confirmed the account in the record. */
    static final String NEW_ACCOUNT = "new_account";
    /** No person has said yet whether an export that a restore has lost had listed the transfer. */
    static final String RESTORED = "restored";
    static final int NOTICE_ID_CHARACTERS = 200;
    /** This row stands for a transfer that has no record yet. */
    static final TransferRow NONE =
            new TransferRow(TransferState.UNSENT, "0", 0, 0, 0, 0, null, null, null, 1, null, null, Stamp.UNKNOWN);

    /** Tells whether such a record is set aside, and in no file. The export takes the amount that is due by then. */
    static boolean waitsForFile(String receipt, String verdict) {
        return UNEXPORTED.equals(receipt) && !RESTORED.equals(verdict);
    }

    TransferRow withState(TransferState newState) {
        return new TransferRow(newState, amount, fence, keyNumber, sends, failures, receipt, detail,
                currency, payment, keyedAt, verdict, stamp);
    }

    TransferRow withDetail(String newDetail) {
        return new TransferRow(state, amount, fence, keyNumber, sends, failures, receipt, newDetail,
                currency, payment, keyedAt, verdict, stamp);
    }

    /** Returns the row as the attempt with this fence writes it. */
    public TransferRow takenOverBy(long newFence) {
        return new TransferRow(state, amount, newFence, keyNumber, sends, failures, receipt, detail,
                currency, payment, keyedAt, verdict, stamp);
    }

    TransferRow withAmount(String newAmount, String newCurrency) {
        return new TransferRow(state, newAmount, fence, keyNumber, sends, failures, receipt, detail,
                newCurrency, payment, keyedAt, verdict, stamp);
    }

    TransferRow confirmed(String newReceipt) {
        return withState(TransferState.CONFIRMED).withReceipt(newReceipt);
    }

    TransferRow withReceipt(String newReceipt) {
        return new TransferRow(state, amount, fence, keyNumber, sends, failures, newReceipt, detail,
                currency, payment, keyedAt, verdict, stamp);
    }

    TransferRow withKeyNumber(int newKeyNumber) {
        return withCounters(newKeyNumber, sends, failures);
    }

    /** Changes the key, and forgets the sends and failures of the old one. */
    TransferRow withUnusedKey(int newKeyNumber) {
        return withCounters(newKeyNumber, 0, 0);
    }

    TransferRow withSends(int newSends) {
        return withCounters(keyNumber, newSends, failures);
    }

    TransferRow withFailures(int newFailures) {
        return withCounters(keyNumber, sends, newFailures);
    }

    private TransferRow withCounters(int newKeyNumber, int newSends, int newFailures) {
        return new TransferRow(state, amount, fence, newKeyNumber, newSends, newFailures, receipt, detail,
                currency, payment, keyedAt, verdict, stamp);
    }

    /** Returns the row of the payment that follows a return. One that begins as confirmed was paid elsewhere. */
    TransferRow nextPayment(TransferState firstState) {
        String firstVerdict = firstState == TransferState.CONFIRMED ? PAID_ELSEWHERE : null;
        return NONE.withState(firstState)
                .withAmount(amount, currency)
                .takenOverBy(fence)
                .withPayment(payment + 1, firstVerdict);
    }

    private TransferRow withPayment(int newPayment, String newVerdict) {
        return new TransferRow(state, amount, fence, keyNumber, sends, failures, receipt, detail, currency,
                newPayment, keyedAt, newVerdict, stamp);
    }

    TransferRow withKeyedAt(Long newKeyedAt) {
        return new TransferRow(state, amount, fence, keyNumber, sends, failures, receipt, detail, currency,
                payment, newKeyedAt, verdict, stamp);
    }

    TransferRow withVerdict(String newVerdict) {
        return withPayment(payment, newVerdict);
    }

    TransferRow withStamp(Stamp newStamp) {
        return new TransferRow(state, amount, fence, keyNumber, sends, failures, receipt, detail, currency,
                payment, keyedAt, verdict, newStamp);
    }

    TransferRow withAccount(String mark) {
        return withStamp(new Stamp(stamp.seal(), stamp.sentAt(), mark));
    }

    boolean hasVerdictOnAccount() {
        return OTHER_ACCOUNT.equals(verdict) || NEW_ACCOUNT.equals(verdict);
    }

    /** Tells whether a notice with that id of the bank's is about the present payment. */
    boolean wasPaidWithId(String id) {
        return state.bank == TransferState.Bank.YES && receipt != null
                && Wire.reason(receipt, NOTICE_ID_CHARACTERS).equals(id);
    }

    /** Returns the coordinator's copy. The receipt and the detail stay in the application's database. */
    ObjectNode toReport() {
        return Wire.object().put("state", state.text()).put("amount", amount).put("currency", currency)
                .put("payment", payment).put("key_number", keyNumber).put("keyed_at", keyedAt)
                .put("verdict", verdict).put("fence", fence);
    }
}
