package leasehold.internal.job.chunks;

import java.util.HashSet;
import java.util.Set;
import leasehold.internal.basis.Digests;

/** Notices when a loop returns to a position, in bounded memory. */
public final class VisitedPositions {
    /** After these, one position is kept at each power of two, which any cycle comes back to. */
    private static final int REMEMBERED = 100_000;

    private final Set<Long> hashes = new HashSet<>();
    private long count;
    private String checkpoint;

    public boolean contains(String position) {
        return hashes.contains(Digests.shortHash(position)) || position.equals(checkpoint);
    }

    public void add(String position) {
        if (++count <= REMEMBERED) {
            hashes.add(Digests.shortHash(position));
        } else if (Long.bitCount(count) == 1) {
            checkpoint = position;
        }
    }
}
