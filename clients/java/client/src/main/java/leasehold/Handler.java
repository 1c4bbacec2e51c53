package leasehold;

/** Work on a run, an item or a batch. */
@FunctionalInterface
public interface Handler<T, E extends Exception> {
    void handle(T work) throws E;
}
