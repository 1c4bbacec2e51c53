package leasehold.internal.money;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import leasehold.ReleasePreview;
import leasehold.SealedList;
import leasehold.SealedList.Payment;
import leasehold.UnsendableException;
import leasehold.internal.basis.Query;
import leasehold.internal.job.seal.SealFaults;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.money.TransferTables.Due;
import leasehold.internal.text.Messages;

/** Reads whom a sealed period pays, for the person who approves it. */
public final class SealedLists {
    private SealedLists() {}

    /** Returns null unless the period has finished. */
    public static SealedList read(JobStore job, ReleasedTables tables, String period) {
        Plan plan = job.readFinishedPlan(period);
        if (plan == null) {
            return null;
        }
        JobStore store = job.ofPeriod(period);
        requireSeal(store.run(), plan);
        requireNoFault(store.run(), plan.sealFault());
        List<Due> list = new ArrayList<>();
        ReleasePreview preview = job.query(connection -> {
            list.addAll(readCompared(connection, store, plan));
            var released = new ReleasedPeriod(connection, store, tables);
            return released.readSeal() == null ? null : TransferBalance.previewOf(released.readBalances(plan, list));
        });
        list.sort(Comparator.comparing(Due::payee));
        List<Payment> all = list.stream().map(due -> paymentOf(store.run(), plan, due)).toList();
        List<Payment> positives = all.stream().filter(payment -> payment.amount().signum() > 0).toList();
        List<Payment> negatives = all.stream().filter(payment -> payment.amount().signum() < 0).toList();
        List<String> doubts = plan.toResult(period).doubts();
        return new SealedList(period, plan.seal(), positives, negatives, preview, doubts, warningsOf(job, plan));
    }

    static List<String> warningsOf(JobStore job, Plan plan) {
        List<String> warnings = new ArrayList<>(plan.late().toWarnings());
        if (plan.olderVersion() != null) {
            warnings.add(plan.olderVersion().toString());
        }
        if (plan.hasUncomparedCommits()) {
            warnings.add(Messages.UNCOMPARED_COMMITS.of(job.run()));
        }
        return List.copyOf(warnings);
    }

    static void requireSeal(String run, Plan plan) {
        if (plan.seal() == null) {
            throw Messages.UNSEALED.reason(run).toException(UnsendableException::new);
        }
    }

    /** Throws unless the fault, which comes from {@link SealFaults}, is null. */
    static void requireNoFault(String run, String fault) {
        if (fault != null) {
            throw Messages.UNSENDABLE.reason(run, fault).toException(UnsendableException::new);
        }
    }

    /** The rows are in no snapshot, so they are compared with the seal both before and after they are read. */
    private static List<Due> readCompared(Connection connection, JobStore store, Plan plan) throws SQLException {
        SealedRows rows = plan.sealedRows(connection, store);
        requireNoFault(store.run(), SealFaults.find(rows));
        Query amounts = rows.amounts();
        String before = rows.digest(amounts);
        List<Due> list = Due.readAll(connection, amounts);
        if (!before.equals(plan.seal()) || !before.equals(rows.digest(amounts))) {
            throw Messages.SEAL_BROKEN.reason(store.run(), rows.table).toException(UnsendableException::new);
        }
        list.forEach(due -> requireNoFault(store.run(), due.findFault()));
        return list;
    }

    private static Payment paymentOf(String run, Plan plan, Due due) {
        String currency = TransferNames.currencyOf(due.payee(), plan);
        String payee = TransferNames.payeeOf(due.payee(), currency);
        return new Payment(run + "/" + due.payee(), payee, new BigDecimal(due.amount()), currency);
    }
}
