package leasehold.internal.job.books;

import java.math.BigDecimal;

/** One payee's amounts in one period. It decides what the period pays, as rules/books.txt says. */
final class Balance {
    BigDecimal brought = BigDecimal.ZERO;
    BigDecimal corrections = BigDecimal.ZERO;
    BigDecimal earned = BigDecimal.ZERO;
    /** A later period has taken this amount over from this one, before this one was redone. */
    BigDecimal handedOn = BigDecimal.ZERO;
    /** This is set if a later period has taken a debt of the payee's, which no period has made up for yet. */
    boolean owesLater;
    /** This is set if an entry asks to pay the balance even below the minimum. */
    boolean isFinal;

    BigDecimal total() {
        return brought.add(corrections).add(earned);
    }

    /** Tells whether the total is paid, and not carried. */
    boolean isPayable(BigDecimal minimum) {
        if (handedOn.signum() != 0) { // The later period may have paid what it took over, or deducted it.
            return false;
        }
        return !owesLater && total().signum() > 0 && (isFinal || total().compareTo(minimum) >= 0);
    }

    boolean hasOnlyEarnings() {
        return brought.signum() == 0 && corrections.signum() == 0 && handedOn.signum() == 0;
    }
}
