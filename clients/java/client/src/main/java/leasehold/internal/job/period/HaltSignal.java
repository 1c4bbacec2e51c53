package leasehold.internal.job.period;

import java.util.concurrent.atomic.AtomicReference;
import leasehold.LeaseException;
import leasehold.internal.job.chunks.Shutdown;
import leasehold.internal.job.store.HeldPeriod;

/** The {@link Halt} of one attempt, once it has any. Thread-safe. */
public final class HaltSignal {
    private final HeldPeriod held;
    private final Shutdown stopping;
    private final AtomicReference<Halt> current = new AtomicReference<>();

    public HaltSignal(HeldPeriod held, Shutdown stopping) {
        this.held = held;
        this.stopping = stopping;
    }

    /** Null if there is none. */
    public Halt get() {
        return current.get();
    }

    /** Whether no further chunk may begin. A shutdown counts from when this has seen it. */
    public boolean poll() {
        if (stopping.isRequested()) {
            current.compareAndSet(null, new Halt(Halt.Kind.STOP, "the application is shutting down", false));
        }
        return get() != null;
    }

    public void throwIfAny() {
        if (get() != null) {
            throw get().toException(held.run(), held.record().describe(), held.declared().after() != null);
        }
    }

    /** The first halt stands, unless a later one finds fault with the output. Returns the error to throw. */
    public LeaseException add(Halt.Kind kind, String reason, boolean spoils) {
        var next = new Halt(kind, reason, spoils);
        return current.updateAndGet(first -> first == null || spoils && !first.spoils() ? next : first)
                .toException(held.run(), held.record().describe(), held.declared().after() != null);
    }
}
