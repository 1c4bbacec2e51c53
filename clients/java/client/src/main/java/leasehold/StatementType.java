package leasehold;

import java.util.Comparator;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** What a statement may do, judged by its text. The later constants need more care. */
enum StatementType {
    /** It reads, or only tidies up its session, which a lost run must still be able to do. */
    READ,
    /** It selects a function of some rows. That is nearly always a read. */
    FUNCTION_OF_ROWS,
    /** It selects only a function, which may write. */
    FUNCTION,
    /** It changes rows, and does the same inside a transaction. */
    WRITE,
    /** It calls a procedure, which may commit by itself. */
    PROCEDURE,
    /** It may commit by itself or be refused in a transaction, as DDL may. */
    OTHER;

    private static final int FLAGS = Pattern.CASE_INSENSITIVE | Pattern.DOTALL;
    private static final Pattern TEXTS = Pattern.compile("'[^']*+'|--[^\\n]*+|/\\*.*?\\*/", FLAGS);
    private static final Pattern PROCEDURES = Pattern.compile("[{?=\\s]*call\\b", FLAGS);
    private static final Pattern WRITES = Pattern.compile(
            "(insert|update|delete|merge|replace|with\\b.*[()]\\s*(insert|update|delete|merge))\\b", FLAGS);
    private static final Pattern FUNCTIONS = Pattern.compile("select\\s+(\\*\\s+from\\s+)?"
            + "(?!(count|sum|min|max|avg|coalesce|exists|distinct|now|version|database|uuid|nextval|last_insert_id"
            + "|row_count|found_rows|set_config|get_lock|release_lock|pg_\\w+)\\b)[\\w.\"`]+\\s*\\(", FLAGS);
    private static final Pattern FROM = Pattern.compile("\\bfrom\\b(?!\\s+dual\\b)", FLAGS);
    private static final Pattern READS = Pattern.compile("\\(|(select|with|values|table|show|explain|describe"
            + "|savepoint|release|rollback|unlock|drop\\s+temporary|set(?!.*autocommit))\\b", FLAGS);

    /** The strongest of the statements in the text. */
    static StatementType of(String sql) {
        return Stream.of(TEXTS.matcher(sql).replaceAll(" ").split(";")).filter(words -> !words.isBlank())
                .map(words -> ofOne(words.strip())).max(Comparator.naturalOrder()).orElse(OTHER);
    }

    private static StatementType ofOne(String words) {
        if (PROCEDURES.matcher(words).lookingAt()) {
            return PROCEDURE;
        }
        if (WRITES.matcher(words).lookingAt()) {
            return WRITE;
        }
        if (FUNCTIONS.matcher(words).lookingAt()) {
            return FROM.matcher(words).find() ? FUNCTION_OF_ROWS : FUNCTION;
        }
        return READS.matcher(words).lookingAt() ? READ : OTHER;
    }
}
