package leasehold.internal.link;

import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/**
 * A reentrant monitor that wakes only the threads whose condition holds. With {@code notifyAll}, each result would wake
 * every caller.
 */
public final class Monitor {
    private static final long RECHECK_MS = 25; // conditions also come true as time passes

    private final ReentrantLock lock = new ReentrantLock();
    private final Map<Condition, BooleanSupplier> waiting = new HashMap<>();

    public void run(Runnable action) {
        get(() -> {
            action.run();
            return null;
        });
    }

    public <T> T get(Supplier<T> action) {
        lock.lock();
        try {
            return action.get();
        } finally {
            lock.unlock();
        }
    }

    /** Releases the monitor until the condition holds or the time is over. Other threads evaluate the condition too. */
    void await(BooleanSupplier condition, long limitMs) throws InterruptedException {
        long since = Link.now();
        Condition signal = lock.newCondition();
        lock.lock();
        try {
            waiting.put(signal, condition);
            while (!condition.getAsBoolean() && Link.now() - since < limitMs) {
                signal.await(RECHECK_MS, TimeUnit.MILLISECONDS);
            }
        } finally {
            waiting.remove(signal);
            lock.unlock();
        }
    }

    /** The caller holds the monitor. */
    void wakeReady() {
        waiting.forEach((signal, condition) -> {
            if (condition.getAsBoolean()) {
                signal.signal();
            }
        });
    }
}
