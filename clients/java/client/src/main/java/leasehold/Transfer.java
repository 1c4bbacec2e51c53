package leasehold;

import java.math.BigDecimal;

/**
 * What a {@link Sender} asks the bank for.
 *
 * @param reference names the transfer for good, as {@code settlement/royalties/2026-06/17}; give it to the bank, and
 *        find the transfer by it
 * @param key the idempotency key, a UUID; it changes only when the transfer is known not to have been made
 */
public record Transfer(String reference, String period, String payee, BigDecimal amount, String key) {}
