package leasehold.internal.money;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.SQLException;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Interceptor;

/**
 * The statements on leasehold_due and leasehold_transfer, which transfer-record.md describes. A run is that of the
 * sealed job's period. The test kit keeps the rows in memory.
 */
public class TransferTables {
    public static final int PAGE = 1000;
    private static final Map<String, String> COLUMNS = Map.of(
            "leasehold_due", "run varchar(300), seal varchar(64), payee varchar(200), amount varchar(50) NOT NULL, "
                    + "PRIMARY KEY (run, seal, payee)",
            "leasehold_transfer", "run varchar(300), payee varchar(200), state varchar(10) NOT NULL, "
                    + "amount varchar(50) NOT NULL, fence bigint NOT NULL, key_number int NOT NULL, "
                    + "sends int NOT NULL, failures int NOT NULL, receipt varchar(500), detail varchar(1000), "
                    + "resolved_by varchar(1000), generation bigint NOT NULL DEFAULT 0, PRIMARY KEY (run, payee)");
    private static final String OF_COPY = " FROM leasehold_due WHERE run = ? AND seal = ?";

    public record Due(String payee, String amount) {}

    /**
     * A transfer's record.
     *
     * @param sends under this key, with an unknown result
     */
    public record Row(String state, String amount, long fence, int keyNumber, int sends, int failures, String receipt,
            String detail, long generation) {
        public boolean is(String... states) {
            return List.of(states).contains(state);
        }

        public Row in(String newState, String newDetail) {
            return new Row(newState, amount, fence, keyNumber, sends, failures, receipt, newDetail, generation);
        }

        /** As an attempt takes it over. */
        public Row of(long newFence, long newGeneration) {
            return new Row(state, amount, newFence, keyNumber, sends, failures, receipt, detail, newGeneration);
        }

        public Row with(String newAmount, String newReceipt) {
            return new Row(state, newAmount, fence, keyNumber, sends, failures, newReceipt, detail, generation);
        }

        public Row counted(int newKeyNumber, int newSends, int newFailures) {
            return new Row(state, amount, fence, newKeyNumber, newSends, newFailures, receipt, detail, generation);
        }
    }

    /** Each table that must exist, with its columns. */
    public Map<String, String> definitions() {
        return COLUMNS;
    }

    /** Copies the query's payees and amounts. Returns a query that reads the copy. */
    public Query copy(Connection connection, String run, String seal, Query amounts) throws SQLException {
        Dialect.query(connection, "INSERT INTO leasehold_due (run, seal, payee, amount) SELECT ?, ?, sealed.* FROM ("
                + amounts.sql() + ") sealed", join(run, seal, List.of(amounts.parameters())));
        return new Query("SELECT payee, amount" + OF_COPY, new Object[] {run, seal});
    }

    /** Those for which the run has a copy. */
    public List<String> seals(Connection connection, String run) throws SQLException {
        return firsts(Dialect.query(connection, "SELECT DISTINCT seal FROM leasehold_due WHERE run = ?", run));
    }

    public List<Due> page(Connection connection, String run, String seal, String after) throws SQLException {
        return Dialect.query(connection, "SELECT payee, amount" + OF_COPY + " AND payee > ? ORDER BY payee LIMIT "
                + PAGE, run, seal, after).stream().map(row -> new Due(row.get(0), row.get(1))).toList();
    }

    /** The payees in that range who are paid, and need nothing more. */
    public List<Due> sent(Connection connection, String run, String first, String last) throws SQLException {
        return Dialect.query(connection, "SELECT payee, amount FROM leasehold_transfer WHERE run = ? AND payee "
                + "BETWEEN ? AND ? AND state = 'sent' AND detail IS NULL", run, first, last).stream()
                .map(row -> new Due(row.get(0), row.get(1))).toList();
    }

    /** A page of the payees that have a record. */
    public List<String> recorded(Connection connection, String run, String after) throws SQLException {
        return firsts(Dialect.query(connection, "SELECT payee FROM leasehold_transfer WHERE run = ? AND payee > ? "
                + "ORDER BY payee LIMIT " + PAGE, run, after));
    }

    /** Adds those that the copy lacks, with the amount 0. */
    public void addMissing(Connection connection, String run, String seal, List<String> payees) throws SQLException {
        List<String> present = firsts(Dialect.query(connection, "SELECT payee" + OF_COPY + " AND payee IN ("
                + String.join(", ", Collections.nCopies(payees.size(), "?")) + ")", join(run, seal, payees)));
        for (String payee : payees.stream().filter(one -> !present.contains(one)).toList()) {
            Dialect.query(connection, "INSERT INTO leasehold_due (run, seal, payee, amount) VALUES (?, ?, ?, '0')",
                    run, seal, payee);
        }
    }

    public void deleteCopy(Connection connection, String run, String seal) throws SQLException {
        Dialect.query(connection, "DELETE" + OF_COPY, run, seal);
    }

    /** Null if that seal has not been released. */
    public String due(Connection connection, String run, String seal, String payee) throws SQLException {
        return Dialect.value(connection, "SELECT amount" + OF_COPY + " AND payee = ?", run, seal, payee);
    }

    /** Null if there is none. */
    public Row read(Connection connection, String run, String payee) throws SQLException {
        return Dialect.query(connection, "SELECT state, amount, fence, key_number, sends, failures, receipt, detail, "
                + "generation FROM leasehold_transfer WHERE run = ? AND payee = ?", run, payee).stream()
                .map(row -> new Row(row.get(0), row.get(1), Long.parseLong(row.get(2)), Integer.parseInt(row.get(3)),
                        Integer.parseInt(row.get(4)), Integer.parseInt(row.get(5)), row.get(6), row.get(7),
                        Long.parseLong(row.get(8))))
                .findFirst().orElse(null);
    }

    /** False unless the record is still {@code last}, which is null for none. A second insert throws. */
    public boolean write(Connection connection, String run, String payee, Row last, Row row) throws SQLException {
        String sql = last == null
                ? "INSERT INTO leasehold_transfer (state, amount, fence, key_number, sends, failures, receipt, detail, "
                        + "generation, run, payee) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"
                : "UPDATE leasehold_transfer SET state = ?, amount = ?, fence = ?, key_number = ?, sends = ?, "
                        + "failures = ?, receipt = ?, detail = ?, generation = ? WHERE run = ? AND payee = ? "
                        + "AND fence = ? AND state = ?";
        Object[] values = Stream.concat(Stream.of(row.state, row.amount, row.fence, row.keyNumber, row.sends,
                row.failures, row.receipt, row.detail, row.generation, run, payee),
                last == null ? Stream.empty() : Stream.of(last.fence, last.state)).toArray();
        return row.equals(last) || Interceptor.exempt(() -> {
            try (PreparedStatement statement = connection.prepareStatement(sql)) {
                Dialect.bind(statement, values);
                return statement.executeUpdate() == 1;
            }
        });
    }

    private static Object[] join(String run, String seal, List<?> more) {
        return Stream.concat(Stream.of(run, seal), more.stream()).toArray();
    }

    private static List<String> firsts(List<List<String>> rows) {
        return rows.stream().map(row -> row.get(0)).toList();
    }
}
