package leasehold.internal.job;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;

/**
 * What the SQL of a sealed amount reads. It serves only to refuse a seal; the server decides how rows are grouped. All
 * names are in lower case, without quotes.
 */
final class Formula {
    private static final Pattern TOKEN =
            Pattern.compile("(?sU)/\\*.*?\\*/|--[^\\n]*|'[^']*'|\"[^\"]*\"|`[^`]*`|[\\w$]+|\\S");
    private static final Set<String> AGGREGATES = Set.of("sum", "min", "max", "avg", "count", "total");
    private static final Set<String> CONDITIONS = Set.of("case", "filter", "if", "iif", "nullif");

    private final List<String> words;
    private final List<String> outside = new ArrayList<>();

    Formula(String text) {
        words = TOKEN.matcher(text).results()
                .map(token -> token.group().replaceAll("^[\"`]|[\"`]$", "").toLowerCase(Locale.ROOT)).toList();
        int depth = 0;
        for (int at = 0; at < words.size(); at++) {
            String word = words.get(at);
            String before = wordAt(words, at - 1);
            if (depth == 0) {
                outside.add(word);
            }
            if (depth > 0 || word.equals("(") && (AGGREGATES.contains(before) || before.matches("filter|over")
                    || wordAt(words, at + 1).equals("select"))) {
                depth += word.equals("(") ? 1 : word.equals(")") ? -1 : 0;
            }
        }
    }

    /** Those that may be columns, sorted. */
    Set<String> names() {
        return namesIn(words);
    }

    /** Those outside of any aggregate, window and subquery. */
    Set<String> bareNames() {
        return namesIn(outside);
    }

    /** Whether it may leave a row out on purpose. */
    boolean hasCondition() {
        return !Collections.disjoint(words, CONDITIONS);
    }

    /** Whether it is nothing but a window or a subquery over the rows of several payees. */
    boolean takesOnlyOthers(String table, Set<String> columns, Formula payee) {
        boolean readsOthers = words.contains("over") || Collections.indexOfSubList(words, List.of("from", table)) >= 0;
        long calls = outside.stream().filter(AGGREGATES::contains).count();
        boolean hasOwn = calls > Collections.frequency(outside, "over") || !Collections.disjoint(bareNames(), columns);
        boolean isOfPayee = !words.contains("order")
                && names().stream().filter(payee.names()::contains).anyMatch(columns::contains);
        return readsOthers && !hasOwn && !isOfPayee;
    }

    private static Set<String> namesIn(List<String> words) {
        Set<String> names = new TreeSet<>();
        for (int at = 0; at < words.size(); at++) {
            if (!wordAt(words, at + 1).matches("[(.]")) {
                names.add(words.get(at));
            }
        }
        return names;
    }

    private static String wordAt(List<String> words, int at) {
        return at >= 0 && at < words.size() ? words.get(at) : "";
    }
}
