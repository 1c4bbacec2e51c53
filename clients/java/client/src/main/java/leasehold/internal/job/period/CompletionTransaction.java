package leasehold.internal.job.period;

import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.IntStream;
import leasehold.BasisChangedException;
import leasehold.internal.basis.Query;
import leasehold.internal.job.books.PeriodBooks;
import leasehold.internal.job.checks.ContradictionCheck;
import leasehold.internal.job.checks.PaidMarksCheck;
import leasehold.internal.job.checks.Readiness;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.rules.PeriodDecision;
import leasehold.internal.job.rules.PeriodDecision.Action;
import leasehold.internal.job.rules.PeriodDecision.Fact;
import leasehold.internal.job.seal.SealFaults;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.spec.BasisSpec;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.job.store.TransactionScope;
import leasehold.internal.job.store.Transactions;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** The transaction that counts, seals and checks a period's output, and records the result. Its rows are frozen. */
final class CompletionTransaction {
    /** This rolls the transaction back if the period may not finish. */
    private static final class Refused extends RuntimeException {}

    private final PeriodWork work;
    private final JobStore store;
    private final JobSpec spec;
    private final PeriodRecord record;
    private final PeriodFacts facts;

    CompletionTransaction(PeriodWork work) {
        this.work = work;
        store = work.held.store();
        spec = work.held.spec();
        record = work.held.record();
        facts = work.facts;
    }

    /** If the decision is to finish, the period's row has the result and {@code stateIfPassed}. */
    PeriodDecision run(RowState.Period stateIfPassed, List<Reason> doubts) {
        try {
            record.period = TransactionScope.run(store, work.run(), (transaction, scope) -> {
                Plan result = computeResult(transaction, doubts);
                scope.mustCompare = true;
                JobRow next = record.period.next(stateIfPassed, result.toJson());
                return store.replace(transaction.connection(), JobStore.PERIOD, record.period, next);
            });
        } catch (Refused refused) {
            if (facts.has(Fact.REFUTED)) {
                compareBasis();
            }
        }
        return facts.decideAtEnd();
    }

    private Plan computeResult(Transactions.Open transaction, List<Reason> doubts) throws Exception {
        Connection connection = transaction.connection();
        Map<String, Long> counts = countOutput(connection);
        checkEarlierJob(connection);
        // The seal comes before the checks and totals, so that it covers no edit that they have missed.
        SealedRows sealed = null;
        Plan plan = record.plan();
        if (spec.hasSeal()) {
            sealed = new SealedRows(connection, store.run(), spec.result().sealColumns(), spec.output(), null);
            plan = seal(sealed);
        }
        refuseUnlessFinishing();
        for (int index = 0; index < work.checks.size(); index++) { // A check may declare further checks.
            facts.note(Fact.REFUTED, work.checks.get(index).findFailure());
            refuseUnlessFinishing();
        }
        // The books come after the checks, so that a period which fails them takes no entry.
        if (spec.hasSeal() && plan.sealFault() == null) {
            var books = new PeriodBooks(connection, store);
            plan = books.close(plan, sealed, spec.result().minimums(), spec.result().accountQuery());
            logFault(plan.sealFault());
        }
        Map<String, BigDecimal> totals = work.totals.compute();
        transaction.flush();
        plan = plan.withRowCounts(counts)
                .withTotals(totals)
                .withDoctorCodes(findDoctorCodes());
        plan = work.basis.addToCompareLater(plan, record.period.basis());
        if (spec.hasSeal()) {
            plan = plan.withOutputUse(work.warnings.findOutputUse(work.tables()));
        }
        plan = addDoubts(connection, plan, doubts);
        if (spec.isRelease()) {
            plan = plan.withTransfers(spec.release().summarize(connection, spec.period().name()));
        }
        return plan;
    }

    private void refuseUnlessFinishing() {
        if (!facts.decideAtEnd().is(Action.FINISH)) {
            throw new Refused();
        }
    }

    private Map<String, Long> countOutput(Connection connection) throws SQLException {
        Map<String, Long> expected = work.monitor.latestCounts;
        Map<String, Long> counts = spec.output().count(connection);
        facts.noteCounts(expected, counts);
        if (spec.output().isDeclared() && !spec.result().allowsEmpty()) {
            String first = spec.output().entries().get(0);
            if (counts.get(first) <= record.plan().reversedRows().getOrDefault(first, 0L)) {
                facts.note(Fact.EMPTY, "it ended without a row in " + first + "; if that is right, set allowEmpty or "
                        + "close the period");
            }
        }
        return counts;
    }

    private void checkEarlierJob(Connection connection) throws SQLException {
        if (!spec.hasEarlierJob()) {
            return;
        }
        JobRow earlier = store.table().read(connection, spec.earlierRun()).get(JobStore.PERIOD);
        if (!work.basis.earlierJobDigest.equals(Readiness.digestOfFinish(earlier))) {
            facts.note(Fact.UNREADY, Messages.EARLIER_STARTED_OVER.reason(spec.earlierJob()));
        }
    }

    /** A fault of the sealed list stops only the release, because the rows themselves may be right. */
    private Plan seal(SealedRows rows) throws SQLException {
        String fault = SealFaults.find(rows);
        if (fault == null) {
            fault = SealFaults.findUnpayable(rows, spec.basis().exemptTables());
        }
        logFault(fault);
        return record.plan().withCheckedSeal(rows.digest(rows.amounts()), fault);
    }

    private void logFault(String fault) {
        if (fault != null) {
            Link.LOG.error(Messages.UNSENDABLE.of(work.run() + " cannot be released, because it", fault));
        }
    }

    private Plan addDoubts(Connection connection, Plan plan, List<Reason> ofAttempt) throws SQLException {
        List<Reason> doubts = new ArrayList<>(plan.doubts());
        doubts.addAll(plan.inputDoubts());
        doubts.addAll(ofAttempt);
        doubts.addAll(findContradictions(connection, plan));
        Reason lostMarks = null;
        if (spec.hasSeal()) {
            doubts.addAll(store.hooks().redoCheck().findDoubts(connection, store, plan));
            lostMarks = PaidMarksCheck.findLoss(connection, store, plan);
        }
        if (plan.startedOverBlind()) {
            doubts.add(Messages.BLIND_START_OVER.reason());
        }
        return plan.withLostMarks(lostMarks).withDoubts(doubts);
    }

    /** Returns the codes of what {@code leasectl doctor} reports about the job. */
    private List<String> findDoctorCodes() {
        List<String> codes = new ArrayList<>();
        if (!spec.output().isDeclared() && !facts.canDiscard() && !spec.hasEarlierJob()) {
            Link.LOG.info(Messages.NO_OUTPUT.of(store.job()));
            codes.add(Messages.NO_OUTPUT.code());
        }
        if (spec.hasSeal() && work.checks.isEmpty()) {
            Link.LOG.info(Messages.NO_CHECK.of(store.job()));
            codes.add(Messages.NO_CHECK.code());
        }
        if (record.sumNotes().uncompared() && (spec.basis().onlyWatches() || !findSharedWatches().isEmpty())) {
            Link.LOG.info(Messages.UNCOMPARED_COMMITS.of(store.job()));
            codes.add(Messages.UNCOMPARED_COMMITS.code());
        }
        if (!spec.isRelease() && TableUsage.needsSetUp(store.job())) {
            codes.add(Messages.TABLES_UNSEEN.code());
        }
        return codes;
    }

    private List<Reason> findContradictions(Connection connection, Plan plan) throws SQLException {
        Map<Integer, String> rateSources = new TreeMap<>(Map.of(0, work.basis.labelAt(0)));
        findSharedWatches().forEach(number -> rateSources.put(number + 1, work.basis.labelAt(number + 1)));
        return new ContradictionCheck(connection, store, spec, plan).find(record.period.basis(), rateSources);
    }

    /** Returns the numbers of the watched queries that are the same for each period, as one of rates is. */
    private List<Integer> findSharedWatches() {
        if (spec.hasCalendar()) {
            List<String> keys = spec.basis().watchKeys().get();
            return IntStream.range(0, keys.size()).filter(number -> keys.get(number) == null).boxed().toList();
        }
        List<Query> queries = spec.basis().watches().get();
        return IntStream.range(0, queries.size()).filter(number -> isUnfiltered(queries.get(number))).boxed().toList();
    }

    private static boolean isUnfiltered(Query query) {
        return query.parameters().length == 0 && !BasisSpec.wordsOf(query.sql()).contains("where");
    }

    /**
     * A failed check says nothing about the chunks if the basis has changed since they ran. Only a commit that writes
     * compares the basis, so this rewrites the period's row.
     */
    private void compareBasis() {
        JobRow same = record.period.next(RowState.Period.WORKING);
        try {
            record.period = TransactionScope.run(store, work.run(), (transaction, scope) -> {
                scope.mustCompare = true;
                return store.replace(transaction.connection(), JobStore.PERIOD, record.period, same);
            });
        } catch (BasisChangedException changed) {
            facts.note(Fact.CHANGED, "what it reads changed before its check");
        }
    }
}
