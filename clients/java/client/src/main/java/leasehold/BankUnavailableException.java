package leasehold;

import leasehold.annotation.Nullable;

/** A {@link Sender}'s {@code send} throws it if the request certainly was not carried out, and may succeed later. */
public final class BankUnavailableException extends RuntimeException {
    public BankUnavailableException(@Nullable String message) {
        super(message);
    }
}
