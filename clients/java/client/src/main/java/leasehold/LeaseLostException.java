package leasehold;

import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** The lease expired or was taken over. Stop writing. */
@NullMarked
public final class LeaseLostException extends LeaseException {
    public LeaseLostException(@Nullable String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
