package leasehold;

/** No result arrived in time. The command may still take effect. */
public final class UnansweredException extends LeaseException {
    public UnansweredException(String message) {
        super(message);
    }
}
