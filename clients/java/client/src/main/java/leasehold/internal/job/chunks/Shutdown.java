package leasehold.internal.job.chunks;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import leasehold.internal.link.Link;

/** Stops a client's jobs at their next chunk when the client, its application or the JVM shuts down. Thread-safe. */
public final class Shutdown {
    /** How long the client and the JVM wait for a chunk. By then a lease with the default TTL would have expired. */
    public static final Duration PATIENCE = Duration.ofSeconds(30);

    private final List<Thread> callers = new ArrayList<>();
    private Thread hook;
    private boolean hasGivenUp;
    private volatile boolean isRequested;

    public boolean isRequested() {
        return isRequested;
    }

    /**
     * Notes that this thread begins a job's call. The JVM has the hook only during calls, so that the hook keeps no
     * idle client alive.
     */
    public synchronized void enter() {
        callers.add(Thread.currentThread());
        if (hook == null) {
            hook = new Thread(() -> request(PATIENCE), "leasehold-shutdown");
            changeHooks(() -> Runtime.getRuntime().addShutdownHook(hook));
        }
    }

    public synchronized void leave() {
        callers.remove(Thread.currentThread());
        if (callers.isEmpty()) {
            changeHooks(() -> Runtime.getRuntime().removeShutdownHook(hook));
            hook = null;
            notifyAll();
        }
    }

    /** Asks the jobs to stop, and waits for their calls to return. Once one wait has timed out, all others end. */
    public synchronized void request(Duration wait) {
        isRequested = true;
        if (wait.isZero() || callers.contains(Thread.currentThread())) {
            return;
        }
        long until = System.nanoTime() + wait.toNanos();
        try {
            while (!callers.isEmpty() && !hasGivenUp && until - System.nanoTime() > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, until - System.nanoTime());
            }
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
        }
        if (!callers.isEmpty() && !hasGivenUp) {
            Link.LOG.warn("{} jobs have not reached their next chunk; their rows thaw when their leases expire",
                    callers.size());
            hasGivenUp = true;
            notifyAll();
        }
    }

    private static void changeHooks(Runnable change) {
        try {
            change.run();
        } catch (IllegalStateException shuttingDown) {
            Link.LOG.debug("the JVM is shutting down");
        }
    }
}
