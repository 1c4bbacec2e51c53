package leasehold.internal.job.books;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import java.util.Set;
import java.util.regex.Pattern;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.UntypedText;
import leasehold.internal.job.store.AccountTable;
import leasehold.internal.job.store.SharedSql;
import leasehold.internal.text.Messages;

/**
 * The application's query for its payees' accounts, which has the columns payee and account.
 *
 * <p>Leasehold stores no account, but only its <i>mark</i>: a digest, followed by the last four characters. The mark is
 * empty if the payee has no account.
 */
public record AccountQuery(String sql) {
    private static final int DIGEST_CHARACTERS = 16;
    private static final Pattern FORM = Pattern.compile("(?is)select\\b.*\\bpayee\\b");
    /** A text is no value of the type, in PostgreSQL's or H2's words, or is out of its range. */
    private static final Set<String> DOES_NOT_FIT = Set.of("22P02", "22018", "22003");
    private static final String MARK_H2 = "CASE WHEN CAST(account AS VARCHAR) <> '' THEN "
            + "LEFT(RAWTOHEX(HASH('SHA-256', STRINGTOUTF8(CONCAT(payee, '/', account)))), " + DIGEST_CHARACTERS + ") "
            + "|| RIGHT(CAST(account AS VARCHAR), 4) ELSE '' END";

    /** A payee's present account. The number may be null. */
    public record Account(String number, String mark) {
        public static final Account NONE = new Account(null, "");
    }

    /** Checks a seal's option {@code account}, and returns it in a form that can be a subquery. */
    public static String check(String option) {
        if (!FORM.matcher(option).find()) {
            throw new IllegalArgumentException(Messages.ACCOUNT_QUERY_INVALID.of());
        }
        return option.strip().replaceFirst(";\\z", "");
    }

    /** Returns the account's last characters, which a person may read. */
    public static String endingOf(String mark) {
        return mark.substring(Math.min(DIGEST_CHARACTERS, mark.length()));
    }

    /** Returns null unless the query has exactly one row for the payee. */
    public Account read(Connection connection, String payee) throws SQLException {
        Dialect dialect = Dialect.of(connection);
        String account = dialect == Dialect.MYSQL ? "CAST(account AS CHAR CHARACTER SET utf8mb4)"
                : "CAST(account AS VARCHAR)";
        String columns = payeeText("payee", dialect) + ", " + account + ", " + markOf(dialect);
        String query = "SELECT " + columns + from() + " WHERE payee = ?";
        List<Account> found = lookUp(connection, query, payee).stream()
                .filter(row -> payee.equals(row.get(0))) // The server may compare loosely.
                .map(row -> new Account(row.get(1), row.get(2)))
                .toList();
        return found.size() == 1 ? found.get(0) : null;
    }

    /** A payee that does not fit the column's type has no row. On PostgreSQL, it would abort the transaction. */
    private static List<List<String>> lookUp(Connection connection, String query, String payee) throws SQLException {
        boolean isPostgresql = Dialect.of(connection) == Dialect.POSTGRESQL;
        boolean mayAbort = isPostgresql && !connection.getAutoCommit();
        if (mayAbort) {
            Dialect.query(connection, "SAVEPOINT leasehold_payee");
        }
        List<List<String>> rows = List.of();
        try {
            // An untyped parameter takes the column's type, so PostgreSQL uses the index of a numeric id.
            rows = Dialect.query(connection, query, isPostgresql ? new UntypedText(payee) : payee);
        } catch (SQLException error) {
            if (!DOES_NOT_FIT.contains(String.valueOf(error.getSQLState()))) {
                throw error;
            }
            if (mayAbort) {
                Dialect.query(connection, "ROLLBACK TO leasehold_payee");
            }
        }
        if (mayAbort) {
            Dialect.query(connection, "RELEASE leasehold_payee");
        }
        return rows;
    }

    /**
     * Returns a query for each payee of a sealed list who has an account, with the account's mark. A join would be
     * quadratic while the server has no statistics for the period, so the list and the accounts are grouped together.
     */
    Query marksOf(Connection connection, Query list, boolean hasCurrency) throws SQLException {
        Dialect dialect = Dialect.of(connection);
        String key = dialect == Dialect.POSTGRESQL ? payeeText("sealed_payee", dialect) : "sealed_payee";
        String listedPayee = hasCurrency ? "REGEXP_REPLACE(" + key + ", '/[^/]*$', '')" : key;
        String listed = "SELECT " + payeeText(listedPayee, dialect) + " AS payee, 0 AS accounts, NULL AS mark "
                + "FROM (" + list.sql() + ") listed";
        String declared = "SELECT " + payeeText("payee", dialect) + ", 1, " + markOf(dialect) + from();
        String mark = "CASE WHEN sum(accounts) > 1 THEN '" + AccountTable.REPEATED + "' ELSE max(mark) END";
        String grouped = "SELECT payee, " + mark + " AS mark FROM (" + listed + " UNION ALL " + declared + ") payees "
                + "GROUP BY payee HAVING min(accounts) = 0 AND max(accounts) = 1";
        return new Query(grouped, list.parameters());
    }

    /** Returns a query for each payee, with the mark of the present account. */
    public Query presentMarks(Connection connection) throws SQLException {
        Dialect dialect = Dialect.of(connection);
        String columns = payeeText("payee", dialect) + " AS payee, " + markOf(dialect) + " AS mark";
        return new Query("SELECT " + columns + from(), new Object[0]);
    }

    /** The line break ends any comment in the application's SQL. */
    private String from() {
        return " FROM (" + sql + "\n) declared";
    }

    /** Without a length, MySQL would group the payees as long texts, on its disk. */
    private static String payeeText(String value, Dialect dialect) {
        if (dialect == Dialect.MYSQL) {
            return "CAST(" + value + " AS CHAR(200) CHARACTER SET utf8mb4) COLLATE utf8mb4_bin";
        }
        return "CAST(" + value + " AS VARCHAR)" + (dialect == Dialect.POSTGRESQL ? " COLLATE \"C\"" : "");
    }

    private static String markOf(Dialect dialect) {
        return switch (dialect) {
            case POSTGRESQL -> SharedSql.ACCOUNT_MARK;
            case MYSQL -> SharedSql.ACCOUNT_MARK_MYSQL;
            case OTHER -> MARK_H2;
        };
    }
}
