package leasehold.internal.job;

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

    /** One that has a position. */
    void noteBatchStep(String part) {
        named.add(part);
    }

    void noteHandedOut(String part) {
        handedOut.add(part);
    }

    void noteCommit(String part) {
        lastCommitted = part;
    }

    /** Returns whether it is the first write that has committed outside a chunk. */
    boolean noteCommitOutside() {
        return commitsOutside.getAndIncrement() == 0;
    }

    Set<String> named() {
        return Collections.unmodifiableSet(named);
    }

    boolean hasHandedOut() {
        return !handedOut.isEmpty();
    }

    /** The loop that the code named last, if another process has run it. Otherwise null. */
    String lastLoopElsewhere() {
        return lastLoop != null && handedOut.contains(lastLoop) ? lastLoop : null;
    }

    /** Null if no chunk has committed in this process. */
    String lastCommitted() {
        return lastCommitted;
    }

    long commitsOutside() {
        return commitsOutside.get();
    }
}
