package leasehold;

import leasehold.annotation.Nullable;

/** Connects the client to a tracing library, through W3C {@code traceparent} values. */
public interface Tracing {
    Tracing NONE = new Tracing() { };

    /** The calling thread's context, which its commands then carry. Null if it has none. */
    default @Nullable String traceparent() {
        return null;
    }

    /** Calls an item's handler in a span. The parent is that of the item's request, or null. */
    default void inSpan(Item item, @Nullable String traceparent, Handler<Item, ?> handler) throws Exception {
        handler.handle(item);
    }
}
