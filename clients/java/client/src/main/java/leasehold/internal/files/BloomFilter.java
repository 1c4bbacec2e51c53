package leasehold.internal.files;

import java.util.BitSet;

/** A set of texts in fixed memory. It has every text that was added, and a few others by chance. */
final class BloomFilter {
    /** They take 16 MB. With ten million texts, one other text in fourteen passes by chance. */
    private static final int BITS = 1 << 27;

    private final BitSet bits = new BitSet(BITS);

    void add(String text) {
        bits.set(Math.floorMod(text.hashCode(), BITS));
    }

    boolean mayHave(String text) {
        return bits.get(Math.floorMod(text.hashCode(), BITS));
    }
}
