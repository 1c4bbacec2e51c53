package leasehold;

import leasehold.annotation.Nullable;

/** A job's check failed, or a loop returned to a position. The period is not tried again until an operator says so. */
public final class CheckFailedException extends LeaseException {
    public CheckFailedException(@Nullable String message) {
        super(message);
    }
}
