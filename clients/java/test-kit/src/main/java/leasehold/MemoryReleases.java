package leasehold;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import leasehold.internal.basis.Query;
import leasehold.internal.job.store.Entry;
import leasehold.internal.job.store.EntryTable.Selection;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PayeeRange;
import leasehold.internal.money.ReleasedTables;
import leasehold.internal.money.TransferRow;
import leasehold.internal.money.TransferState.Bank;
import leasehold.internal.money.TransferTables.Due;

/** Reads all transfers of a period from the kit's memory. */
final class MemoryReleases extends ReleasedTables {
    private static final Map<String, String> COLUMNS = Map.of(
            "due", "run payee amount",
            "account", "run seal payee account",
            "statement", "run payee brought corrections earned paid carried",
            "entry", "job period payee entry_key amount type reason author",
            "transfer", "run payee state amount receipt verdict detail sent_at");

    private final MemoryTransfers transfers;
    private final MemoryEntries entries;
    private final MemoryStatements statements;
    private final MemoryAccounts accounts;

    MemoryReleases(MemoryTransfers transfers, MemoryEntries entries, MemoryStatements statements,
            MemoryAccounts accounts) {
        this.statements = statements;
        this.accounts = accounts;
        this.entries = entries;
        this.transfers = transfers;
    }

    @Override
    public boolean canRead(Connection connection) {
        return true;
    }

    @Override
    public String readSeal(Connection connection, String run) {
        return transfers.readSeal(connection, run);
    }

    @Override
    public Map<String, BigDecimal> readAmounts(Connection connection, String run) {
        Map<String, BigDecimal> amounts = new HashMap<>();
        for (String seal : transfers.readSeals(connection, run)) {
            List<Due> page = transfers.readPage(connection, run, seal, "");
            while (!page.isEmpty()) {
                page.forEach(due -> amounts.put(due.payee(), new BigDecimal(due.amount())));
                page = transfers.readPage(connection, run, seal, page.get(page.size() - 1).payee());
            }
        }
        return amounts;
    }

    @Override
    public Map<String, Recorded> readRecords(Connection connection, String run) {
        Map<String, Recorded> records = new HashMap<>();
        for (String key : transfers.readRecordedPayees(connection, run, "")) {
            TransferRow row = transfers.read(connection, run, "", key).row();
            records.put(key, Recorded.of(row.state(), row.amount(), row.receipt(), row.verdict()));
        }
        return records;
    }

    @Override
    public BigDecimal readPaid(Connection connection, String run, String key) {
        TransferRow row = transfers.read(connection, run, "", key).row();
        boolean isPaid = row != null && row.state().bank == Bank.YES;
        return isPaid && !TransferRow.UNEXPORTED.equals(row.receipt()) ? new BigDecimal(row.amount()) : null;
    }

    /** Has only the rows and columns that the approval page reads. */
    @Override
    public Query table(Connection connection, String name, Map<String, String> values) throws SQLException {
        List<List<String>> rows = new ArrayList<>();
        for (String prefix : List.of("", "previous_")) {
            addRows(connection, name, values.get(prefix + "run"), values.get(prefix + "seal"), rows);
        }
        Query query = ConstantQuery.of(connection, List.of(COLUMNS.get(name).split(" ")), rows);
        return new Query("(" + query.sql() + ")", query.parameters());
    }

    private void addRows(Connection connection, String table, String run, String seal, List<List<String>> rows) {
        switch (table) {
            case "due" -> readAmounts(connection, run)
                    .forEach((payee, amount) -> rows.add(List.of(run, payee, amount.toPlainString())));
            case "account" -> accounts.marksOf(seal)
                    .forEach((payee, mark) -> rows.add(List.of(run, seal, payee, mark)));
            case "statement" -> statements.read(connection, run, PayeeRange.ALL).forEach(row -> rows.add(List.of(
                    run, row.payee(), row.brought(), row.corrections(), row.earned(), row.paid(), row.carried())));
            case "entry" -> {
                String job = run.substring(0, run.lastIndexOf('/'));
                String period = run.substring(job.length() + 1);
                for (Entry entry : entries.read(connection, job, Selection.TAKEN, period, PayeeRange.ALL)) {
                    rows.add(List.of(job, period, entry.payee(), entry.key(), entry.amount().toPlainString(),
                            entry.type().name().toLowerCase(Locale.ROOT), entry.reason(), entry.author()));
                }
            }
            default -> {
                for (String payee : transfers.readRecordedPayees(connection, run, "")) {
                    TransferRow row = transfers.read(connection, run, "", payee).row();
                    rows.add(Arrays.asList(run, payee, row.state().name().toLowerCase(Locale.ROOT), row.amount(),
                            row.receipt(), row.verdict(), row.detail(), row.stamp().sentAt()));
                }
            }
        }
    }

    /** This does what {@link leasehold.internal.job.store.SharedSql#DIFFERENCES} does in a database. */
    @Override
    public Query differences(Connection connection, JobStore period, String seal, boolean onlyOverpaid)
            throws SQLException {
        Map<String, BigDecimal> amounts = readAmounts(connection, period.run());
        List<List<String>> rows = new ArrayList<>();
        for (String payee : transfers.readRecordedPayees(connection, period.run(), "")) {
            TransferRow recorded = transfers.read(connection, period.run(), seal, payee).row();
            BigDecimal due = amounts.getOrDefault(payee, BigDecimal.ZERO);
            BigDecimal booked = entries.sumDifferences(period.job(), period.periodName(), payee);
            boolean isPaid = recorded.state().bank == Bank.YES && !TransferRow.UNEXPORTED.equals(recorded.receipt());
            BigDecimal unpaid = isPaid ? due.subtract(new BigDecimal(recorded.amount())) : BigDecimal.ZERO;
            int sign = unpaid.compareTo(booked);
            if (recorded.state().bank != Bank.MAYBE && (onlyOverpaid ? sign < 0 : sign != 0)) {
                String paid = isPaid ? recorded.amount() : "";
                rows.add(List.of(payee, due.toPlainString(), paid, booked.toPlainString()));
            }
        }
        return ConstantQuery.of(connection, List.of("payee", "due", "paid", "booked"), rows);
    }
}
