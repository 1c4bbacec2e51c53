package leasehold.spring;

import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.concurrent.TimeUnit;
import leasehold.Leasehold;
import org.slf4j.LoggerFactory;
import org.springframework.context.ApplicationContext;
import org.springframework.context.ApplicationListener;
import org.springframework.context.SmartLifecycle;
import org.springframework.context.event.ContextClosedEvent;

/**
 * Makes shutdown wait for calls of {@link Leased} methods, which a scheduler on virtual threads does not do. It stops
 * jobs as soon as the context closes, because a scheduler would wait for them to run to their end.
 */
final class ActiveCalls implements SmartLifecycle, ApplicationListener<ContextClosedEvent> {
    private final ApplicationContext context;
    private final Duration drain;
    private int count;
    private volatile boolean isRunning;
    private volatile Collection<Leasehold> closing = List.of();

    ActiveCalls(ApplicationContext context, Duration drain) {
        this.context = context;
        this.drain = drain;
    }

    @Override
    public void onApplicationEvent(ContextClosedEvent event) {
        if (event.getApplicationContext() == context) { // a child's events arrive here too
            closing = context.getBeansOfType(Leasehold.class, false, false).values();
            closing.forEach(client -> client.stopJobs(Duration.ZERO));
        }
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
    public void stop() {
        isRunning = false;
        long until = System.nanoTime() + drain.toNanos();
        closing.forEach(client -> client.stopJobs(Duration.ofNanos(Math.max(1, until - System.nanoTime()))));
        awaitCalls(until);
    }

    private synchronized void awaitCalls(long until) {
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
