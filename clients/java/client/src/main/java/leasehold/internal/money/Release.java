package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import leasehold.JobPeriod;
import leasehold.NotCommittedException;
import leasehold.Outbox;
import leasehold.internal.job.checks.BasisDigests;
import leasehold.internal.job.checks.Readiness;
import leasehold.internal.job.spec.ReleaseHooks;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.money.TransferTables.Due;
import leasehold.internal.text.Messages;

/**
 * The job that sends another job's sealed period. It has two steps: it copies the sealed amounts, and then enqueues
 * one transfer for each payee. {@link ReleasePreparation} comes before it, and {@link ReleaseApproval} says when a
 * period may begin.
 *
 * @param releaseJob the store of this job, whose run is {@code kind/job}
 * @param sealedJob the store of the job whose periods it sends
 */
public record Release(JobStore releaseJob, JobStore sealedJob, Outbox outbox, String transferKind,
        TransferTables tables, ReleaseApproval approval) implements ReleaseHooks {
    /** The total has this name if the seal has no currencies. */
    private static final String ONLY_TOTAL = "amount";

    /** This is the job's code, which each attempt at a period calls. */
    public void work(JobPeriod job) {
        job.onStartOver(() -> { }); // Nothing needs discarding, because a transfer that is enqueued twice is sent once.
        Set<String> comparedSeals = new HashSet<>();
        job.step("copy", () -> {
            SealedCopy copy = openCopy(job.connection(), job.period());
            var row = new ApprovalRow(job.connection(), copy.sealedPeriod());
            if (!row.markReleased(job.connection(), copy.plan().seal(), approval.seenCounts().get(job.period()))) {
                throw new NotCommittedException(Messages.APPROVAL_WITHDRAWN.of(copy.run()), null);
            }
            copy.create(comparedSeals);
        });
        job.inChunks("enqueue", "", after -> {
            SealedCopy copy = openCopy(job.connection(), job.period());
            copy.compareIfUnchecked(comparedSeals);
            return enqueuePage(copy, after);
        });
    }

    @Override
    public String findObstacle(String period) {
        return approval.findObstacle(sealedJob.ofPeriod(period));
    }

    @Override
    public Summary summarize(Connection connection, String period) throws SQLException {
        SealedCopy copy = openCopy(connection, period);
        Map<String, BigDecimal> totals = new TreeMap<>();
        if (!copy.plan().hasCurrency()) {
            totals.put(ONLY_TOTAL, BigDecimal.ZERO);
        }
        long count = 0;
        String lastKey = null;
        for (List<Due> page = copy.readPage(""); !page.isEmpty(); page = copy.readPage(lastKey)) {
            for (Due due : page) {
                lastKey = due.payee();
                if (!TransferNames.isZero(due.amount())) {
                    count++;
                    String name = Objects.toString(copy.currencyOf(due), ONLY_TOTAL);
                    totals.merge(name, new BigDecimal(due.amount()), BigDecimal::add);
                }
            }
        }
        return new Summary(transferKind, copy.run() + "/", lastKey, count, totals);
    }

    /**
     * Enqueues the page after that key, and returns the page's last key, or null at the end.
     *
     * <p>A payee who has been paid the same amount is left out, and so is never shown as waiting. The exception is the
     * last payee of the whole list, whose arrival shows the coordinator that the outbox has sent all transfers.
     */
    private String enqueuePage(SealedCopy copy, String after) throws SQLException {
        List<Due> page = copy.readPage(after);
        if (page.isEmpty()) {
            return null;
        }
        Connection connection = copy.connection();
        Due last = page.get(page.size() - 1);
        Set<Due> paid = Set.copyOf(tables.readSent(connection, copy.run(), page.get(0).payee(), last.payee()));
        Map<String, JsonNode> payloads = new HashMap<>();
        for (Due due : page.subList(0, page.size() - 1)) {
            if (!paid.contains(due)) {
                payloads.put(copy.nameOf(due), copy.payloadOf(due));
            }
        }
        if (!payloads.isEmpty()) {
            outbox.table().storeEach(connection, transferKind, payloads);
        }
        if (!paid.contains(last) || copy.readPage(last.payee()).isEmpty()) {
            outbox.enqueue(connection, copy.nameOf(last), copy.payloadOf(last), Duration.ZERO);
        }
        return last.payee();
    }

    /** Throws unless the sealed period is still the result that was approved for this attempt, with a usable seal. */
    private SealedCopy openCopy(Connection connection, String period) throws SQLException {
        String releaseRun = releaseJob.ofPeriod(period).run();
        JobStore sealedPeriod = sealedJob.ofPeriod(period);
        String sealedRun = sealedPeriod.run();
        Map<String, JobRow> rows = releaseJob.table().readPeriods(connection, List.of(releaseRun, sealedRun));
        if (!isBasedOn(rows.get(releaseRun), rows.get(sealedRun))) {
            throw new NotCommittedException(Messages.REDONE_IN_RELEASE.of(sealedRun), null);
        }
        Plan plan = Plan.of(rows.get(sealedRun));
        SealedLists.requireSeal(sealedRun, plan);
        SealedLists.requireNoFault(sealedRun, plan.sealFault());
        return new SealedCopy(connection, tables, sealedPeriod, plan);
    }

    /** Tells whether the release began from the sealed period's present finish. Either row may be null. */
    static boolean isBasedOn(JobRow release, JobRow sealed) {
        String digest = Readiness.digestOfFinish(sealed);
        return release != null && digest != null && BasisDigests.digestsIn(release.basis()).contains(digest);
    }
}
