package leasehold;

import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** A release has found rows that differ from their seal, or that cannot be sent. It has enqueued none of them. */
@NullMarked
public final class UnsendableException extends LeaseException {
    public UnsendableException(@Nullable String message) {
        super(message);
    }
}
