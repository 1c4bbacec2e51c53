package leasehold;

/** Ends a handler that gave up an item after {@code once}, so that the gate's record is not committed alone. */
final class Rollback extends RuntimeException {
    Rollback(String item) {
        super(item + " was given up after once()");
    }
}
