package leasehold;

import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** A {@link Sender}'s {@code send} throws it if the bank has refused this transfer, and certainly has not paid. */
@NullMarked
public final class TransferRefusedException extends RuntimeException {
    public TransferRefusedException(@Nullable String message) {
        super(message);
    }
}
