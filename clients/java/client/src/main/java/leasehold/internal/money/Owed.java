package leasehold.internal.money;

import java.math.BigDecimal;

/**
 * What a period owes a payee in one currency. An amount that is missing is 0. rules/redos.txt has the rules.
 *
 * @param first the amount in the first list that a redo has replaced
 */
record Owed(BigDecimal first, BigDecimal now) {
    /** Tells whether a redo may have moved money that was paid for the source into the unpaid target. */
    static boolean mayHaveMoved(BigDecimal paid, Owed source, Owed target) {
        boolean wereOwedTogether = paid.compareTo(source.first) <= 0 && target.now.compareTo(target.first) <= 0;
        return paid.compareTo(source.now) > 0 && !wereOwedTogether;
    }
}
