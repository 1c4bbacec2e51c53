package leasehold;

import org.jspecify.annotations.NullMarked;

/** Work on a run, an item or a batch. */
@FunctionalInterface
@NullMarked
public interface Handler<T, E extends Exception> {
    void handle(T work) throws E;
}
