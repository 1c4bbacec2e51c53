package leasehold.internal.job.chunks;

import java.util.HashSet;
import java.util.Set;
import leasehold.internal.basis.Digests;

/** Notices when a loop returns to a position, in bounded memory. */
final class VisitedPositions {
    /**
     * This many positions are all remembered. After them, one is kept at each power of two, and any cycle returns to
     * it.
     */
    private static final int REMEMBERED = 100_000;

    private final Set<Long> hashes = new HashSet<>();
    private long count;
    private String checkpoint;

    boolean contains(String position) {
        return hashes.contains(Digests.shortHash(position)) || position.equals(checkpoint);
    }

    void add(String position) {
        count++;
        if (count <= REMEMBERED) {
            hashes.add(Digests.shortHash(position));
        } else if (Long.bitCount(count) == 1) {
            checkpoint = position;
        }
    }
}
