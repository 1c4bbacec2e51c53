package leasehold;

/** The lease expired or was taken over. Stop writing. */
public final class LeaseLostException extends LeaseException {
    public LeaseLostException(String message, Throwable cause) {
        super(message, cause);
    }
}
