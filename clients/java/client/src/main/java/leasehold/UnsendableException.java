package leasehold;

import leasehold.annotation.Nullable;

/** A release has found rows that differ from their seal, or that cannot be sent. It has enqueued none of them. */
public final class UnsendableException extends LeaseException {
    public UnsendableException(@Nullable String message) {
        super(message);
    }
}
