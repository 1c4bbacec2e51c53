package leasehold;

import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** The work's transaction did not commit, so the attempt has failed instead of finishing. */
@NullMarked
public final class NotCommittedException extends LeaseException {
    public NotCommittedException(@Nullable String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
