package leasehold.internal.files;

import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import leasehold.Finding;
import leasehold.internal.link.Link;

/**
 * Lets a busy worker restore the files that are wanted back, which would otherwise wait for all the deletions that were
 * due before them. An idle worker gets their items at once.
 */
public final class EarlyRestore {
    private static final long LOOK_MS = 2000;
    private static final long REST_MAX_MS = 5000;
    private static final long IDLE_MS = 10_000;

    private long askedAt = -IDLE_MS;
    private long dueAt;

    public synchronized boolean isDue() {
        long now = Link.now();
        boolean wasIdle = now - askedAt >= IDLE_MS;
        boolean isDue = now >= dueAt;
        askedAt = now;
        if (wasIdle || isDue) {
            dueAt = now + LOOK_MS;
        }
        return isDue && !wasIdle;
    }

    /** Returns how many are back. The looks take a fifth of one thread's time, unless the database is very slow. */
    public long restore(DeleterContext context, List<String> ownKeys) throws InterruptedException {
        long began = Link.now();
        List<String> wanted = new ArrayList<>();
        try {
            context.database().inTransaction(one -> wanted.addAll(context.outbox().table().wantedBack(one, context.kind())));
            wanted.removeAll(Set.copyOf(ownKeys));
            List<Finding> findings = new Restore(context).ifUsed(wanted);
            findings.forEach(one -> Link.LOG.info("{}/{} ahead of its turn: {}: {}", context.kind(), one.subject(),
                    one.type(), one.detail()));
            return findings.stream().filter(one -> one.type().equals("restored")).count();
        } catch (InterruptedException interrupt) {
            throw interrupt;
        } catch (Exception error) {
            Link.LOG.warn("{}: files that are wanted back wait for their turn: {}", context.kind(), error.toString());
            return 0;
        } finally {
            synchronized (this) {
                dueAt = Link.now() + Math.min(Math.max(LOOK_MS, 4 * (Link.now() - began)), REST_MAX_MS);
            }
        }
    }
}
