package leasehold.internal.job.period;

import java.util.Collections;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;

/** What the user's code has named and committed in one attempt. Parts are known by their keys. Thread-safe. */
public final class Progress {
    private final Set<String> named = ConcurrentHashMap.newKeySet();
    private final Set<String> handedOut = ConcurrentHashMap.newKeySet();
    private final AtomicLong commitsOutside = new AtomicLong();
    private volatile String lastLoop;
    private volatile String lastCommitted;

    public void noteLoop(String part) {
        named.add(part);
        lastLoop = part;
    }

    /** One that has a position. */
    public void noteBatchStep(String part) {
        named.add(part);
    }

    public void noteHandedOut(String part) {
        handedOut.add(part);
    }

    public void noteCommit(String part) {
        lastCommitted = part;
    }

    /** Returns whether it is the first write that has committed outside a chunk. */
    public boolean noteCommitOutside() {
        return commitsOutside.getAndIncrement() == 0;
    }

    public Set<String> named() {
        return Collections.unmodifiableSet(named);
    }

    public boolean hasHandedOut() {
        return !handedOut.isEmpty();
    }

    /** The loop that the code named last, if another process has run it. Otherwise null. */
    public String lastLoopElsewhere() {
        return lastLoop != null && handedOut.contains(lastLoop) ? lastLoop : null;
    }

    /** Null if no chunk has committed in this process. */
    public String lastCommitted() {
        return lastCommitted;
    }

    public long commitsOutside() {
        return commitsOutside.get();
    }
}
