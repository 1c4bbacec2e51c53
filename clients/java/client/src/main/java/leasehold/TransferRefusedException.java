package leasehold;

import leasehold.annotation.Nullable;

/** A {@link Sender}'s {@code send} throws it if the bank has refused this transfer, and certainly has not paid. */
public final class TransferRefusedException extends RuntimeException {
    public TransferRefusedException(@Nullable String message) {
        super(message);
    }
}
