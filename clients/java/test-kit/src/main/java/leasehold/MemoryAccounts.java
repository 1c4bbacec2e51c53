package leasehold;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.HashMap;
import java.util.Map;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.store.AccountTable;

/** Takes the place of leasehold_approval and leasehold_account. No two runs have the same seal. */
final class MemoryAccounts extends AccountTable {
    private final MemoryRows.Table<String> approversByRun;
    private final MemoryRows.Table<String> marksBySeal;
    private final MemoryRows.Table<String> unconfirmedByJob;

    MemoryAccounts(MemoryRows rows) {
        approversByRun = rows.newTable();
        marksBySeal = rows.newTable();
        unconfirmedByJob = rows.newTable();
    }

    @Override
    public boolean hasApproval(Connection connection, String run, String seal) {
        return approversByRun.of(run).containsKey(seal);
    }

    @Override
    public void addApproval(Connection connection, String run, String seal, String approver, String time) {
        approversByRun.put(run, seal, approver);
    }

    @Override
    public boolean deleteApproval(Connection connection, String run, String seal) {
        boolean hadApproval = hasApproval(connection, run, seal);
        approversByRun.put(run, seal, null);
        return hadApproval;
    }

    @Override
    public String findOtherApprover(Connection connection, String run, String seal) {
        return approversByRun.of(run).entrySet().stream().filter(approval -> !approval.getKey().equals(seal))
                .map(Map.Entry::getValue).findFirst().orElse(null);
    }

    Map<String, String> marksOf(String seal) {
        return seal == null ? Map.of() : marksBySeal.of(seal);
    }

    @Override
    public boolean hasMarks(Connection connection, String run, String seal) {
        return !marksBySeal.of(seal).isEmpty();
    }

    @Override
    public String readMark(Connection connection, String run, String seal, String payee) {
        return marksBySeal.of(seal).getOrDefault(payee, "");
    }

    @Override
    public String replaceMarks(Connection connection, String run, String seal, Query marks) throws SQLException {
        Map<String, String> byPayee = new HashMap<>();
        Dialect.query(connection, marks.sql(), marks.parameters()).forEach(row -> byPayee.put(row.get(0), row.get(1)));
        String repeated = byPayee.keySet().stream()
                .filter(payee -> byPayee.get(payee).equals(REPEATED)).findAny().orElse(null);
        marksBySeal.replaceAll(seal, repeated == null ? byPayee : Map.of());
        return repeated;
    }

    @Override
    public void noteUnconfirmed(Connection connection, String job, String payee, String approved) {
        unconfirmedByJob.put(job, payee, unconfirmedByJob.of(job).getOrDefault(payee, approved));
    }

    @Override
    public void forgetUnconfirmed(Connection connection, String job, String payee) {
        unconfirmedByJob.put(job, payee, null);
    }

    @Override
    public void keepUnconfirmedOut(Connection connection, String job, String run, String seal) {
        unconfirmedByJob.of(job).forEach((payee, mark) -> marksBySeal.put(seal, payee, mark));
    }
}
