package leasehold.internal.money;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.store.JobTable;

/** The queries that read all transfers of a period, by the keys of {@link TransferNames}. The test kit replaces them. */
public class ReleasedTables {
    /** The state of a transfer, and the amount that was sent or last tried. */
    public record Recorded(TransferState state, BigDecimal amount) {}

    /** Whether the tables exist, and this login may read them. */
    public boolean canRead(Connection connection) throws SQLException {
        return canRead(connection, "leasehold_due") && canRead(connection, "leasehold_transfer");
    }

    /** PostgreSQL is asked, because a failed statement would end its transaction. */
    private static boolean canRead(Connection connection, String table) throws SQLException {
        if (Dialect.of(connection) == Dialect.POSTGRESQL) {
            String query = "SELECT 1 WHERE has_table_privilege(to_regclass(?), 'SELECT')";
            return Dialect.value(connection, query, table) != null;
        }
        try {
            Dialect.query(connection, "SELECT 1 FROM " + table + " LIMIT 0");
            return true;
        } catch (SQLException error) {
            if (!JobTable.isMissing(error)) {
                throw error;
            }
            return false;
        }
    }

    /** The seal of the latest release, or null. */
    public String readSeal(Connection connection, String run) throws SQLException {
        return Dialect.value(connection, "SELECT min(seal) FROM leasehold_due WHERE run = ?", run);
    }

    /** The amounts of the latest release. */
    public Map<String, BigDecimal> readAmounts(Connection connection, String run) throws SQLException {
        return amountsIn(Dialect.query(connection, "SELECT payee, amount FROM leasehold_due WHERE run = ?", run));
    }

    public Map<String, Recorded> readRecords(Connection connection, String run) throws SQLException {
        Map<String, Recorded> records = new HashMap<>();
        String query = "SELECT payee, state, amount FROM leasehold_transfer WHERE run = ?";
        for (List<String> row : Dialect.query(connection, query, run)) {
            TransferState state = TransferState.valueOf(row.get(1).toUpperCase(Locale.ROOT));
            records.put(row.get(0), new Recorded(state, new BigDecimal(row.get(2))));
        }
        return records;
    }

    /** Each row has a key and an amount. */
    static Map<String, BigDecimal> amountsIn(List<List<String>> rows) {
        Map<String, BigDecimal> amounts = new HashMap<>();
        rows.forEach(row -> amounts.put(row.get(0), new BigDecimal(row.get(1))));
        return amounts;
    }
}
