package leasehold;

import java.sql.Connection;
import java.util.List;
import java.util.function.Supplier;
import leasehold.internal.jdbc.Interceptor;

/**
 * For framework integrations: a proxy of a connection that checks the leases and their rows before a write commits.
 * It covers the commits that no {@link Transaction} does: those of autocommit mode, and calls of {@code commit}. It
 * tells writes from reads by their text, so it misses a write that no text reveals.
 */
public final class CheckedConnection {
    public interface Call<T, E extends Throwable> {
        T run() throws E;
    }

    private CheckedConnection() {}

    /** The supplier gives the leases whose work the calling thread is doing. With none, the result is no proxy. */
    public static <E extends Throwable> Connection open(Call<Connection, E> opener, Supplier<List<Lease>> leases)
            throws E {
        return leases.get().isEmpty() ? opener.run() : wrap(opener, leases);
    }

    /** The same, and a proxy even if the supplier has no leases for the code that opens it. */
    public static <E extends Throwable> Connection wrap(Call<Connection, E> opener, Supplier<List<Lease>> leases)
            throws E {
        return Interceptor.open(opener, () -> leases.get().stream().map(lease -> lease.attempt).toList());
    }
}
