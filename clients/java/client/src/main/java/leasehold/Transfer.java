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
 * @param account the account to pay, which is the one that was compared with the approval. It is null if the seal
 *        declares none, or if the payee has none. A function that books a payment or its return may get null too
 */
public record Transfer(String reference, String period, String payee, BigDecimal amount, String key,
        @Nullable String account) {
    /** Makes a transfer without an account. */
    public Transfer(String reference, String period, String payee, BigDecimal amount, String key) {
        this(reference, period, payee, amount, key, null);
    }

    /** As it was sealed, or null if the seal names no currency. It follows the payee in the reference. */
    public @Nullable String currency() {
        return TransferNames.currencyIn(reference, payee);
    }

    /** The account is left out, so that it reaches no log. */
    @Override
    public String toString() {
        return "Transfer[reference=" + reference + ", period=" + period + ", payee=" + payee + ", amount=" + amount
                + ", key=" + key + "]";
    }
}
