package leasehold.internal.money;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.time.Instant;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.link.Wire;

/**
 * The statements on the tables of transfers, which transfer-record.md describes. A run is that of the sealed job's
 * period, and a payee is a key of {@link TransferNames}. The test kit keeps the rows in memory.
 */
public class TransferTables {
    public static final int PAGE = 1000;
    static final int RECEIPT_CHARACTERS = 500;
    static final int DETAIL_CHARACTERS = 1000;
    private static final Map<String, String> COLUMNS = Map.of(
            "leasehold_due", "run varchar(300), seal varchar(64), payee varchar(200), amount varchar(50) NOT NULL, "
                    + "PRIMARY KEY (run, seal, payee)",
            "leasehold_transfer", "run varchar(300), payee varchar(200), state varchar(10) NOT NULL, "
                    + "amount varchar(50) NOT NULL, fence bigint NOT NULL, key_number int NOT NULL, "
                    + "sends int NOT NULL, failures int NOT NULL, receipt varchar(500), detail varchar(1000), "
                    + "resolved_by varchar(1000), generation bigint NOT NULL DEFAULT 0, currency varchar(12), "
                    + "payment int NOT NULL DEFAULT 1, keyed_at bigint, verdict varchar(14), "
                    + "noticed int NOT NULL DEFAULT 0, PRIMARY KEY (run, payee)",
            "leasehold_return", "run varchar(300), payee varchar(200), payment int, receipt varchar(200), "
                    + "reason varchar(1000) NOT NULL, noticed_by varchar(1000), sequel varchar(10), "
                    + "PRIMARY KEY (run, payee, payment, receipt)");
    private static final List<String> FIELDS = List.of("state", "amount", "fence", "key_number", "sends", "failures",
            "receipt", "detail", "generation", "currency", "payment", "keyed_at", "verdict");
    private static final String OF_COPY = " FROM leasehold_due WHERE run = ? AND seal = ?";
    private static final String READ = "SELECT t.*, (SELECT amount" + OF_COPY + " AND payee = ?) AS due "
            + "FROM (SELECT 1 AS one) one LEFT JOIN leasehold_transfer t ON t.run = ? AND t.payee = ?";

    public record Due(String payee, String amount) {}

    /**
     * What is known of one transfer.
     *
     * @param due null if that seal has not been released
     * @param row null if there is none
     * @param isOutdated whether the table has only the columns of release 0.6.0
     */
    public record Found(String due, TransferRow row, boolean isNoticed, boolean isOutdated) {}

    /** Each table, with its columns. */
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

    /** That of the copy, or null. */
    public String readSeal(Connection connection, String run) throws SQLException {
        return Dialect.value(connection, "SELECT min(seal) FROM leasehold_due WHERE run = ?", run);
    }

    public boolean mayHavePaid(Connection connection, String run) throws SQLException {
        String states = Stream.of(TransferState.values()).filter(state -> state.bank != TransferState.Bank.NO)
                .map(state -> "'" + state.text() + "'").collect(Collectors.joining(", "));
        return Dialect.value(connection, "SELECT 1 FROM leasehold_transfer WHERE run = ? AND state IN (" + states
                + ") LIMIT 1", run) != null;
    }

    public Found read(Connection connection, String run, String seal, String payee) throws SQLException {
        Map<String, String> row = new HashMap<>();
        Interceptor.exempt(() -> {
            try (PreparedStatement query = connection.prepareStatement(READ)) {
                Dialect.bind(query, new Object[] {run, seal, payee, run, payee});
                ResultSet rows = query.executeQuery();
                ResultSetMetaData columns = rows.getMetaData();
                for (int at = rows.next() ? columns.getColumnCount() : 0; at > 0; at--) {
                    row.put(columns.getColumnLabel(at).toLowerCase(Locale.ROOT), rows.getString(at));
                }
                return null;
            }
        });
        return new Found(row.get("due"), row.get("state") == null ? null : rowOf(row), "1".equals(row.get("noticed")),
                !row.containsKey("noticed"));
    }

    /** In seconds. It is one clock for all hosts. */
    public long readClock(Connection connection) throws SQLException {
        return switch (Dialect.of(connection)) {
            case POSTGRESQL -> Long.parseLong(
                    Dialect.value(connection, "SELECT floor(extract(epoch FROM clock_timestamp()))::bigint"));
            case MYSQL -> Long.parseLong(Dialect.value(connection, "SELECT UNIX_TIMESTAMP()"));
            case OTHER -> Instant.now().getEpochSecond();
        };
    }

    /** False unless the record is still {@code last}, which is null for none. A second insert throws. */
    public boolean write(Connection connection, String run, String payee, TransferRow last, TransferRow row,
            boolean isOutdated) throws SQLException {
        List<String> columns = FIELDS.subList(0, isOutdated ? FIELDS.indexOf("currency") : FIELDS.size());
        String sql = last == null
                ? "INSERT INTO leasehold_transfer (" + String.join(", ", columns) + ", run, payee) VALUES (?, ?"
                        + ", ?".repeat(columns.size()) + ")"
                : "UPDATE leasehold_transfer SET " + String.join(" = ?, ", columns)
                        + " = ? WHERE run = ? AND payee = ? AND fence = ? AND state = ?";
        Stream<Object> own = Stream.of(row.state().text(), row.amount(), row.fence(), row.keyNumber(), row.sends(),
                row.failures(), row.receipt(), row.detail(), row.generation(), row.currency(), row.payment(),
                row.keyedAt(), row.verdictText());
        Object[] values = Stream.concat(own.limit(columns.size()),
                last == null ? Stream.of(run, payee) : Stream.of(run, payee, last.fence(), last.state().text()))
                .toArray();
        return row.equals(last) || Interceptor.exempt(() -> {
            try (PreparedStatement statement = connection.prepareStatement(sql)) {
                Dialect.bind(statement, values);
                return statement.executeUpdate() == 1;
            }
        });
    }

    public List<ReturnNotice> readNotices(Connection connection, String run, String payee) throws SQLException {
        return Dialect.query(connection, "SELECT payment, receipt, reason, noticed_by, sequel FROM leasehold_return "
                + "WHERE run = ? AND payee = ? ORDER BY payment, receipt", run, payee).stream()
                .map(row -> new ReturnNotice(Integer.parseInt(row.get(0)), row.get(1), row.get(2), row.get(3) != null,
                        row.get(4) == null ? TransferState.RETURNED : stateOf(row.get(4)))).toList();
    }

    /**
     * The name and the payment of each transfer, in any period, that has had this id. It reads both tables whole. A
     * disputed record has the id of its previous payment.
     */
    public Map<String, Integer> findPayments(Connection connection, String receipt) throws SQLException {
        String query = "SELECT run, payee, CASE state WHEN 'disputed' THEN payment - 1 ELSE payment END "
                + "FROM leasehold_transfer WHERE receipt = ? AND state IN ('sent', 'confirmed', 'disputed') "
                + "UNION SELECT run, payee, payment FROM leasehold_return WHERE receipt = ?";
        String noticeId = Wire.reason(receipt, TransferRow.NOTICE_ID_CHARACTERS);
        Map<String, Integer> payments = new HashMap<>();
        for (List<String> row : Dialect.query(connection, query, receipt, noticeId)) {
            payments.merge(row.get(0) + "/" + row.get(1), Integer.valueOf(row.get(2)), Math::max);
        }
        return payments;
    }

    public void addNotice(Connection connection, String run, String payee, ReturnNotice notice) throws SQLException {
        Dialect.query(connection, "UPDATE leasehold_transfer SET noticed = 1 WHERE run = ? AND payee = ?", run, payee);
        Dialect.query(connection, "INSERT INTO leasehold_return (run, payee, payment, receipt, reason) "
                + "VALUES (?, ?, ?, ?, ?)" + switch (Dialect.of(connection)) {
                    case POSTGRESQL -> " ON CONFLICT DO NOTHING";
                    case MYSQL -> " ON DUPLICATE KEY UPDATE reason = reason";
                    case OTHER -> "";
                }, run, payee, notice.payment(), notice.receipt(), notice.reason());
    }

    private static TransferRow rowOf(Map<String, String> row) {
        String verdict = row.get("verdict");
        return new TransferRow(stateOf(row.get("state")), row.get("amount"), Long.parseLong(row.get("fence")),
                Integer.parseInt(row.get("key_number")), Integer.parseInt(row.get("sends")),
                Integer.parseInt(row.get("failures")), row.get("receipt"), row.get("detail"),
                Long.parseLong(row.get("generation")), row.get("currency"),
                Integer.parseInt(row.getOrDefault("payment", "1")),
                row.get("keyed_at") == null ? null : Long.valueOf(row.get("keyed_at")),
                verdict == null ? null : TransferState.Verdict.valueOf(verdict.toUpperCase(Locale.ROOT)));
    }

    private static TransferState stateOf(String text) {
        return TransferState.valueOf(text.toUpperCase(Locale.ROOT));
    }

    private static Object[] join(String run, String seal, List<?> more) {
        return Stream.concat(Stream.of(run, seal), more.stream()).toArray();
    }

    private static List<String> firsts(List<List<String>> rows) {
        return rows.stream().map(row -> row.get(0)).toList();
    }
}
