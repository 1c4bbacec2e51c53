package leasehold;

import leasehold.annotation.Nullable;

/** No result arrived in time. The command may still take effect. */
public final class UnansweredException extends LeaseException {
    public UnansweredException(@Nullable String message) {
        super(message);
    }
}
