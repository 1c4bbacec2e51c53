package leasehold.internal.money;

import java.util.List;

/**
 * That the bank has returned a payment.
 *
 * @param receipt empty if it is unknown
 * @param isCertain an operator or a restore has named the payment, so no receipt must match
 * @param sequel the state of the next payment, which a restore may know to have begun; SENT says that this one stands
 */
public record ReturnNotice(int payment, String receipt, String reason, boolean isCertain, TransferState sequel) {
    /** Whether an operator has found that the payment has not come back. The record has it under the next number. */
    static boolean isUpheld(int payment, List<ReturnNotice> notices) {
        return notices.stream().anyMatch(one -> one.payment == payment && one.sequel == TransferState.SENT);
    }
}
