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
import leasehold.internal.money.TransferTables.Due;

/** The queries that read all transfers of a period, by their keys. The test kit replaces them. */
public class ReleasedTables {
    /** The state of a transfer, and the amount that was sent or last tried. */
    public record Recorded(TransferState state, BigDecimal amount) {}

    /** Tells whether the tables exist, and this login may read them. */
    public boolean canRead(Connection connection) throws SQLException {
        return canRead(connection, "leasehold_due") && canRead(connection, "leasehold_transfer");
    }

    /** On PostgreSQL this asks the catalog, because a failed statement would end the transaction. */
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

    /** Returns the seal of the latest release, or null. */
    public String readSeal(Connection connection, String run) throws SQLException {
        return Dialect.value(connection, "SELECT min(seal) FROM leasehold_due WHERE run = ?", run);
    }

    /** Returns the amounts of the latest release. */
    public Map<String, BigDecimal> readAmounts(Connection connection, String run) throws SQLException {
        return amountsByKey(Due.readAll(connection, "SELECT payee, amount FROM leasehold_due WHERE run = ?", run));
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

    static Map<String, BigDecimal> amountsByKey(List<Due> list) {
        Map<String, BigDecimal> amounts = new HashMap<>();
        list.forEach(due -> amounts.put(due.payee(), new BigDecimal(due.amount())));
        return amounts;
    }
}
