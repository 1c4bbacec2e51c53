package leasehold.internal.jdbc;

import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * What a statement may do, judged by its text as tests/clients/rules/statements.txt decides. Anything that is not
 * recognized as a read counts as a write. The later constants need more care.
 */
public enum StatementType {
    /** It reads, or only tidies up its session, which a lost run must still be able to do. */
    READ,
    /** A query that calls a function that is not known. */
    FUNCTION,
    /** It changes rows, and does the same inside a transaction. */
    WRITE,
    /** It runs code that may commit by itself. */
    CALL,
    /** It may be refused in a transaction, or commit it on MySQL. */
    OTHER,
    COMMIT;

    /** The words that may come before a parenthesis in a read. */
    public static final Set<String> KNOWN = Set.of("""
            all and any array as between by case cast distinct else except exists filter from group having in index
            intersect is join key lateral like limit materialized not offset on or over partition row select set some
            then union using values varying when where with within
            char character datetime decimal numeric time timestamp varchar
            array_agg avg bool_and bool_or count dense_rank group_concat json_agg jsonb_agg lag lead max min rank
            row_number string_agg sum
            abs ceil coalesce concat concat_ws convert floor greatest if ifnull least left length lower mod nullif
            replace right round substr substring trim unnest upper
            convert_tz current_timestamp date date_format date_trunc day extract month now to_char year
            connection_id current_database current_schema current_setting database found_rows get_lock last_insert_id
            nextval pg_advisory_lock pg_advisory_unlock pg_backend_pid pg_sleep pg_try_advisory_lock release_lock
            pg_advisory_unlock_all row_count set_config sleep uuid version""".split("\\s+"));
    static final Set<String> QUERIES = Set.of("select", "with", "values", "table", "(");
    private static final Set<String> WRITES = Set.of("insert", "update", "delete", "merge", "into");
    private static final Set<String> EXPLAINS = Set.of("explain", "describe", "desc");
    private static final Set<String> EXPLAINED = Set.of("select", "with", "values", "table", "insert", "update",
            "delete", "merge", "replace", "execute", "create", "declare", "refresh");
    private static final Set<String> NOT_OF_SESSION = Set.of("statement", "password", "global", "persist", "default");
    private static final Pattern NAME = Pattern.compile("[\"`\\w[^\\x00-\\x7f]]|\\$.");
    private static final Pattern PLAIN_WRITE = Pattern.compile("(?i)\\s*+(?:insert|update|delete)\\s");

    /** The last, in this order, of the statements in the text. */
    public static StatementType of(String sql, Dialect dialect) {
        if (PLAIN_WRITE.matcher(sql).lookingAt() && sql.indexOf(';') < 0) {
            return WRITE;
        }
        return new SqlText(sql, dialect).statements.stream().map(words -> ofOne(words, dialect == Dialect.MYSQL))
                .max(Comparator.naturalOrder()).orElse(READ);
    }

    private static StatementType ofOne(List<String> all, boolean isMysql) {
        boolean isExplained = EXPLAINS.contains(all.get(0));
        List<String> words = all.stream().dropWhile(word -> isExplained ? !EXPLAINED.contains(word)
                : Set.of("(", "{", "?", "=").contains(word)).toList();
        if (words.isEmpty()) {
            return isExplained ? READ : OTHER;
        }
        return switch (words.get(0)) {
            case "select", "with", "values", "table" -> ofQuery(words);
            case "show", "savepoint", "release", "rollback", "use", "unlock" -> READ;
            case "reset" -> isMysql ? OTHER : READ;
            case "drop" -> at(words, 1).equals("temporary") ? READ : OTHER;
            case "set" -> words.contains("autocommit") || words.contains("`") || NOT_OF_SESSION.contains(at(words, 1))
                    ? OTHER : ofQuery(words);
            case "insert", "update", "delete", "merge", "replace", "copy", "load" -> WRITE;
            case "call" -> CALL;
            case "do" -> isMysql ? OTHER : CALL;
            case "commit" -> COMMIT;
            case "end" -> isMysql ? OTHER : COMMIT;
            case "prepare" -> at(words, 1).equals("transaction") ? COMMIT : OTHER;
            default -> OTHER;
        };
    }

    private static StatementType ofQuery(List<String> words) {
        StatementType type = READ;
        for (int i = 0; i < words.size(); i++) {
            String word = words.get(i);
            String before = at(words, i - 1);
            boolean isLock = word.equals("update") && (before.equals("for") || before.equals("key"));
            if (WRITES.contains(word) && !isLock && !before.equals(".")) {
                return WRITE;
            }
            if (at(words, i + 1).equals("(") && NAME.matcher(word).lookingAt() && (before.equals(".")
                    || !KNOWN.contains(word) && !before.equals("as") && !namesQuery(words, i))) {
                type = FUNCTION;
            }
        }
        return type;
    }

    /** Whether the word and its list of columns begin a common table expression. */
    private static boolean namesQuery(List<String> words, int name) {
        int close = name + words.subList(name, words.size()).indexOf(")");
        return Set.of("with", "recursive", ",").contains(at(words, name - 1)) && at(words, close + 1).equals("as")
                && (Set.of("materialized", "not").contains(at(words, close + 2))
                        || at(words, close + 2).equals("(") && QUERIES.contains(at(words, close + 3)));
    }

    private static String at(List<String> words, int index) {
        return index >= 0 && index < words.size() ? words.get(index) : "";
    }
}
