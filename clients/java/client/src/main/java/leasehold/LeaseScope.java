package leasehold;

import java.util.List;
import java.util.stream.Stream;

/** Marks a thread as doing a lease's work, until it is closed on that thread. */
public final class LeaseScope implements AutoCloseable {
    private static final ThreadLocal<List<Lease>> LEASES = ThreadLocal.withInitial(List::of);

    private final List<Lease> outer = LEASES.get();

    public LeaseScope(Lease lease) {
        LEASES.set(Stream.concat(outer.stream(), Stream.of(lease)).toList());
    }

    private LeaseScope(List<Lease> leases) {
        LEASES.set(leases);
    }

    static LeaseScope without(Lease lease) {
        return new LeaseScope(leases().stream().filter(other -> other != lease).toList());
    }

    /** The leases whose work this thread is doing, outermost first. */
    public static List<Lease> leases() {
        return LEASES.get();
    }

    @Override
    public void close() {
        LEASES.set(outer);
    }
}
