package leasehold;

import leasehold.annotation.Nullable;

/** The lease expired or was taken over. Stop writing. */
public final class LeaseLostException extends LeaseException {
    public LeaseLostException(@Nullable String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
