package leasehold;

import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** A job's check failed, or a loop returned to a position. The period is not tried again until an operator says so. */
@NullMarked
public final class CheckFailedException extends LeaseException {
    public CheckFailedException(@Nullable String message) {
        super(message);
    }
}
