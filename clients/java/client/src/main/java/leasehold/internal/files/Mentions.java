package leasehold.internal.files;

import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.text.Normalizer;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.regex.MatchResult;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * Finds names within JSON, HTML and URLs. The rules are in tests/clients/rules/mentions.txt. The time for a text does
 * not depend on the number of names, because each is looked up by its last word.
 */
public final class Mentions {
    private static final Pattern WORD = Pattern.compile("[\\p{L}\\p{N}]+");
    private static final Pattern NEVER_ENCODED = Pattern.compile("[A-Za-z0-9]+");
    private static final Pattern CONTROL = Pattern.compile("[\\x00-\\x08\\x0e-\\x1f]");

    /** The server reads each text once for each pattern. For more, the client searches faster. */
    private static final int PATTERNS_MAX = 10;

    /** Which words of a name a pattern has, from the most to the least selective. */
    private enum Words { ALL, FIRST_AND_LAST, FIRST, LAST }

    private final Map<String, List<String>> names = new HashMap<>();
    private final Map<String, Set<Integer>> lengths = new HashMap<>();
    private final Set<String> wordless = new HashSet<>();

    public Mentions(Collection<String> all) {
        for (String name : all) {
            String stem = stemOf(name);
            names.computeIfAbsent(stem, any -> new ArrayList<>()).add(name);
            lastWord(stem).ifPresentOrElse(
                    last -> lengths.computeIfAbsent(last.group(), any -> new HashSet<>()).add(stem.length()),
                    () -> wordless.add(stem));
        }
    }

    /** Returns null if a name could hide in these bytes. The rules are in tests/clients/rules/bytes.txt. */
    public static String textIn(byte[] value, boolean areNamesAscii) {
        try {
            return StandardCharsets.UTF_8.newDecoder().decode(ByteBuffer.wrap(value)).toString();
        } catch (CharacterCodingException notUtf8) {
            String text = new String(value, StandardCharsets.US_ASCII);
            return areNamesAscii && !CONTROL.matcher(text).find() ? text : null;
        }
    }

    /** Returns the part of the name that is looked for. It ends with the name's last word, if there is one. */
    public static String stemOf(String name) {
        String text = plain(name);
        return lastWord(text).map(last -> text.substring(0, last.end())).orElse(text);
    }

    static Optional<MatchResult> lastWord(String text) {
        return WORD.matcher(text).results().reduce((earlier, later) -> later);
    }

    /** Returns a LIKE pattern for every text that mentions the name. */
    public static String likePattern(String name) {
        return NEVER_ENCODED.matcher(Normalizer.normalize(name, Normalizer.Form.NFC)).results()
                .map(run -> run.group() + "%").collect(Collectors.joining("", "%", ""));
    }

    /**
     * Returns a few patterns that match every text with one of the names, or none if all texts must be read. Many names
     * usually share their folder or their extension. The rules are in tests/clients/rules/patterns.txt.
     */
    public static List<String> likePatterns(Collection<String> all) {
        List<String> whole = all.stream().map(Mentions::likePattern).toList();
        for (Words kept : Words.values()) {
            List<String> patterns = whole.stream().map(pattern -> keepWords(pattern, kept)).distinct().toList();
            if (patterns.size() <= PATTERNS_MAX) {
                return patterns.stream().sorted().toList();
            }
        }
        return List.of();
    }

    public Set<String> find(String value) {
        Set<String> found = new HashSet<>();
        stemsIn(value, word -> lengths.getOrDefault(word, Set.of()), wordless,
                stem -> found.addAll(names.getOrDefault(stem, List.of())));
        return found;
    }

    /** Passes on each part of the text that could be a stem, by its last word and its length. */
    static void stemsIn(String value, Function<String, Set<Integer>> lengths, Set<String> wordless,
            Consumer<String> each) {
        for (String reading : Encodings.readings(value)) {
            String text = plain(reading);
            wordless.stream().filter(text::contains).forEach(each);
            for (Matcher word = WORD.matcher(text); word.find();) {
                for (int length : lengths.apply(word.group())) {
                    int start = word.end() - length;
                    if (start >= 0 && !isInsideWord(text, start)) {
                        each.accept(text.substring(start, word.end()));
                    }
                }
            }
        }
    }

    private static String keepWords(String pattern, Words kept) {
        String[] words = pattern.substring(1).split("%");
        if (words.length == 1) {
            return pattern;
        }
        String first = words[0];
        String last = words[words.length - 1];
        return switch (kept) {
            case ALL -> pattern;
            case FIRST_AND_LAST -> "%" + first + "%" + last + "%";
            case FIRST -> "%" + first + "%";
            case LAST -> "%" + last + "%";
        };
    }

    private static boolean isInsideWord(String text, int index) {
        return index > 0 && Character.isLetterOrDigit(text.codePointBefore(index))
                && Character.isLetterOrDigit(text.codePointAt(index));
    }

    private static String plain(String text) {
        return Normalizer.normalize(text, Normalizer.Form.NFC).replace('+', ' ');
    }
}
