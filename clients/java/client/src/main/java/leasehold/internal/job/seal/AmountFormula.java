package leasehold.internal.job.seal;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.MatchResult;
import leasehold.internal.jdbc.Sources;

/**
 * What the SQL of a sealed amount reads. It serves only to refuse a seal; the server decides how rows are grouped. All
 * names are in lower case, without quotes.
 */
final class AmountFormula {
    private static final Set<String> AGGREGATES = Set.of("sum", "min", "max", "avg", "count", "total");
    private static final Set<String> CONDITIONS = Set.of("case", "if", "iif", "nullif");

    /**
     * What one aggregate takes from each row.
     *
     * @param isOptional whether the aggregate's result has a default, as in COALESCE(SUM(fee), 0)
     */
    record Term(String sql, boolean isOptional) {}

    private final String text;
    private final List<MatchResult> tokens;
    private final List<String> words;
    /** These words are outside of any aggregate, filter, window and subquery. */
    private final List<String> outerWords = new ArrayList<>();
    /** For each outermost one of those four, this maps the index of its opening bracket to that of its closing one. */
    private final Map<Integer, Integer> closingBrackets = new TreeMap<>();

    AmountFormula(String text) {
        this.text = text;
        tokens = Sources.TOKEN.matcher(text).results().toList();
        words = tokens.stream().map(token -> token.group().replaceAll("^[\"`]|[\"`]$", "").toLowerCase(Locale.ROOT))
                .toList();
        int index = 0;
        while (index < words.size()) {
            outerWords.add(word(index));
            if (opensInnerPart(index)) {
                closingBrackets.put(index, findClosingBracket(index));
                index = closingBrackets.get(index);
            }
            index++;
        }
    }

    private boolean opensInnerPart(int index) {
        String before = word(index - 1);
        return word(index).equals("(")
                && (AGGREGATES.contains(before) || before.matches("filter|over") || word(index + 1).equals("select"));
    }

    /** Returns the last word's index if the bracket is never closed. */
    private int findClosingBracket(int opening) {
        int depth = 0;
        for (int index = opening; index < words.size(); index++) {
            if (word(index).equals("(")) {
                depth++;
            } else if (word(index).equals(")")) {
                depth--;
            }
            if (depth == 0) {
                return index;
            }
        }
        return words.size() - 1;
    }

    /** Returns the words that may be columns, sorted. */
    Set<String> names() {
        return namesIn(words);
    }

    /** Returns the words that may be columns, and are outside of any aggregate, window and subquery. */
    Set<String> bareNames() {
        return namesIn(outerWords);
    }

    /** Tells whether the formula may leave a row out on purpose. */
    boolean hasCondition() {
        return !Collections.disjoint(words, CONDITIONS);
    }

    /** Returns the terms of the formula's sums, or of its other aggregates if it has no sum. */
    List<Term> terms() {
        List<Term> terms = new ArrayList<>();
        closingBrackets.forEach((opening, closing) -> {
            boolean isWindow = word(closing + 1).equals("over");
            if (aggregatesMoney(word(opening - 1)) && !isWindow) {
                terms.add(termBetween(opening, closing));
            }
        });
        return terms;
    }

    private boolean aggregatesMoney(String function) {
        if (outerWords.contains("sum")) {
            return function.equals("sum");
        }
        return AGGREGATES.contains(function) && !function.equals("count");
    }

    private Term termBetween(int opening, int closing) {
        boolean hasQuantifier = word(opening + 1).matches("distinct|all");
        String sql = between(hasQuantifier ? opening + 1 : opening, closing);
        int filterOpening = closing + 2;
        if (closingBrackets.containsKey(filterOpening) && word(closing + 1).equals("filter")) {
            String condition = between(filterOpening + 1, closingBrackets.get(filterOpening)); // It follows WHERE.
            sql = "CASE WHEN " + condition + " THEN " + sql + " ELSE 0 END";
        }
        String enclosingFunction = word(opening - 3);
        return new Term(sql, enclosingFunction.matches("coalesce|ifnull"));
    }

    /** Tells whether the formula is only a window, or a subquery of the same table, over several payees' rows. */
    boolean takesOnlyOthers(String table, Set<String> columns, AmountFormula payee) {
        long calls = outerWords.stream().filter(AGGREGATES::contains).count();
        if (calls > Collections.frequency(outerWords, "over") || !Collections.disjoint(bareNames(), columns)) {
            return false;
        }
        if (outerWords.contains("over")) {
            return has("order") || names().stream().filter(payee.names()::contains).noneMatch(columns::contains);
        }
        boolean isCorrelated = has(table, ".") && !has("from", table, "where");
        return has("from", table) && !isCorrelated;
    }

    private boolean has(String... sequence) {
        return Collections.indexOfSubList(words, List.of(sequence)) >= 0;
    }

    private String word(int index) {
        return index >= 0 && index < words.size() ? words.get(index) : "";
    }

    private String between(int first, int last) {
        return text.substring(tokens.get(first).end(), tokens.get(last).start());
    }

    /** A word before a bracket is a function, and one before a dot is a table. */
    private static Set<String> namesIn(List<String> words) {
        Set<String> names = new TreeSet<>();
        for (int index = 0; index < words.size(); index++) {
            if (index + 1 == words.size() || !words.get(index + 1).matches("[(.]")) {
                names.add(words.get(index));
            }
        }
        return names;
    }
}
