package leasehold.internal.files;

import java.util.BitSet;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;

/** As {@link Mentions}, for any number of names in fixed memory. It finds their stems, and a few others by chance. */
public final class NameFilter {
    /** With 16 MB and 10^7 names, one word in seven passes by chance. */
    private static final int BITS = 1 << 27;
    private static final int WORDS = 1 << 12;

    private final BitSet bits = new BitSet(BITS);
    private final Map<Integer, Set<Integer>> lengths = new HashMap<>();
    private final Set<String> wordless = new HashSet<>();

    public void add(String stem) {
        bits.set(bitOf(stem));
        Mentions.lastWord(stem).ifPresentOrElse(last -> {
            bits.set(bitOf(last.group()));
            lengths.computeIfAbsent(bitOf(last.group()) % WORDS, any -> new HashSet<>()).add(stem.length());
        }, () -> wordless.add(stem));
    }

    public Set<String> find(String value) {
        Set<String> found = new HashSet<>();
        Mentions.stemsIn(value, this::lengthsOf, wordless, found::add);
        found.removeIf(stem -> !bits.get(bitOf(stem)));
        return found;
    }

    private Set<Integer> lengthsOf(String word) {
        return bits.get(bitOf(word)) ? lengths.getOrDefault(bitOf(word) % WORDS, Set.of()) : Set.of();
    }

    private static int bitOf(String text) {
        return Math.floorMod(text.hashCode(), BITS);
    }
}
