package leasehold.internal.money;

import java.util.List;

/**
 * What an attempt knows about a transfer, apart from the transfer's record.
 *
 * @param due the released amount; null if the period is closed, or is being redone and has not been released again
 * @param currency null if the seal names none
 * @param isInOutbox whether the outbox of this database has sent the transfer's item
 * @param isInGap whether both copies have lost a time in which the period may have been paid
 * @param notices the notices that payments of this transfer have come back
 * @param paidInOtherCurrency a payment in another currency that a redo may have moved into this transfer, or null
 * @param time the attempt's time, as the books store it
 * @param account null unless the seal declares accounts, and the transfer may have to be paid
 */
record TransferFacts(String due, String currency, boolean isInOutbox, boolean isInGap, List<ReturnNotice> notices,
        String paidInOtherCurrency, CoordinatorRecord coordinator, String seal, String time, AccountMarks account) {
    /** Returns what the books keep of a payment that this attempt begins. */
    Stamp stamp() {
        return new Stamp(seal, time, account == null ? null : account.present());
    }
}
