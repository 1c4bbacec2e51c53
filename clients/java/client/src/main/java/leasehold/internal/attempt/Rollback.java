package leasehold.internal.attempt;

/** Ends a handler that gave up an item after {@code once}, so that the gate's record is not committed alone. */
public final class Rollback extends RuntimeException {
    public Rollback(String item) {
        this(item, "was given up after once()");
    }

    public Rollback(String item, String cause) {
        super(item + " " + cause);
    }
}
