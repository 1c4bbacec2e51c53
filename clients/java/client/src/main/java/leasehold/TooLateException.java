package leasehold;

/** An outbox's key cannot be withdrawn or referenced, because its work may have begun or ended. Roll back. */
public final class TooLateException extends LeaseException {
    public TooLateException(String message) {
        super(message);
    }
}
