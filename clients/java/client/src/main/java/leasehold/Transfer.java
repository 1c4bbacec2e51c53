package leasehold;

import java.math.BigDecimal;
import leasehold.annotation.Nullable;
import leasehold.internal.money.TransferNames;

/**
 * What a {@link Sender} asks the bank for.
 *
 * @param reference names this payment, as {@code settlement/royalties/2026-06/17}; give it to the bank, and find the
 *        payment by it. After a return, the next payment's reference ends with {@code /payment-2}
 * @param key the idempotency key, a UUID; it changes only when the transfer is known not to have been made
 */
public record Transfer(String reference, String period, String payee, BigDecimal amount, String key) {
    /** As it was sealed, or null if the seal names no currency. It follows the payee in the reference. */
    public @Nullable String currency() {
        return TransferNames.currencyIn(reference, payee);
    }
}
