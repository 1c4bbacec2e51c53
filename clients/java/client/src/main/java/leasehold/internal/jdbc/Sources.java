package leasehold.internal.jdbc;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/** The tables that a query may read, judged by its text. The rules are in tests/clients/rules/sources.txt. */
public final class Sources {
    /** A comment, a quoted text or name, a word or a sign, in any dialect. */
    public static final Pattern TOKEN =
            Pattern.compile("(?sU)/\\*.*?\\*/|--[^\\n]*|'[^']*'|\"[^\"]*\"|`[^`]*`|[\\w$]+|\\S");
    private static final String SOURCE = "a source";
    private static final List<String> BEGINNINGS = List.of("from", "join", "straight_join", "table");
    private static final List<String> ENDS =
            List.of("select", "where", "group", "order", "having", "limit", "window", "values");

    private Sources() {}

    /** In lower case. A column or an alias that has a table's name is none of them. */
    public static Set<String> of(String query) {
        Set<String> found = new HashSet<>();
        Deque<Boolean> outer = new ArrayDeque<>();
        boolean isInFrom = false;
        boolean isDue = false;
        String last = "";
        for (String token : TOKEN.matcher(query.toLowerCase(Locale.ROOT)).results().map(MatchResult::group)
                .filter(one -> !one.startsWith("/*") && !one.startsWith("--")).toList()) {
            if (token.equals("(")) {
                outer.push(isInFrom);
                isInFrom = isDue;
            } else if (token.equals(")")) {
                isInFrom = Boolean.TRUE.equals(outer.poll());
                isDue = false;
            } else if ((BEGINNINGS.contains(token) || ENDS.contains(token)) && !last.equals(".")) {
                isInFrom = BEGINNINGS.contains(token);
                isDue = isInFrom;
            } else if (token.equals(",") || token.equals(".")) {
                isDue = token.equals(",") ? isInFrom : last.equals(SOURCE);
            } else if (isDue && !token.equals("only") && !token.equals("lateral")) {
                found.add(token.replaceAll("^[\"`]|[\"`]$", ""));
                isDue = false;
                last = SOURCE;
                continue;
            }
            last = token;
        }
        return found;
    }
}
