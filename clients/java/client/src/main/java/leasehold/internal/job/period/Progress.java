package leasehold.internal.job.period;

import java.util.Collections;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/** What the user's code has named and committed in one attempt. Parts are known by their keys. Thread-safe. */
final class Progress {
    private final Set<String> named = ConcurrentHashMap.newKeySet();
    private final Set<String> handedOut = ConcurrentHashMap.newKeySet();
    private final AtomicLong commitsOutside = new AtomicLong();
    private volatile String lastLoop;
    private volatile String lastCommitted;

    void noteLoop(String part) {
        named.add(part);
        lastLoop = part;
    }

    /** Notes a step of Spring Batch that has a position. */
    void noteBatchStep(String part) {
        named.add(part);
    }

    void noteHandedOut(String part) {
        handedOut.add(part);
    }

    void noteCommit(String part) {
        lastCommitted = part;
    }

    /** Notes a write that commits outside a chunk, and returns whether it is the first. */
    boolean noteCommitOutside() {
        return commitsOutside.getAndIncrement() == 0;
    }

    Set<String> named() {
        return Collections.unmodifiableSet(named);
    }

    boolean hasHandedOut() {
        return !handedOut.isEmpty();
    }

    /** Returns the loop that the code named last if another process has run it, and otherwise null. */
    String lastLoopElsewhere() {
        return lastLoop != null && handedOut.contains(lastLoop) ? lastLoop : null;
    }

    /** Returns the part of the last chunk that has committed in this process, or null. */
    String lastCommitted() {
        return lastCommitted;
    }

    long commitsOutside() {
        return commitsOutside.get();
    }
}
