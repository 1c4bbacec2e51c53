package leasehold.internal.files;

import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.regex.MatchResult;

/** Works as {@link Mentions} does, for any number of names in fixed memory. It finds their stems, and a few others. */
public final class NameFilter {
    /** The lengths of the names are kept for so many groups of last words. */
    private static final int WORD_GROUPS = 1 << 12;

    private final BloomFilter stemsAndWords = new BloomFilter();
    private final Map<Integer, Set<Integer>> lengths = new HashMap<>();
    private final Set<String> wordless = new HashSet<>();

    public void add(String stem) {
        stemsAndWords.add(stem);
        String word = Mentions.lastWord(stem).map(MatchResult::group).orElse(null);
        if (word == null) {
            wordless.add(stem);
        } else {
            stemsAndWords.add(word);
            lengths.computeIfAbsent(groupOf(word), any -> new HashSet<>()).add(stem.length());
        }
    }

    public Set<String> find(String value) {
        Set<String> found = new HashSet<>();
        Mentions.stemsIn(value, this::lengthsOf, wordless, found::add);
        found.removeIf(stem -> !stemsAndWords.mayHave(stem));
        return found;
    }

    private Set<Integer> lengthsOf(String word) {
        return stemsAndWords.mayHave(word) ? lengths.getOrDefault(groupOf(word), Set.of()) : Set.of();
    }

    private static int groupOf(String word) {
        return Math.floorMod(word.hashCode(), WORD_GROUPS);
    }
}
