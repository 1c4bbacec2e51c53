package leasehold;

/** An outbox's row cannot be withdrawn, because its work may have begun or ended. Roll back. */
public final class TooLateException extends LeaseException {
    TooLateException(String message) {
        super(message);
    }
}
