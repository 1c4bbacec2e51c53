package leasehold;

/** The work's transaction did not commit, so the attempt has failed instead of finishing. */
public final class NotCommittedException extends LeaseException {
    public NotCommittedException(String message, Throwable cause) {
        super(message, cause);
    }
}
