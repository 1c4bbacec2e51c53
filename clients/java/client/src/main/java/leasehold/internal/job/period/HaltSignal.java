package leasehold.internal.job.period;

import java.util.concurrent.atomic.AtomicReference;
import leasehold.LeaseException;
import leasehold.internal.job.chunks.Shutdown;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.text.Reason;

/** Holds an attempt's {@link Halt}, so that all of its threads stop. Thread-safe. */
final class HaltSignal {
    private final HeldPeriod held;
    private final Shutdown shutdown;
    private final AtomicReference<Halt> current = new AtomicReference<>();

    HaltSignal(HeldPeriod held, Shutdown shutdown) {
        this.held = held;
        this.shutdown = shutdown;
    }

    /** Returns null unless the attempt has been halted. */
    Halt get() {
        return current.get();
    }

    /** Tells whether no further chunk may begin. A shutdown halts the attempt only once this has seen it. */
    boolean poll() {
        if (shutdown.isRequested()) {
            Reason reason = Reason.plain("the application is shutting down");
            current.compareAndSet(null, new Halt(Halt.Kind.STOP, reason, false));
        }
        return get() != null;
    }

    void throwIfAny() {
        if (get() != null) {
            throw get().toException(held);
        }
    }

    /** Halts the attempt, and leaves its output fit to be continued. Returns the error to throw. */
    LeaseException raise(Halt.Kind kind, Reason reason) {
        return raise(new Halt(kind, reason, false));
    }

    /** Halts the attempt, whose output must never be continued. Returns the error to throw. */
    LeaseException raiseAndSpoil(Halt.Kind kind, Reason reason) {
        return raise(new Halt(kind, reason, true));
    }

    /** The first halt stands, unless only a later one spoils the output. Returns the error to throw. */
    LeaseException raise(Halt next) {
        Halt standing = current.updateAndGet(first -> {
            boolean replacesFirst = first == null || (next.spoilsOutput() && !first.spoilsOutput());
            return replacesFirst ? next : first;
        });
        return standing.toException(held);
    }
}
