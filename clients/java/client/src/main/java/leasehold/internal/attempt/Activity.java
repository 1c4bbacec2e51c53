package leasehold.internal.attempt;

import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import leasehold.internal.link.Link;

/** Says in the log what a slow start or finish is doing. */
public final class Activity {
    private static final long EVERY_MS = 3000;

    /** Completes "… is", and may change while it is reported. */
    public volatile String text = "";
    private final Attempt attempt;

    Activity(Attempt attempt) {
        this.attempt = attempt;
    }

    /** Reports from the JVM's timer thread, because the caller's waits for the database. */
    public <T> T reporting(String first, Supplier<T> work) {
        text = first;
        var ended = new CompletableFuture<Void>();
        reportUntil(ended, Link.now());
        try {
            return work.get();
        } finally {
            ended.complete(null);
        }
    }

    private void reportUntil(CompletableFuture<Void> ended, long began) {
        ended.copy().orTimeout(EVERY_MS, TimeUnit.MILLISECONDS).exceptionally(timeout -> {
            Link.LOG.info("{} is {}, after {} s", attempt, text, (Link.now() - began) / 1000);
            reportUntil(ended, began);
            return null;
        });
    }
}
