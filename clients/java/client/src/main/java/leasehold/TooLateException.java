package leasehold;

import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** An outbox's key cannot be withdrawn or referenced, because its work may have begun or ended. Roll back. */
@NullMarked
public final class TooLateException extends LeaseException {
    public TooLateException(@Nullable String message) {
        super(message);
    }
}
