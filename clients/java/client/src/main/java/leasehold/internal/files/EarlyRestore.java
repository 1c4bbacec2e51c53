package leasehold.internal.files;

import java.util.List;
import java.util.Set;
import leasehold.Finding;
import leasehold.internal.link.Link;

/**
 * Lets a busy worker restore the files that are wanted back, which would otherwise wait for all the deletions that were
 * due before them. An idle worker gets their items at once.
 */
public final class EarlyRestore {
    /** The searches take at most a fifth of one thread's time, unless the database is very slow. */
    private static final long INTERVAL_FACTOR = 4;
    private static final long INTERVAL_MIN_MS = 2000;
    private static final long INTERVAL_MAX_MS = 5000;
    private static final long IDLE_MS = 10_000;

    private long askedAt = -IDLE_MS;
    private long dueAt;

    /** The worker asks before each key, so a long pause between two calls means that it was idle. */
    public synchronized boolean isDue(long now) {
        boolean wasIdle = now - askedAt >= IDLE_MS;
        boolean isDue = now >= dueAt;
        askedAt = now;
        if (wasIdle || isDue) {
            dueAt = now + INTERVAL_MIN_MS;
        }
        return isDue && !wasIdle;
    }

    /** Returns the number of restored files. It leaves the keys of the present batch to that batch. */
    public int run(DeleterContext context, List<String> batchKeys) throws InterruptedException {
        long began = Link.now();
        String kind = context.kind;
        int restored = 0;
        try {
            List<String> wanted = context.database.query(connection -> context.table.wantedBack(connection, kind));
            wanted.removeAll(Set.copyOf(batchKeys));
            for (Finding line : new Restore(context).restoreUsed(wanted)) {
                Link.LOG.info("{}/{} ahead of its turn: {}: {}", kind, line.subject(), line.type(), line.detail());
                if (line.type().equals("restored")) {
                    restored++;
                }
            }
        } catch (InterruptedException interrupt) {
            throw interrupt;
        } catch (Exception error) {
            Link.LOG.warn("{}: files that are wanted back wait for their turn: {}", kind, error.toString());
        }
        scheduleNext(Link.now() - began);
        return restored;
    }

    private synchronized void scheduleNext(long searchMs) {
        long intervalMs = Math.max(INTERVAL_MIN_MS, INTERVAL_FACTOR * searchMs);
        dueAt = Link.now() + Math.min(intervalMs, INTERVAL_MAX_MS);
    }
}
