package leasehold.internal.job.store;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.List;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Inserts;

/** The statements on leasehold_statement. The test kit keeps the rows in memory. */
public class StatementTable {
    private static final String COLUMNS = "payee, brought, corrections, earned, paid, carried";
    private static final String INTO = " INTO leasehold_statement (run, " + COLUMNS + ") ";
    private static final String OF_RUN = " FROM leasehold_statement WHERE run = ?";

    /** The payee is followed by a slash and the currency if the seal has one. */
    public record Row(String payee, String brought, String corrections, String earned, String paid, String carried) {}

    /** A number of payees, and the first of them. The first is null if there is none. */
    public record Payees(long count, String first) {}

    public boolean exists(Connection connection, String run) throws SQLException {
        return Dialect.value(connection, "SELECT 1" + OF_RUN + " LIMIT 1", run) != null;
    }

    /** Returns null if the payee has no row. */
    public Row find(Connection connection, String run, String payee) throws SQLException {
        List<Row> found = select(connection, " AND payee = ?", run, payee);
        return found.isEmpty() ? null : found.get(0);
    }

    public List<Row> read(Connection connection, String run, PayeeRange payees) throws SQLException {
        return select(connection, payees.condition(), payees.parametersAfter(run));
    }

    /** Returns only the rows that bring or carry an amount. */
    public List<Row> readBalances(Connection connection, String run, PayeeRange payees) throws SQLException {
        String condition = " AND (brought <> '0' OR carried <> '0')" + payees.condition();
        return select(connection, condition, payees.parametersAfter(run));
    }

    /** Returns the range's beginning that has a page of rows. */
    public PayeeRange narrow(Connection connection, String run, PayeeRange payees) throws SQLException {
        return payees.narrow(connection, OF_RUN, run);
    }

    /** Returns what the first payee with that ending has earned, or null if none has earned anything. */
    public String findEarned(Connection connection, String run, String ending) throws SQLException {
        String query = "SELECT earned" + OF_RUN + " AND earned <> '0' AND payee LIKE ? ORDER BY payee LIMIT 1";
        return Dialect.value(connection, query, run, "%" + ending);
    }

    /** Returns a payee without a currency for whom an amount is paid or carried, or null. */
    public String findWithoutCurrency(Connection connection, String run) throws SQLException {
        String condition = " AND payee NOT LIKE '%/%' AND (paid <> '0' OR carried <> '0')";
        return Dialect.value(connection, "SELECT payee" + OF_RUN + condition + " LIMIT 1", run);
    }

    /** Returns a query for what the period pays, with the columns of a sealed list. */
    public Query payable(Connection connection, String run) throws SQLException {
        String query = "SELECT payee AS sealed_payee, paid AS sealed_amount" + OF_RUN + " AND paid <> '0'";
        return new Query(query, new Object[] {run});
    }

    /** Finds whom the period pays among the query's payees. Its first column is named payee. */
    public Payees findPaid(Connection connection, String run, Query payees) throws SQLException {
        String paid = "SELECT s.paid FROM leasehold_statement s WHERE s.run = ? AND s.payee = listed.payee";
        String query = "SELECT count(DISTINCT payee), min(payee) FROM (" + payees.sql() + ") listed "
                + "WHERE (" + paid + ") <> '0'";
        List<String> found = Dialect.query(connection, query, payees.parametersBefore(run)).get(0);
        return new Payees(Long.parseLong(found.get(0)), found.get(1));
    }

    /** Returns a query for those of the listed payees in the range for whom the period carries a debt. */
    public Query owing(Connection connection, String run, Query listed, PayeeRange payees) throws SQLException {
        String sign = "SELECT substr(s.carried, 1, 1) FROM leasehold_statement s "
                + "WHERE s.run = ? AND s.payee = entries.payee";
        String query = "SELECT payee FROM (" + listed.sql() + ") entries WHERE (" + sign + ") = '-'";
        return new Query(query + payees.condition(), listed.parametersBefore(payees.parametersAfter(run)));
    }

    /** Gives each payee of a sealed list a row that pays what was earned. Most rows need no further write. */
    public void insertEarned(Connection connection, String run, Query earned) throws SQLException {
        String values = "?, sealed_payee, '0', '0', sealed_amount, sealed_amount, '0'";
        String insert = "INSERT" + INTO + "SELECT " + values + " FROM (" + earned.sql() + ") sealed";
        Dialect.query(connection, insert, earned.parametersAfter(run));
    }

    /** Inserts the rows, or replaces those of the same payees. The list must not be empty. */
    public void write(Connection connection, String run, List<Row> rows) throws SQLException {
        List<List<String>> values = rows.stream()
                .map(row -> List.of(run, row.payee, row.brought, row.corrections, row.earned, row.paid, row.carried))
                .toList();
        String marks = Inserts.valuesClause(values);
        String upsert = switch (Dialect.of(connection)) {
            case POSTGRESQL -> "INSERT" + INTO + marks + " ON CONFLICT (run, payee) DO UPDATE SET "
                    + "brought = EXCLUDED.brought, corrections = EXCLUDED.corrections, paid = EXCLUDED.paid, "
                    + "carried = EXCLUDED.carried";
            case MYSQL -> "INSERT" + INTO + marks + " ON DUPLICATE KEY UPDATE brought = VALUES(brought), "
                    + "corrections = VALUES(corrections), paid = VALUES(paid), carried = VALUES(carried)";
            case OTHER -> "MERGE" + INTO + "KEY (run, payee) " + marks;
        };
        Dialect.query(connection, upsert, Inserts.parametersOf(values));
    }

    public void move(Connection connection, String run, String newRun) throws SQLException {
        Dialect.query(connection, "UPDATE leasehold_statement SET run = ? WHERE run = ?", newRun, run);
    }

    public void delete(Connection connection, String run) throws SQLException {
        Dialect.query(connection, "DELETE" + OF_RUN, run);
    }

    private static List<Row> select(Connection connection, String condition, Object... values) throws SQLException {
        return Dialect.query(connection, "SELECT " + COLUMNS + OF_RUN + condition, values).stream()
                .map(row -> new Row(row.get(0), row.get(1), row.get(2), row.get(3), row.get(4), row.get(5)))
                .toList();
    }
}
