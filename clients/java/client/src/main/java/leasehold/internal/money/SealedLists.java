package leasehold.internal.money;

import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import leasehold.ReleasePreview;
import leasehold.SealedList;
import leasehold.UnsendableException;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.job.seal.SealFaults;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.text.Say;

/** Reads whom a sealed period pays. */
public final class SealedLists {
    private SealedLists() {}

    /** Null unless the period has finished. The rows are compared twice, because they are in no snapshot. */
    public static SealedList read(JobStore ofJob, ReleasedTables tables, String period) {
        String run = ofJob.run() + "/" + period;
        Plan plan = ofJob.readFinishedPlan(period);
        if (plan == null) {
            return null;
        }
        if (plan.seal() == null) {
            throw new UnsendableException(Say.UNSEALED.of(run));
        }
        List<List<String>> rows = new ArrayList<>();
        var preview = new AtomicReference<ReleasePreview>();
        ofJob.transact(null, open -> {
            SealedRows sealed = plan.sealed(open.connection(), run, period);
            Release.refuseIf(run, SealFaults.find(sealed));
            Query amounts = sealed.amounts();
            String before = sealed.digest(amounts);
            rows.addAll(Dialect.query(open.connection(), amounts.sql(), amounts.parameters()));
            if (!before.equals(plan.seal()) || !before.equals(sealed.digest(amounts))) {
                throw new UnsendableException(Say.SEAL_BROKEN.of(run, sealed.table));
            }
            rows.forEach(row -> Release.refuseIf(run, SealFaults.describe(row.get(0), 1, row.get(1))));
            var released = new ReleasedPeriod(open.connection(), ofJob.table(), tables, run);
            if (released.readSeal() != null) {
                preview.set(TransferBalance.previewOf(released.readStandings(plan, rows)));
            }
        });
        List<SealedList.Payment> all = rows.stream()
                .sorted(Comparator.comparing(row -> row.get(0))).map(row -> {
                    String currency = TransferNames.currencyOf(row.get(0), plan);
                    return new SealedList.Payment(run + "/" + row.get(0), TransferNames.payeeOf(row.get(0), currency),
                            new BigDecimal(row.get(1)), currency);
                }).toList();
        List<String> warnings = plan.hasUncomparedCommits() ? List.of(Say.UNCOMPARED_COMMITS.of(ofJob.run()))
                : List.of();
        return new SealedList(period, plan.seal(), all.stream().filter(one -> one.amount().signum() > 0).toList(),
                all.stream().filter(one -> one.amount().signum() < 0).toList(), preview.get(),
                plan.toResult(period).doubts(), warnings);
    }
}
