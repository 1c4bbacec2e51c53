package leasehold.internal.money;

import java.math.BigDecimal;
import java.util.Objects;
import leasehold.internal.money.TransferState.Bank;

/**
 * What the application's database has of one transfer.
 *
 * @param due the released amount, or null if the seal has not been released
 * @param row the transfer's record, or null if it has none
 * @param hasNotices whether leasehold_return has a row for it
 */
public record StoredTransfer(String due, TransferRow row, boolean hasNotices) {
    boolean isAnythingDue() {
        return due != null && !TransferNames.isZero(due);
    }

    BigDecimal dueOrZero() {
        return new BigDecimal(Objects.toString(due, "0"));
    }

    /** Tells whether the bank may have paid an amount that a restore has lost. */
    boolean hasLostAmount() {
        return row != null && row.state().bank == Bank.MAYBE && new BigDecimal(row.amount()).signum() == 0;
    }

    /** Tells whether the bank may have paid another amount than is due now. */
    boolean mayBePaidWrongly() {
        if (row == null || row.state().bank == Bank.NO || TransferRow.waitsForFile(row.receipt(), row.verdict())) {
            return false;
        }
        return dueOrZero().compareTo(new BigDecimal(row.amount())) != 0;
    }
}
