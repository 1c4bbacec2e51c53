package leasehold.internal.job.store;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Clock;
import java.time.temporal.ChronoUnit;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import leasehold.internal.text.Messages;

/**
 * The tables that a job's books use before any release. The test kit keeps their rows in memory.
 *
 * @param names the tables that must exist in the application's database
 */
public record BookTables(EntryTable entries, StatementTable statements, AccountTable accounts, List<String> names) {
    public static final BookTables IN_DATABASE = new BookTables(new EntryTable(), new StatementTable(),
            new AccountTable(), List.of("leasehold_approval", "leasehold_account", "leasehold_entry",
                    "leasehold_statement"));

    /** Returns the present time as the books store it: in UTC and ISO 8601, to the second. */
    public static String timestamp(JobHooks hooks) {
        return hooks.now(Clock.systemUTC()).truncatedTo(ChronoUnit.SECONDS).toString();
    }

    /** Returns an amount as the books store it. Every zero has the same text, so that SQL finds it without a cast. */
    public static String textOf(BigDecimal amount) {
        return amount.signum() == 0 ? "0" : amount.toPlainString();
    }

    /** Returns the columns of each table, by the table's name. */
    public Map<String, String> definitions() {
        Map<String, String> columns = new HashMap<>(SharedSql.COLUMNS);
        columns.keySet().retainAll(names);
        return columns;
    }

    /** Tells whether the tables exist, and this login may read them. They are made together. */
    public boolean exist(Connection connection) throws SQLException {
        return names.isEmpty() || JobTable.canRead(connection, names.get(0));
    }

    /** Throws if a table is missing. Creating it here could commit the caller's transaction. */
    public void require(Connection connection) throws SQLException {
        for (String name : names) {
            if (!JobTable.canRead(connection, name)) {
                throw Messages.BOOKS_MISSING.reason(name).toException();
            }
        }
    }
}
