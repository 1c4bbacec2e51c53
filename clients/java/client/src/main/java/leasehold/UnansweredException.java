package leasehold;

import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** No result arrived in time. The command may still take effect. */
@NullMarked
public final class UnansweredException extends LeaseException {
    public UnansweredException(@Nullable String message) {
        super(message);
    }
}
