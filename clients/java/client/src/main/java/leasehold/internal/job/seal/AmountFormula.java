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
public final class AmountFormula {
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
    private final List<String> outside = new ArrayList<>();
    /** From the opening bracket of each outermost aggregate, filter, window and subquery to its closing one. */
    private final Map<Integer, Integer> ends = new TreeMap<>();

    public AmountFormula(String text) {
        this.text = text;
        tokens = Sources.TOKEN.matcher(text).results().toList();
        words = tokens.stream().map(token -> token.group().replaceAll("^[\"`]|[\"`]$", "").toLowerCase(Locale.ROOT))
                .toList();
        for (int at = 0, depth = 0, start = 0; at < words.size(); at++) {
            if (depth == 0) {
                outside.add(word(at));
                start = at;
            }
            boolean isCall = AGGREGATES.contains(word(at - 1)) || word(at - 1).matches("filter|over")
                    || word(at + 1).equals("select");
            if (depth > 0 || word(at).equals("(") && isCall) {
                depth += word(at).equals("(") ? 1 : word(at).equals(")") ? -1 : 0;
                ends.put(start, at);
            }
        }
    }

    /** Those that may be columns, sorted. */
    public Set<String> names() {
        return namesIn(words);
    }

    /** Those outside of any aggregate, window and subquery. */
    public Set<String> bareNames() {
        return namesIn(outside);
    }

    /** Whether it may leave a row out on purpose. */
    public boolean hasCondition() {
        return !Collections.disjoint(words, CONDITIONS);
    }

    /** Those of its sums, or of its other aggregates if it has no sum. */
    public List<Term> terms() {
        List<Term> terms = new ArrayList<>();
        ends.forEach((start, end) -> {
            String function = word(start - 1);
            boolean isTerm = outside.contains("sum") ? function.equals("sum")
                    : AGGREGATES.contains(function) && !function.equals("count");
            if (isTerm && !word(end + 1).equals("over")) {
                String sql = between(word(start + 1).matches("distinct|all") ? start + 1 : start, end);
                if (ends.containsKey(end + 2) && word(end + 1).equals("filter")) {
                    sql = "CASE WHEN " + between(end + 3, ends.get(end + 2)) + " THEN " + sql + " ELSE 0 END";
                }
                terms.add(new Term(sql, word(start - 3).matches("coalesce|ifnull")));
            }
        });
        return terms;
    }

    /** Whether it is nothing but a window, or a subquery of the same table, over the rows of several payees. */
    public boolean takesOnlyOthers(String table, Set<String> columns, AmountFormula payee) {
        long calls = outside.stream().filter(AGGREGATES::contains).count();
        if (calls > Collections.frequency(outside, "over") || !Collections.disjoint(bareNames(), columns)) {
            return false;
        }
        if (outside.contains("over")) {
            return has("order") || names().stream().filter(payee.names()::contains).noneMatch(columns::contains);
        }
        boolean isCorrelated = has(table, ".") && !has("from", table, "where");
        return has("from", table) && !isCorrelated;
    }

    private boolean has(String... sequence) {
        return Collections.indexOfSubList(words, List.of(sequence)) >= 0;
    }

    private String word(int at) {
        return at >= 0 && at < words.size() ? words.get(at) : "";
    }

    private String between(int first, int last) {
        return text.substring(tokens.get(first).end(), tokens.get(last).start());
    }

    private static Set<String> namesIn(List<String> words) {
        Set<String> names = new TreeSet<>();
        for (int at = 0; at < words.size(); at++) {
            if (at + 1 == words.size() || !words.get(at + 1).matches("[(.]")) {
                names.add(words.get(at));
            }
        }
        return names;
    }
}
