package leasehold;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.stream.Stream;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.store.PayeeRange;
import leasehold.internal.job.store.StatementTable;

/** Takes the place of leasehold_statement. It never narrows a range, so each range has all payees. */
final class MemoryStatements extends StatementTable {
    private static final String ZERO = "0";

    private final MemoryRows.Table<Row> byRun;

    MemoryStatements(MemoryRows rows) {
        byRun = rows.newTable();
    }

    @Override
    public boolean exists(Connection connection, String run) {
        return !byRun.of(run).isEmpty();
    }

    @Override
    public Row find(Connection connection, String run, String payee) {
        return byRun.of(run).get(payee);
    }

    @Override
    public List<Row> read(Connection connection, String run, PayeeRange payees) {
        return rowsOf(run).toList();
    }

    @Override
    public List<Row> readBalances(Connection connection, String run, PayeeRange payees) {
        return rowsOf(run).filter(row -> !row.brought().equals(ZERO) || !row.carried().equals(ZERO)).toList();
    }

    @Override
    public PayeeRange narrow(Connection connection, String run, PayeeRange payees) {
        return payees;
    }

    @Override
    public String findEarned(Connection connection, String run, String ending) {
        return rowsOf(run).filter(row -> !row.earned().equals(ZERO) && row.payee().endsWith(ending))
                .map(Row::earned).findFirst().orElse(null);
    }

    @Override
    public String findWithoutCurrency(Connection connection, String run) {
        return rowsOf(run).filter(row -> isPaid(row) || !row.carried().equals(ZERO))
                .map(Row::payee).filter(payee -> !payee.contains("/")).findFirst().orElse(null);
    }

    @Override
    public Query payable(Connection connection, String run) throws SQLException {
        List<List<String>> paid =
                rowsOf(run).filter(MemoryStatements::isPaid).map(row -> List.of(row.payee(), row.paid())).toList();
        return ConstantQuery.of(connection, List.of("sealed_payee", "sealed_amount"), paid);
    }

    @Override
    public Payees findPaid(Connection connection, String run, Query payees) throws SQLException {
        TreeSet<String> paid = new TreeSet<>();
        for (List<String> listed : Dialect.query(connection, payees.sql(), payees.parameters())) {
            Row row = find(connection, run, listed.get(0));
            if (row != null && isPaid(row)) {
                paid.add(row.payee());
            }
        }
        return new Payees(paid.size(), paid.isEmpty() ? null : paid.first());
    }

    @Override
    public Query owing(Connection connection, String run, Query listed, PayeeRange payees) throws SQLException {
        List<List<String>> owing = new ArrayList<>();
        for (List<String> payee : Dialect.query(connection, listed.sql(), listed.parameters())) {
            Row row = find(connection, run, payee.get(0));
            if (row != null && row.carried().startsWith("-")) {
                owing.add(payee);
            }
        }
        return ConstantQuery.of(connection, List.of("payee"), owing);
    }

    @Override
    public void insertEarned(Connection connection, String run, Query earned) throws SQLException {
        Map<String, Row> rows = new HashMap<>();
        for (List<String> listed : Dialect.query(connection, earned.sql(), earned.parameters())) {
            String payee = listed.get(0);
            String amount = listed.get(1);
            rows.put(payee, new Row(payee, ZERO, ZERO, amount, amount, ZERO));
        }
        byRun.replaceAll(run, rows);
    }

    @Override
    public void write(Connection connection, String run, List<Row> rows) {
        rows.forEach(row -> byRun.put(run, row.payee(), row));
    }

    @Override
    public void move(Connection connection, String run, String newRun) {
        byRun.replaceAll(newRun, byRun.of(run));
        delete(connection, run);
    }

    @Override
    public void delete(Connection connection, String run) {
        byRun.replaceAll(run, Map.of());
    }

    private Stream<Row> rowsOf(String run) {
        return byRun.of(run).values().stream();
    }

    private static boolean isPaid(Row row) {
        return !row.paid().equals(ZERO);
    }
}
