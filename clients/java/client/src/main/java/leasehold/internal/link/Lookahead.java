package leasehold.internal.link;

import java.util.ArrayDeque;
import java.util.Deque;

/**
 * How many transfers a Sender's worker claims in advance, as tests/clients/rules/lookahead.txt decides. Used under the
 * link's monitor.
 */
public final class Lookahead {
    /** A transfer that has found no thread for this long is given back, because its kind may have been paused. */
    public static final long WAIT_MAX_MS = 500;
    private static final int AHEAD_PER_THREAD = 2;
    private static final long RECENT_MS = 250; // several times as long as a claim takes
    private static final long STEADY_MS = 1500; // longer than the second over which a kind's rate is counted

    private final int threads;
    private final Deque<Long> finishedAt = new ArrayDeque<>();
    private long flowingSince;

    public Lookahead(int threads) {
        this.threads = threads;
    }

    public void noteFinish(long now) {
        if (finishedAt.isEmpty() || now - finishedAt.getLast() > WAIT_MAX_MS) {
            flowingSince = now;
        }
        finishedAt.addLast(now);
        if (finishedAt.size() > AHEAD_PER_THREAD * threads) {
            finishedAt.removeFirst();
        }
    }

    public int size(long claimWaitedAt, long now) {
        if (now - Math.max(flowingSince, claimWaitedAt) < STEADY_MS) {
            return 0;
        }
        return (int) finishedAt.stream().filter(time -> now - time <= RECENT_MS).count();
    }
}
