package leasehold.internal.job.period;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.Stream;
import leasehold.BasisChangedException;
import leasehold.Lease;
import leasehold.internal.job.checks.BasisDigests;
import leasehold.internal.job.checks.PaidMarksCheck;
import leasehold.internal.job.checks.Readiness;
import leasehold.internal.job.chunks.ChunkLoop;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.job.rules.PeriodDecision;
import leasehold.internal.job.rules.PeriodDecision.Action;
import leasehold.internal.job.rules.PeriodDecision.Fact;
import leasehold.internal.job.seal.SealFaults;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.HeldPeriod;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/** The transaction that makes a period complete, if its output is there and its checks pass. Its rows are frozen. */
public final class CompletionTransaction {
    /** The name is null if it has none. */
    private record Check(String name, Callable<Boolean> test) {}

    private static final class Rollback extends RuntimeException {}

    private final JobStore history;
    private final Lease lease;
    private final JobSpec declared;
    private final PeriodRecord record;
    private final PeriodFacts findings;
    private final BasisDigests basis;
    private final List<Check> checks = new CopyOnWriteArrayList<>();
    private final Totals totals = new Totals();

    public CompletionTransaction(HeldPeriod held, PeriodFacts findings, BasisDigests basis) {
        history = held.history();
        lease = held.run();
        declared = held.declared();
        record = held.record();
        this.findings = findings;
        this.basis = basis;
    }

    public void addCheck(String name, Callable<Boolean> test) {
        checks.add(new Check(name, Objects.requireNonNull(test)));
    }

    public void addTotal(String name, Callable<? extends Number> sum) {
        totals.add(name, sum);
    }

    /** Whether the code has declared no check and no total. */
    public boolean isEmpty() {
        return checks.isEmpty() && totals.isEmpty();
    }

    /** The codes of what {@code leasectl doctor} reports of the job. */
    private List<String> findLacks() {
        List<String> codes = new ArrayList<>();
        if (!declared.output().isDeclared() && !findings.canDiscard() && declared.after() == null) {
            Link.LOG.info(Say.NO_OUTPUT.of(history.job()));
            codes.add(Say.NO_OUTPUT.code());
        }
        if (declared.sealing() != null && checks.isEmpty()) {
            Link.LOG.info(Say.NO_CHECK.of(history.job()));
            codes.add(Say.NO_CHECK.code());
        }
        if (record.sumNotes().uncompared() && declared.onlyWatches()) {
            Link.LOG.info(Say.UNCOMPARED_COMMITS.of(history.job()));
            codes.add(Say.UNCOMPARED_COMMITS.code());
        }
        if (declared.release() == null && TableUsage.isUnseen(history.job())) {
            codes.add(Say.TABLES_UNSEEN.code());
        }
        return codes;
    }

    /** The period has the state {@code passed} if this returns FINISH. */
    public PeriodDecision decide(Map<String, Long> latest, RowState.Period passed, List<String> doubts) {
        JobRow[] complete = {null};
        try {
            ChunkLoop.transact(history, lease, (open, scope) -> {
                Map<String, Long> counts = inspect(open.connection(), latest);
                // Before the checks and totals, so that no edit which they have missed is sealed.
                Plan sealed = declared.sealing() == null ? record.plan() : seal(open.connection());
                for (int i = 0; i < checks.size() && mayFinish(); i++) {
                    findings.note(Fact.REFUTED, findFailure(checks.get(i)));
                }
                if (!mayFinish()) {
                    throw new Rollback();
                }
                Map<String, String> sums = totals.compute();
                open.flush();
                Plan plan = sealed.with("rows", counts).with("totals", sums).withAny("lacks", findLacks())
                        .with("watched", basis.toCompareLater(record.period.basis()));
                List<String> found = new ArrayList<>(doubts);
                if (declared.sealing() != null) {
                    found.addAll(history.backend().redoCheck().findDoubts(open.connection(), history, plan));
                    plan = plan.withAny("marks_lost", PaidMarksCheck.describeLoss(open.connection(), history, plan));
                }
                plan = plan.withAny("doubts", listDoubts(plan, found));
                if (declared.release() != null) {
                    plan.json().setAll(declared.release().conclude(open.connection(), declared.period().name()));
                }
                complete[0] = history.replace(open.connection(), JobStore.PERIOD, record.period,
                        record.period.next(passed, plan.text()));
                scope.mustCompare = true;
            });
            record.period = complete[0];
        } catch (Rollback refused) {
            if (findings.facts.contains(Fact.REFUTED)) {
                compareBasis();
            }
        }
        return PeriodDecision.atEnd(findings.facts);
    }

    /** A fault stops only the release, because the rows themselves may be right. */
    private Plan seal(Connection connection) throws SQLException {
        var sealed = new SealedRows(connection, history.run(), declared.sealing(), declared.output());
        String fault = SealFaults.find(sealed);
        if (fault != null) {
            Link.LOG.error(Say.UNSENDABLE.of(lease + " cannot be released, because it", fault));
        }
        return record.plan().with("seal", sealed.digest(sealed.amounts())).with("seal_checked", true)
                .withAny("unsendable", fault);
    }

    private static List<String> listDoubts(Plan plan, List<String> found) {
        return Stream.of(plan.texts("doubts"), plan.texts("input"), found,
                plan.isBlind() ? List.of(Say.BLIND_START_OVER.of()) : List.<String>of()).flatMap(List::stream)
                .map(doubt -> Wire.reason(doubt, Wire.REASON_CHARACTERS)).distinct().toList();
    }

    private boolean mayFinish() {
        return PeriodDecision.atEnd(findings.facts).is(Action.FINISH);
    }

    private Map<String, Long> inspect(Connection connection, Map<String, Long> latest) throws SQLException {
        Map<String, Long> counts = declared.output().count(connection);
        findings.noteCounts(record.sumNotes(), latest, counts);
        String first = counts.keySet().stream().findFirst().orElse(null);
        if (first != null && counts.get(first) <= record.plan().reversed().getOrDefault(first, 0L)
                && !declared.allowsEmpty()) {
            findings.note(Fact.EMPTY, "it ended without a row in " + first + "; if that is right, set allowEmpty or "
                    + "close the period");
        }
        if (declared.after() != null) {
            JobRow earlier = history.table().read(connection, declared.afterRun()).get(JobStore.PERIOD);
            if (!basis.afterDigest.equals(Readiness.of(declared.after(), earlier).afterDigest())) {
                findings.note(Fact.UNREADY, Say.EARLIER_STARTED_OVER.of(declared.after()));
            }
        }
        return counts;
    }

    private static String findFailure(Check check) throws Exception {
        String failure = (check.name == null ? "its check" : "its check '" + check.name + "'") + " failed";
        try {
            return check.test.call() ? null : failure;
        } catch (AssertionError error) {
            return error.getMessage() == null ? failure : failure + ": " + error.getMessage();
        }
    }

    /** A check that has read other rows than the chunks did says nothing about them. Only a write compares. */
    private void compareBasis() {
        JobRow same = record.period.next(RowState.Period.WORKING);
        try {
            ChunkLoop.transact(history, lease, (open, scope) -> {
                history.replace(open.connection(), JobStore.PERIOD, record.period, same);
                scope.mustCompare = true;
            });
            record.period = same;
        } catch (BasisChangedException changed) {
            findings.note(Fact.CHANGED, "what it reads changed before its check");
        }
    }
}
