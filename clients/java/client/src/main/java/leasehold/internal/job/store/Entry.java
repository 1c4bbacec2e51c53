package leasehold.internal.job.store;

import java.math.BigDecimal;

/**
 * A row of leasehold_entry: an amount that one period adds to what a payee has earned.
 *
 * @param payee the payee, and after a slash the currency if the seal has one
 * @param origin the period that the entry is about, or empty
 * @param period the period that has taken the entry, or {@link #OPEN}
 */
public record Entry(String payee, String key, Type type, BigDecimal amount, String origin, String period,
        String reason, String author) {
    public static final String OPEN = "";

    public enum Type {
        CORRECTION,
        /** It is a correction that also lifts the minimum once. */
        FINAL,
        /** leasectl has booked what its origin has paid too much or too little. */
        DIFFERENCE,
        /** The redo of its origin has changed a balance that a later period had taken over. */
        CARRIED,
        /** The redo of its origin includes what a correction had made up for. */
        REVERSAL
    }

    /** Returns the entry with which a period leaves it to a later one to pay a final balance. */
    public static Entry unpaidFinal(String payee, String period) {
        return new Entry(payee, keyOfUnpaidFinal(period), Type.FINAL, BigDecimal.ZERO, "", OPEN, "", "");
    }

    public static String keyOfUnpaidFinal(String period) {
        return "~final/" + period;
    }

    /** Returns the opposite of this correction, for that period to take. */
    public Entry reversed(String taker) {
        return new Entry(payee, "~reversed/" + key, Type.REVERSAL, amount.negate(), origin, taker, "", "");
    }
}
