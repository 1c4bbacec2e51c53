package leasehold.spring;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.scheduling.concurrent.ThreadPoolTaskScheduler;

/**
 * Gives a scheduler one more thread while a job occupies one of its own. Spring Boot's has a single thread, so a
 * settlement would otherwise hold up every other scheduled task. The job stays on the scheduler's thread, and so keeps
 * its fixed delay and its error handler.
 */
final class SpareThread implements AutoCloseable {
    private static final long AFTER_MS = 500; // a call that finds nothing owed leaves the pool alone

    private final ThreadPoolTaskScheduler scheduler;
    private boolean isLent;
    private boolean isClosed;

    private SpareThread(ThreadPoolTaskScheduler scheduler) {
        this.scheduler = scheduler;
    }

    /** Null unless this thread belongs to a scheduler bean. */
    static SpareThread lend(ListableBeanFactory beans) {
        for (var scheduler : beans.getBeansOfType(ThreadPoolTaskScheduler.class, false, false).values()) {
            if (Thread.currentThread().getName().startsWith(scheduler.getThreadNamePrefix())) {
                var spare = new SpareThread(scheduler);
                CompletableFuture.delayedExecutor(AFTER_MS, TimeUnit.MILLISECONDS, Runnable::run).execute(spare::add);
                return spare;
            }
        }
        return null;
    }

    @Override
    public synchronized void close() {
        isClosed = true;
        if (isLent) {
            resize(-1);
        }
    }

    private synchronized void add() {
        if (!isClosed) {
            resize(1);
            isLent = true;
        }
    }

    private void resize(int change) {
        synchronized (scheduler) {
            scheduler.setPoolSize(scheduler.getScheduledThreadPoolExecutor().getCorePoolSize() + change);
        }
    }
}
