package leasehold;

import java.math.BigDecimal;

/**
 * One payee's amounts in one period. Brought, corrections and earned add up to paid and carried.
 *
 * @param corrections this includes what was paid above or below the amount that is due, as after a redo
 * @param paid what the payee has got; while the transfer is unpaid, the amount that is due
 */
public record Statement(BigDecimal brought, BigDecimal corrections, BigDecimal earned, BigDecimal paid,
        BigDecimal carried) {}
