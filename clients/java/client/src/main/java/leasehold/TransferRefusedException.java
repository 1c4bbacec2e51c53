package leasehold;

/** A {@link Sender}'s {@code send} throws it if the bank has refused this transfer, and certainly has not paid. */
public final class TransferRefusedException extends RuntimeException {
    public TransferRefusedException(String message) {
        super(message);
    }
}
