package leasehold;

import leasehold.annotation.Nullable;

/** A {@link Sender}'s {@code hold} throws it if the application has cancelled this payout. Only a redo asks again. */
public final class TransferCancelledException extends RuntimeException {
    public TransferCancelledException(@Nullable String message) {
        super(message);
    }
}
