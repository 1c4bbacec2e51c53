package leasehold.internal.money;

import java.util.List;

/**
 * A notice that the bank has returned a payment. It is a row of leasehold_return.
 *
 * @param payment the number of the payment within its transfer
 * @param receipt the bank's id of the payment, or empty if that is unknown
 * @param isCertain whether an operator or a restore has named the payment, so that no receipt must match
 * @param nextState the column {@code sequel}: the state of the next payment, which a restore may know to have begun
 */
public record ReturnNotice(int payment, String receipt, String reason, boolean isCertain, TransferState nextState) {
    /** Tells whether an operator has found that the payment has not come back after all. */
    boolean upholdsPayment() {
        return nextState == TransferState.SENT;
    }

    /** Tells whether any notice upholds the payment. The record then has that payment under the next number. */
    static boolean isUpheld(int payment, List<ReturnNotice> notices) {
        return notices.stream().anyMatch(notice -> notice.payment == payment && notice.upholdsPayment());
    }
}
