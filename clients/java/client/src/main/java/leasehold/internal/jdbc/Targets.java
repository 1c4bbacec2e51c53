package leasehold.internal.jdbc;

import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The tables that a statement of MySQL writes, by its text. tests/clients/rules/targets.txt has the rule. */
public final class Targets {
    /** Stands for tables that the text does not show. No table of a user has that name. */
    public static final String UNSEEN = "leasehold_unseen";
    private static final String TABLE = "([^\\s(,;]++)";
    private static final String MODIFIERS = "(?:(?:low_priority|high_priority|quick|ignore|into)\\s++)*+";
    /** Its odd groups are tables. Its even ones show that the table is the only one. */
    private static final Pattern WRITE = Pattern.compile("(?is)(?:\\s|(?>/\\*.*?\\*/)|--[^\\n]*+)*+(?:"
            + "(?:insert|replace)\\s++" + MODIFIERS + TABLE + "()"
            + "|update\\s++" + MODIFIERS + TABLE + "(\\s++(?:(?:as\\s++)?\\w++\\s++)?set\\b)?"
            + "|delete\\s++" + MODIFIERS + "(?:\\w++\\s++)?from\\s++" + TABLE
            + "((?:\\s++(?:as\\s++)?\\w++)?(?:\\s*+$|\\s++(?:where|order|limit)\\b))?)");

    private Targets() {}

    /** The statement is not a plain read. */
    public static List<String> of(String sql) {
        Matcher write = WRITE.matcher(sql);
        for (int group = write.lookingAt() ? 1 : Integer.MAX_VALUE; group < write.groupCount(); group += 2) {
            if (write.group(group) != null) {
                boolean isAlone = write.group(group + 1) != null && sql.indexOf(';') < 0;
                return isAlone ? List.of(write.group(group)) : List.of(write.group(group), UNSEEN);
            }
        }
        return List.of(UNSEEN);
    }
}
