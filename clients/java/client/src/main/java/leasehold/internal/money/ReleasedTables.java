package leasehold.internal.money;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.JobTable;
import leasehold.internal.job.store.SharedSql;
import leasehold.internal.money.TransferTables.Due;

/** The queries that read all transfers of a period, by their keys. The test kit replaces them. */
public class ReleasedTables {
    private static final Pattern NUMBERED_PARAMETER = Pattern.compile("\\$(\\d)");

    /** The state of a transfer, and the amount that was sent or last tried. */
    public record Recorded(TransferState state, BigDecimal amount, boolean waitsForFile) {
        /** A transfer that is set aside for a batch file is recorded as sent, although only an export pays it. */
        public static Recorded of(TransferState state, String amount, String receipt, String verdict) {
            if (TransferRow.waitsForFile(receipt, verdict)) {
                return new Recorded(TransferState.UNSENT, new BigDecimal(amount), true);
            }
            boolean mayBeExported = TransferRow.UNEXPORTED.equals(receipt);
            return new Recorded(mayBeExported ? TransferState.UNDECIDED : state, new BigDecimal(amount), false);
        }
    }

    /** Tells whether the tables exist, and this login may read them. */
    public boolean canRead(Connection connection) throws SQLException {
        return JobTable.canRead(connection, "leasehold_due") && JobTable.canRead(connection, "leasehold_transfer");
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
        String query = "SELECT payee, state, amount, receipt, verdict FROM leasehold_transfer WHERE run = ?";
        for (List<String> row : Dialect.query(connection, query, run)) {
            TransferState state = TransferState.valueOf(row.get(1).toUpperCase(Locale.ROOT));
            records.put(row.get(0), Recorded.of(state, row.get(2), row.get(3), row.get(4)));
        }
        return records;
    }

    /** Returns the amount that the payee has got, or null if the transfer is unpaid or waits for a batch file. */
    public BigDecimal readPaid(Connection connection, String run, String key) throws SQLException {
        if (!canRead(connection)) {
            return null;
        }
        String query = "SELECT amount FROM leasehold_transfer WHERE run = ? AND payee = ? "
                + "AND state IN ('sent', 'confirmed') AND COALESCE(receipt, '') <> ?";
        String amount = Dialect.value(connection, query, run, key, TransferRow.UNEXPORTED);
        return amount == null ? null : new BigDecimal(amount);
    }

    /** Returns a query for each payee whose payment and booked differences do not add up to what is due. */
    public Query differences(Connection connection, JobStore period, String seal, boolean onlyOverpaid)
            throws SQLException {
        List<String> values = List.of(period.run(), period.job(), period.periodName(), seal);
        Object[] parameters = NUMBERED_PARAMETER.matcher(SharedSql.DIFFERENCES).results()
                .map(number -> values.get(Integer.parseInt(number.group(1)) - 1))
                .toArray();
        String compared = NUMBERED_PARAMETER.matcher(SharedSql.DIFFERENCES).replaceAll("?");
        String condition = onlyOverpaid ? "difference < 0" : "difference <> 0";
        return new Query("SELECT payee, due, paid, booked FROM (" + compared + ") listed WHERE " + condition,
                parameters);
    }

    /** Returns what the approval page's queries write for a table. The values are those of their other holes. */
    public Query table(Connection connection, String name, Map<String, String> values) throws SQLException {
        return new Query("leasehold_" + name, new Object[0]);
    }

    static Map<String, BigDecimal> amountsByKey(List<Due> list) {
        Map<String, BigDecimal> amounts = new HashMap<>();
        list.forEach(due -> amounts.put(due.payee(), new BigDecimal(due.amount())));
        return amounts;
    }
}
