package leasehold.internal.money;

/**
 * That the bank has returned a payment.
 *
 * @param receipt empty if it is unknown
 * @param isCertain an operator or a restore has named the payment, so no receipt must match
 * @param sequel the state of the next payment; a restore may know that it has been sent
 */
public record Notice(int payment, String receipt, String reason, boolean isCertain, TransferState sequel) {}
