package leasehold.internal.attempt;

/** Ends a handler that gave up an item after {@code once}, so that the gate's record is not committed alone. */
public final class Rollback extends RuntimeException {
    public Rollback(String item) {
        super(item + " was given up after once()");
    }
}
