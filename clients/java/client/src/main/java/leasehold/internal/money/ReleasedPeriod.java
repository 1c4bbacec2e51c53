package leasehold.internal.money;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import leasehold.SealedList.Payment;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.ReleaseNote;
import leasehold.internal.link.Link;
import leasehold.internal.money.ReleasedTables.Recorded;
import leasehold.internal.money.TransferState.Bank;
import leasehold.internal.money.TransferTables.Due;
import leasehold.internal.text.Messages;

/** Reads what the releases of one sealed period have copied and paid, in a connection's open transaction. */
record ReleasedPeriod(Connection connection, JobStore store, ReleasedTables tables) {
    private static final Recorded NO_RECORD = new Recorded(TransferState.UNSENT, BigDecimal.ZERO, false);

    /** Returns the seal of the latest release. It is null if there was none, or if this login may not read it. */
    String readSeal() throws SQLException {
        if (tables.canRead(connection)) {
            return tables.readSeal(connection, store.run());
        }
        if (store.ofReleaseNote().readPeriod(connection) != null) {
            Link.LOG.warn(Messages.TRANSFERS_UNREADABLE.of(store.run()));
        }
        return null;
    }

    boolean hasRecords() throws SQLException {
        return tables.canRead(connection) && !tables.readRecords(connection, store.run()).isEmpty();
    }

    Map<String, BigDecimal> readAmounts() throws SQLException {
        return tables.readAmounts(connection, store.run());
    }

    /** Returns a balance for each transfer that is in the sealed list or has a record, in the order of their keys. */
    List<TransferBalance> readBalances(Plan plan, List<Due> sealedList) throws SQLException {
        Map<String, BigDecimal> sealed = ReleasedTables.amountsByKey(sealedList);
        Map<String, BigDecimal> released = readAmounts();
        Map<String, BigDecimal> kept = tables.readAmounts(connection, store.ofReleaseNote().run());
        Map<String, BigDecimal> first = kept.isEmpty() ? released : kept;
        Map<String, Recorded> records = tables.readRecords(connection, store.run());
        ReleaseNote note = ReleaseNote.of(store.ofReleaseNote().readPeriod(connection));
        Set<String> keys = new TreeSet<>(sealed.keySet());
        keys.addAll(records.keySet());
        List<TransferBalance> balances = new ArrayList<>();
        for (String key : keys) {
            String currency = sealed.containsKey(key) ? TransferNames.currencyOf(key, plan)
                    : TransferNames.releasedCurrencyOf(key, note);
            BigDecimal amount = sealed.getOrDefault(key, BigDecimal.ZERO);
            var payment = new Payment(store.run() + "/" + key, TransferNames.payeeOf(key, currency), amount, currency);
            BigDecimal releasedAmount = released.getOrDefault(key, BigDecimal.ZERO);
            BigDecimal firstAmount = first.getOrDefault(key, BigDecimal.ZERO);
            balances.add(balanceOf(payment, releasedAmount, firstAmount, records.getOrDefault(key, NO_RECORD)));
        }
        return balances;
    }

    private static TransferBalance balanceOf(Payment sealed, BigDecimal released, BigDecimal first, Recorded recorded) {
        BigDecimal amount = recorded.amount();
        if (recorded.state().bank == Bank.MAYBE && amount.signum() == 0) { // A restore has lost the amount.
            amount = released.signum() != 0 ? released : sealed.amount();
        }
        return new TransferBalance(sealed, released, recorded.state(), amount, first, recorded.waitsForFile());
    }
}
