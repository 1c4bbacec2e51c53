package leasehold;

import java.math.BigDecimal;
import java.sql.Connection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import leasehold.internal.money.ReleasedTables;
import leasehold.internal.money.TransferRow;
import leasehold.internal.money.TransferTables.Due;

/** Reads all transfers of a period from the kit's memory. */
final class MemoryReleases extends ReleasedTables {
    private final MemoryTransfers transfers;

    MemoryReleases(MemoryTransfers transfers) {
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
}
