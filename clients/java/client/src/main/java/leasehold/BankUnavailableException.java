package leasehold;

import leasehold.annotation.Nullable;
import leasehold.internal.money.ConnectErrors;

/** A {@link Sender}'s {@code send} throws it if the request certainly was not carried out, and may succeed later. */
public final class BankUnavailableException extends RuntimeException {
    private final boolean needsNewKey;

    public BankUnavailableException(@Nullable String message) {
        this(message, false);
    }

    private BankUnavailableException(@Nullable String message, boolean needsNewKey) {
        super(message);
        this.needsNewKey = needsNewKey;
    }

    /**
     * For an answer that the bank would repeat under the same idempotency key. The next attempt has a new key. If an
     * earlier request may still be carried out, a person decides instead.
     */
    public static BankUnavailableException withNewKey(@Nullable String message) {
        return new BankUnavailableException(message, true);
    }

    public boolean needsNewKey() {
        return needsNewKey;
    }

    /**
     * Whether a request has failed before it had a connection, however an HTTP library or an SDK has wrapped that. It
     * says nothing about an earlier try of the same request, so turn the library's own retries off.
     *
     * <p><b>Turn redirects off too, or the payee can be paid twice.</b> A bank may pay, and then redirect to an address
     * that refuses the connection. The answer is then false only with {@code HttpURLConnection}, because the errors of
     * other clients do not show the redirect.
     */
    public static boolean neverConnected(Throwable error) {
        return ConnectErrors.neverConnected(error);
    }
}
