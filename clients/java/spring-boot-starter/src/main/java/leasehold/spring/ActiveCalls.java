package leasehold.spring;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.slf4j.LoggerFactory;
import org.springframework.context.SmartLifecycle;

/** Makes shutdown wait for calls of {@link Leased} methods, which a scheduler on virtual threads does not do. */
final class ActiveCalls implements SmartLifecycle {
    private final Duration drain;
    private int count;
    private volatile boolean isRunning;

    ActiveCalls(Duration drain) {
        this.drain = drain;
    }

    synchronized void enter() {
        count++;
    }

    synchronized void leave() {
        count--;
        notifyAll();
    }

    /** After the web server, the schedulers and the workers have stopped making calls. */
    @Override
    public int getPhase() {
        return 0;
    }

    @Override
    public void start() {
        isRunning = true;
    }

    @Override
    public boolean isRunning() {
        return isRunning;
    }

    @Override
    public synchronized void stop() {
        isRunning = false;
        long until = System.nanoTime() + drain.toNanos();
        try {
            while (count > 0 && until - System.nanoTime() > 0) {
                TimeUnit.NANOSECONDS.timedWait(this, until - System.nanoTime());
            }
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
        }
        if (count > 0) {
            LoggerFactory.getLogger("leasehold").warn("{} runs outlasted leasehold.drain-timeout, and are lost", count);
        }
    }
}
