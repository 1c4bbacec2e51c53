package leasehold;

import leasehold.annotation.Nullable;

/** An outbox's key cannot be withdrawn or referenced, because its work may have begun or ended. Roll back. */
public final class TooLateException extends LeaseException {
    public TooLateException(@Nullable String message) {
        super(message);
    }
}
