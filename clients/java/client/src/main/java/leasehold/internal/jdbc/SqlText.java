package leasehold.internal.jdbc;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Splits SQL as its server does, without comments. Words are in lower case, and quoted text is its quote alone. */
public final class SqlText {
    /** Stands for the rest of a text whose quote or comment is not closed. */
    private static final String UNCLOSED = "";
    private static final String WORD = "[\\w[^\\x00-\\x7f]][\\w$[^\\x00-\\x7f]]*+";
    private static final Pattern POSTGRESQL = Pattern.compile("(?s)(?<skip>\\s++|--[^\\n\\r]*+)"
            + "|(?<quoted>[eE]'(?:[^'\\\\]++|\\\\.|'')*+'|'[^']*+'|\"[^\"]*+\""
            + "|(?<tag>\\$(?!\\d)[\\w[^\\x00-\\x7f]]*+\\$).*?\\k<tag>)|/\\*|" + WORD + "|.");
    // MySQL executes what is between /*! and */.
    private static final Pattern MYSQL = Pattern.compile(
            "(?s)(?<skip>\\s++|(?:#|--(?!\\S))[^\\n]*+|/\\*M?!\\d*+|/\\*.*?\\*/|\\*/(?!\\*))"
            + "|(?<quoted>'(?:[^'\\\\]++|\\\\.)*+'|\"(?:[^\"\\\\]++|\\\\.)*+\"|`[^`]*+`)|/\\*|[$]*+" + WORD + "|.");
    private static final Pattern NESTING = Pattern.compile("/\\*|\\*/");

    /** The words and signs of each statement that has any. */
    final List<List<String>> statements = new ArrayList<>();
    private final String sql;
    /** Where the last of them ends, before any semicolon or comment. */
    private int end;

    public SqlText(String sql, Dialect dialect) {
        this.sql = sql;
        Matcher token = (dialect == Dialect.MYSQL ? MYSQL : POSTGRESQL).matcher(sql);
        List<String> words = new ArrayList<>();
        for (int at = 0; at < sql.length() && token.find(at);) {
            String text = token.group();
            at = text.equals("/*") ? afterComment(sql, token.end()) : token.end();
            if (at < 0 || text.length() == 1 && "'\"`".contains(text)) {
                statements.add(List.of(UNCLOSED));
                end = sql.length();
                return;
            }
            if (text.equals(";")) {
                words = new ArrayList<>();
            } else if (token.group("skip") == null && !text.equals("/*")) {
                if (words.isEmpty()) {
                    statements.add(words);
                }
                words.add(token.group("quoted") != null ? text.substring(text.length() - 1)
                        : text.toLowerCase(Locale.ROOT));
                end = at;
            }
        }
    }

    /** Null unless it is one query. */
    public String asSubquery() {
        return statements.size() == 1 && StatementType.QUERIES.contains(statements.get(0).get(0))
                ? sql.substring(0, end) : null;
    }

    /** PostgreSQL's comments nest. Negative if it is not closed. */
    private static int afterComment(String sql, int from) {
        Matcher mark = NESTING.matcher(sql).region(from, sql.length());
        for (int depth = 1; mark.find();) {
            depth += mark.group().equals("/*") ? 1 : -1;
            if (depth == 0) {
                return mark.end();
            }
        }
        return -1;
    }
}
