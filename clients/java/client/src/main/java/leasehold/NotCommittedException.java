package leasehold;

import leasehold.annotation.Nullable;

/** The work's transaction did not commit, so the attempt has failed instead of finishing. */
public final class NotCommittedException extends LeaseException {
    public NotCommittedException(@Nullable String message, @Nullable Throwable cause) {
        super(message, cause);
    }
}
