package leasehold.internal.job;

import java.util.concurrent.atomic.AtomicReference;
import leasehold.LeaseException;

/** The {@link Halt} of one attempt, once it has any. Thread-safe. */
final class Halts {
    private final HeldPeriod held;
    private final Stopping stopping;
    private final AtomicReference<Halt> current = new AtomicReference<>();

    Halts(HeldPeriod held, Stopping stopping) {
        this.held = held;
        this.stopping = stopping;
    }

    /** Null if there is none. */
    Halt get() {
        return current.get();
    }

    /** Whether no further chunk may begin. A shutdown counts from when this has seen it. */
    boolean poll() {
        if (stopping.isRequested()) {
            current.compareAndSet(null, new Halt(Halt.Kind.STOP, "the application is shutting down", false));
        }
        return get() != null;
    }

    void throwIfAny() {
        if (get() != null) {
            throw get().toException(held.run(), held.record().describe(), held.declared().after() != null);
        }
    }

    /** The first halt stands, unless a later one finds fault with the output. Returns the error to throw. */
    LeaseException add(Halt.Kind kind, String reason, boolean spoils) {
        var next = new Halt(kind, reason, spoils);
        return current.updateAndGet(first -> first == null || spoils && !first.spoils() ? next : first)
                .toException(held.run(), held.record().describe(), held.declared().after() != null);
    }
}
