package leasehold;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import leasehold.internal.basis.Query;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.money.ReleasedTables;
import leasehold.internal.money.TransferRow;
import leasehold.internal.money.TransferState.Bank;
import leasehold.internal.money.TransferTables.Due;

/** Reads all transfers of a period from the kit's memory. */
final class MemoryReleases extends ReleasedTables {
    private final MemoryTransfers transfers;
    private final MemoryEntries entries;

    MemoryReleases(MemoryTransfers transfers, MemoryEntries entries) {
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
            records.put(key, new Recorded(row.state(), new BigDecimal(row.amount())));
        }
        return records;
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
