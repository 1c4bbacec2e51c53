package leasehold;

import java.math.BigDecimal;

/**
 * One payee's amounts in one period. Brought, corrections and earned add up to paid and carried.
 *
 * @param paid what the period's seal pays; {@code leasectl books payments} says whether that has left
 */
public record Statement(BigDecimal brought, BigDecimal corrections, BigDecimal earned, BigDecimal paid,
        BigDecimal carried) {}
