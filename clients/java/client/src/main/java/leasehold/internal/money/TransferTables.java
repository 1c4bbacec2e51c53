package leasehold.internal.money;

import java.sql.Connection;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.ResultSetMetaData;
import java.sql.SQLException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.Inserts;
import leasehold.internal.jdbc.Interceptor;
import leasehold.internal.job.seal.SealFaults;
import leasehold.internal.job.store.JobTable;
import leasehold.internal.job.store.SharedSql;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/**
 * The statements on the tables of transfers, which transfer-record.md describes. A run is that of the sealed job's
 * period, and a payee is a key of {@link TransferNames}. The test kit keeps the rows in memory.
 */
public class TransferTables {
    public static final int PAGE = 1000;
    /** The seal of the first list that a redo has replaced. Its run is that of the release note. */
    public static final String FIRST_LIST = "first";
    static final int RECEIPT_CHARACTERS = 500;
    static final int DETAIL_CHARACTERS = 1000;
    private static final List<String> FIELDS = List.of("state", "amount", "fence", "key_number", "sends", "failures",
            "receipt", "detail", "currency", "payment", "keyed_at", "verdict", "seal", "sent_at", "account");
    private static final String OF_COPY = " FROM leasehold_due WHERE run = ? AND seal = ?";
    private static final String READ = "SELECT t.*, (SELECT amount" + OF_COPY + " AND payee = ?) AS due "
            + "FROM (SELECT 1 AS one) one LEFT JOIN leasehold_transfer t ON t.run = ? AND t.payee = ?";

    /** One entry of a sealed list. The payee is a key of {@link TransferNames}. */
    public record Due(String payee, String amount) {
        static List<Due> readAll(Connection connection, Query query) throws SQLException {
            return readAll(connection, query.sql(), query.parameters());
        }

        static List<Due> readAll(Connection connection, String sql, Object... parameters) throws SQLException {
            List<List<String>> rows = Dialect.query(connection, sql, parameters);
            return rows.stream().map(row -> new Due(row.get(0), row.get(1))).toList();
        }

        /** Returns why this entry cannot be sent, or null. */
        String findFault() {
            return SealFaults.findInEntry(payee, 1, amount);
        }
    }

    /** Returns the columns of each table, by the table's name. */
    public Map<String, String> definitions() {
        return SharedSql.COLUMNS;
    }

    /** Copies the query's payees and amounts. Returns a query that reads the copy. */
    public Query copy(Connection connection, String run, String seal, Query amounts) throws SQLException {
        Dialect.query(connection, "INSERT INTO leasehold_due (run, seal, payee, amount) SELECT ?, ?, sealed.* FROM ("
                + amounts.sql() + ") sealed", parametersOf(run, seal, List.of(amounts.parameters())));
        return new Query("SELECT payee, amount" + OF_COPY, new Object[] {run, seal});
    }

    /** Returns the seals for which the run has a copy. */
    public List<String> readSeals(Connection connection, String run) throws SQLException {
        return firstColumn(Dialect.query(connection, "SELECT DISTINCT seal FROM leasehold_due WHERE run = ?", run));
    }

    /** Returns the page of the copy that follows a payee. */
    public List<Due> readPage(Connection connection, String run, String seal, String after) throws SQLException {
        String query = "SELECT payee, amount" + OF_COPY + " AND payee > ? ORDER BY payee LIMIT " + PAGE;
        return Due.readAll(connection, query, run, seal, after);
    }

    /** Returns the payees in that range who are paid, with the amounts that they have got. */
    public List<Due> readSent(Connection connection, String run, String first, String last) throws SQLException {
        String query = "SELECT payee, amount FROM leasehold_transfer WHERE run = ? AND payee BETWEEN ? AND ? "
                + "AND state = 'sent'";
        return Due.readAll(connection, query, run, first, last);
    }

    /** Returns a page of the payees that have a record. */
    public List<String> readRecordedPayees(Connection connection, String run, String after) throws SQLException {
        String query = "SELECT payee FROM leasehold_transfer WHERE run = ? AND payee > ? ORDER BY payee LIMIT " + PAGE;
        return firstColumn(Dialect.query(connection, query, run, after));
    }

    /** Adds the payees that the copy lacks, with the amount 0. */
    public void addMissing(Connection connection, String run, String seal, List<String> payees) throws SQLException {
        String marks = String.join(", ", Collections.nCopies(payees.size(), "?"));
        String query = "SELECT payee" + OF_COPY + " AND payee IN (" + marks + ")";
        List<String> present = firstColumn(Dialect.query(connection, query, parametersOf(run, seal, payees)));
        for (String payee : payees) {
            if (!present.contains(payee)) {
                Dialect.query(connection, "INSERT INTO leasehold_due (run, seal, payee, amount) VALUES (?, ?, ?, '0')",
                        run, seal, payee);
            }
        }
    }

    /** Stores a copy again, as the {@link #FIRST_LIST}. */
    public void keepAsFirst(Connection connection, String run, String seal, String noteRun) throws SQLException {
        String insert = "INSERT INTO leasehold_due (run, seal, payee, amount) SELECT ?, ?, payee, amount" + OF_COPY;
        Dialect.query(connection, insert, noteRun, FIRST_LIST, run, seal);
    }

    public void deleteCopy(Connection connection, String run, String seal) throws SQLException {
        Dialect.query(connection, "DELETE" + OF_COPY, run, seal);
    }

    /** Returns the seal of the run's copy, or null if it has none. */
    public String readSeal(Connection connection, String run) throws SQLException {
        return Dialect.value(connection, "SELECT min(seal) FROM leasehold_due WHERE run = ?", run);
    }

    /** Tells whether the bank has, or may have, any payment of the run. */
    public boolean mayHavePaid(Connection connection, String run) throws SQLException {
        String states = Stream.of(TransferState.values()).filter(state -> state.bank != TransferState.Bank.NO)
                .map(state -> "'" + state.text() + "'").collect(Collectors.joining(", "));
        return Dialect.value(connection, "SELECT 1 FROM leasehold_transfer WHERE run = ? AND state IN (" + states
                + ") LIMIT 1", run) != null;
    }

    /** Throws if leasehold_transfer is from an older release. Reading any transfer shows that. */
    void requireCurrentTable(Connection connection) throws SQLException {
        read(connection, "", "", "");
    }

    /** The query has a row even without a record, and its columns show whether the table is from an older release. */
    public StoredTransfer read(Connection connection, String run, String seal, String payee) throws SQLException {
        Map<String, String> values = Interceptor.exempt(() -> {
            try (PreparedStatement query = connection.prepareStatement(READ)) {
                Dialect.bind(query, new Object[] {run, seal, payee, run, payee});
                return firstRowByName(query.executeQuery());
            }
        });
        if (!values.containsKey("account")) {
            throw Messages.RECORD_OUTDATED.reason("leasehold_transfer").toException();
        }
        TransferRow row = values.get("state") == null ? null : rowOf(values);
        boolean hasNotices = "1".equals(values.get("noticed"));
        return new StoredTransfer(values.get("due"), row, hasNotices);
    }

    /** Returns the database's time in epoch seconds, so that all hosts use one clock. */
    public long readClock(Connection connection) throws SQLException {
        return switch (Dialect.of(connection)) {
            case POSTGRESQL -> Long.parseLong(
                    Dialect.value(connection, "SELECT floor(extract(epoch FROM clock_timestamp()))::bigint"));
            case MYSQL -> Long.parseLong(Dialect.value(connection, "SELECT UNIX_TIMESTAMP()"));
            case OTHER -> Instant.now().getEpochSecond();
        };
    }

    /**
     * Writes the record, and returns false unless it was still {@code last}. If that is null, the row is inserted,
     * which throws if another attempt was faster.
     */
    public boolean write(Connection connection, String run, String payee, TransferRow last, TransferRow row)
            throws SQLException {
        if (row.equals(last)) {
            return true;
        }
        if (last != null) {
            return update(connection, run, payee, last, row);
        }
        List<Object> values = new ArrayList<>(valuesOf(row));
        Collections.addAll(values, run, payee);
        String insert = "INSERT INTO leasehold_transfer (" + String.join(", ", FIELDS) + ", run, payee) VALUES (?, ?"
                + ", ?".repeat(FIELDS.size()) + ")";
        return JobTable.changeOneRow(connection, insert, values.toArray());
    }

    /** Writes only the columns that differ, because an export changes others, and neither the state nor the fence. */
    private static boolean update(Connection connection, String run, String payee, TransferRow last, TransferRow row)
            throws SQLException {
        List<Object> before = valuesOf(last);
        List<Object> after = valuesOf(row);
        List<String> assignments = new ArrayList<>();
        List<Object> values = new ArrayList<>();
        for (int field = 0; field < FIELDS.size(); field++) {
            if (!Objects.equals(before.get(field), after.get(field))) {
                assignments.add(FIELDS.get(field) + " = ?");
                values.add(after.get(field));
            }
        }
        Collections.addAll(values, run, payee, last.fence(), last.state().text());
        String update = "UPDATE leasehold_transfer SET " + String.join(", ", assignments)
                + " WHERE run = ? AND payee = ? AND fence = ? AND state = ?";
        return JobTable.changeOneRow(connection, update, values.toArray());
    }

    /** Keeps the facts of the record's present payment, before the record goes on with the next one. */
    public void keepReturned(Connection connection, String run, String payee, String time) throws SQLException {
        String columns = "run, payee, payment, amount, receipt, verdict, resolved_by, seal, sent_at, account";
        String insert = "INSERT INTO leasehold_returned (" + columns + ", returned_at) "
                + "SELECT " + columns + ", ? FROM leasehold_transfer WHERE run = ? AND payee = ?";
        Inserts.unlessPresent(connection, insert, "returned_at", time, run, payee);
    }

    public List<ReturnNotice> readNotices(Connection connection, String run, String payee) throws SQLException {
        String query = "SELECT payment, receipt, reason, noticed_by, sequel FROM leasehold_return "
                + "WHERE run = ? AND payee = ? ORDER BY payment, receipt";
        List<ReturnNotice> notices = new ArrayList<>();
        for (List<String> row : Dialect.query(connection, query, run, payee)) {
            boolean isCertain = row.get(3) != null;
            TransferState nextState = row.get(4) == null ? TransferState.RETURNED : stateOf(row.get(4));
            notices.add(new ReturnNotice(Integer.parseInt(row.get(0)), row.get(1), row.get(2), isCertain, nextState));
        }
        return notices;
    }

    /**
     * Returns the name and the payment's number of each transfer, in any period, that has had this id. It reads both
     * tables whole. A disputed record has the id of its previous payment.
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
        String insert = "INSERT INTO leasehold_return (run, payee, payment, receipt, reason) VALUES (?, ?, ?, ?, ?)";
        Inserts.unlessPresent(connection, insert, "reason", run, payee, notice.payment(), notice.receipt(),
                notice.reason());
    }

    private static Map<String, String> firstRowByName(ResultSet rows) throws SQLException {
        Map<String, String> values = new HashMap<>();
        ResultSetMetaData columns = rows.getMetaData();
        if (rows.next()) {
            for (int column = columns.getColumnCount(); column > 0; column--) {
                values.put(columns.getColumnLabel(column).toLowerCase(Locale.ROOT), rows.getString(column));
            }
        }
        return values;
    }

    /** Returns the values in the order of {@link #FIELDS}. */
    private static List<Object> valuesOf(TransferRow row) {
        return Arrays.asList(row.state().text(), row.amount(), row.fence(), row.keyNumber(), row.sends(),
                row.failures(), row.receipt(), row.detail(), row.currency(), row.payment(),
                row.keyedAt(), row.verdict(), row.stamp().seal(), row.stamp().sentAt(), row.stamp().account());
    }

    private static TransferRow rowOf(Map<String, String> values) {
        String keyedAt = values.get("keyed_at");
        return new TransferRow(
                stateOf(values.get("state")),
                values.get("amount"),
                Long.parseLong(values.get("fence")),
                Integer.parseInt(values.get("key_number")),
                Integer.parseInt(values.get("sends")),
                Integer.parseInt(values.get("failures")),
                values.get("receipt"),
                values.get("detail"),
                values.get("currency"),
                Integer.parseInt(values.get("payment")),
                keyedAt == null ? null : Long.valueOf(keyedAt),
                values.get("verdict"),
                new Stamp(values.get("seal"), values.get("sent_at"), values.get("account")));
    }

    private static TransferState stateOf(String text) {
        return TransferState.valueOf(text.toUpperCase(Locale.ROOT));
    }

    private static Object[] parametersOf(String run, String seal, List<?> more) {
        return Stream.concat(Stream.of(run, seal), more.stream()).toArray();
    }

    private static List<String> firstColumn(List<List<String>> rows) {
        return rows.stream().map(row -> row.get(0)).toList();
    }
}
