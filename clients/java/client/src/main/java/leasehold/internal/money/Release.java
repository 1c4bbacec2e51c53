package leasehold.internal.money;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Predicate;
import leasehold.JobPeriod;
import leasehold.LeaseException;
import leasehold.NotCommittedException;
import leasehold.Outbox;
import leasehold.PeriodResult;
import leasehold.UnsendableException;
import leasehold.internal.basis.Query;
import leasehold.internal.jdbc.Dialect;
import leasehold.internal.jdbc.OutboxTable;
import leasehold.internal.job.EarlyFailureReporter;
import leasehold.internal.job.checks.BasisDigests;
import leasehold.internal.job.checks.Readiness;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.output.OutputEntry;
import leasehold.internal.job.seal.SealFaults;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.spec.ReleaseHooks;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Wire;
import leasehold.internal.money.TransferTables.Due;
import leasehold.internal.text.Message;
import leasehold.internal.text.Say;

/**
 * The job that copies another's sealed amounts, and enqueues one transfer for each payee.
 *
 * @param own the history of {@code kind/job}
 * @param earlier that of the sealed job
 * @param to the kind of the transfers, which is that of the outbox
 * @param aboutEarlier reports on the sealed job's periods
 */
public record Release(JobStore own, JobStore earlier, String to, Outbox outbox, Predicate<PeriodResult> approved,
        Reporter aboutEarlier, TransferTables tables) implements ReleaseHooks {
    private interface Pages {
        void take(List<Due> page) throws SQLException;
    }

    /** Throws in a copy of the database, whose outbox is held, before the coordinator hears of it. */
    public void prepare(EarlyFailureReporter unheard) {
        try {
            own.transact(null, open -> own.backend().outboxTable().lockSent(open.connection(), to, List.of()));
        } catch (LeaseException error) {
            if (Dialect.isDenied(error.getCause())) {
                throw new LeaseException(Say.OUTBOX_DENIED.of(own.run(), error.getMessage()), error);
            }
            if (!(error.getCause() instanceof SQLException cause && OutboxTable.HELD.equals(cause.getSQLState()))) {
                throw error;
            }
            unheard.hear();
            throw new LeaseException(Say.OUTBOX_HELD.of(own.run(), to), error);
        }
        createTables();
        if (own.readOrCreate() != null) {
            reopenRedone();
        }
    }

    public void work(JobPeriod job) {
        job.onStartOver(() -> { }); // a transfer that is enqueued twice is sent once
        Set<String> compared = new HashSet<>(); // the seals that this attempt has compared with their rows
        job.step("copy", () -> copy(job.connection(), job.period(), compared));
        job.inChunks("enqueue", "", after -> enqueue(job.connection(), job.period(), after, compared));
    }

    /** A period without a usable seal is ready to fail, and needs no approval. */
    @Override
    public String findObstacle(String period) {
        Plan plan = Plan.of(earlier.of(runOf(period)).readPeriod());
        if (plan.seal() == null || plan.sealFault() != null) {
            return null;
        }
        String lateDoubt = findLateDoubt(period, plan);
        if (lateDoubt != null) {
            return lateDoubt;
        }
        PeriodResult result = plan.toResult(period);
        if (!result.doubts().isEmpty() && !aboutEarlier.report(period, null, null).has("doubts_dismissed_by")) {
            return Say.RELEASE_IN_DOUBT.of(runOf(period));
        }
        return approved.test(result) ? null : Say.AWAITING_APPROVAL.of(runOf(period), plan.seal());
    }

    /** A payment may have been recorded since the redo finished, or an older client may have finished it. */
    private String findLateDoubt(String period, Plan plan) {
        List<String> doubts = new ArrayList<>();
        own.transact(null, open -> doubts.addAll(
                own.backend().redoCheck().findDoubts(open.connection(), earlier.of(runOf(period)), plan)));
        List<String> knownCodes = plan.toResult(period).doubts().stream().map(Message::codeOf).toList();
        doubts.removeIf(doubt -> knownCodes.contains(Message.codeOf(doubt)));
        if (doubts.isEmpty()) {
            return null;
        }
        String reason = Say.REDO_IN_DOUBT.of(doubts.get(0));
        if (!aboutEarlier.report(period, Reporter.Code.BLOCKED, reason).has("doubts_dismissed_by")) {
            return Message.extend(Say.RELEASE_IN_DOUBT.of(runOf(period)), "; " + Message.withoutCode(reason));
        }
        aboutEarlier.report(period, null, null); // This takes the report back.
        return null;
    }

    @Override
    public ObjectNode conclude(Connection connection, String period) throws SQLException {
        ObjectNode transfers = Wire.object().put("kind", to).put("prefix", runOf(period) + "/");
        Plan plan = requireEarlier(connection, period);
        long[] count = {0};
        Map<String, BigDecimal> totals =
                new TreeMap<>(plan.hasCurrency() ? Map.of() : Map.of("amount", BigDecimal.ZERO));
        forEachPage(connection, runOf(period), plan.seal(), page -> {
            for (Due due : page.stream().filter(one -> !TransferNames.isZero(one.amount())).toList()) {
                count[0]++;
                totals.merge(Objects.toString(TransferNames.currencyOf(due.payee(), plan), "amount"),
                        new BigDecimal(due.amount()), BigDecimal::add);
            }
            transfers.put("last", page.get(page.size() - 1).payee());
        });
        ObjectNode members = Wire.object().set("transfers", transfers.put("count", count[0]));
        ObjectNode texts = members.putObject("totals");
        totals.forEach((name, total) -> texts.put(name, total.toPlainString()));
        return members;
    }

    /** One error has all statements, so that a DBA is asked once. Only leasectl apply adds to older tables. */
    private void createTables() {
        List<LeaseException> refusals = new ArrayList<>();
        boolean isNew = true;
        for (String name : List.of("leasehold_due", "leasehold_transfer", "leasehold_return")) {
            try {
                if (isNew && tables().definitions().containsKey(name)) {
                    isNew = own.createTable(name, tables().definitions().get(name)) || name.equals("leasehold_due");
                }
            } catch (LeaseException refusal) {
                refusals.add(refusal);
            }
        }
        if (!refusals.isEmpty()) {
            throw new LeaseException(String.join("; ", refusals.stream().map(Throwable::getMessage).toList()),
                    refusals.get(0).getCause());
        }
    }

    /** Makes each released period owed again whose sealed job has finished it anew. */
    private void reopenRedone() {
        Map<String, JobRow> released = new LinkedHashMap<>();
        Map<String, JobRow> sealed = new LinkedHashMap<>();
        own.transact(null, open -> {
            released.putAll(own.table().readFinished(open.connection(), own.run() + "/"));
            sealed.putAll(own.table().readFinished(open.connection(), earlier.run() + "/"));
        });
        released.forEach((period, seen) -> {
            if (sealed.containsKey(period) && !follows(seen, sealed.get(period))) {
                JobStore history = own.of(own.run() + "/" + period);
                JobRow row = history.readPeriod();
                if (Plan.of(row).isRelease() && row.is(RowState.Period.FINISHED) && row.fence() == seen.fence()) {
                    history.writeUnleased(row, row.next(RowState.Period.MUST_START_OVER));
                }
            }
        });
    }

    /** The copy is checked, not the output, so no edit can come between the check and a transfer. */
    private void copy(Connection connection, String period, Set<String> compared) throws SQLException {
        String run = runOf(period);
        Plan plan = requireEarlier(connection, period);
        List<String> seals = tables().seals(connection, run);
        if (plan.hasCurrency() && tables().read(connection, run, plan.seal(), "").isOutdated()) {
            throw new LeaseException(Say.RECORD_OUTDATED.of("a seal's currency"));
        }
        if (!seals.contains(plan.seal())) {
            Set<String> currencies = new TreeSet<>();
            compare(connection, period, plan, true);
            compared.add(plan.seal());
            forEachPage(connection, run, plan.seal(), page -> page.forEach(due -> {
                refuseIf(run, SealFaults.describe(due.payee(), 1, due.amount()));
                currencies.add(Objects.toString(TransferNames.currencyOf(due.payee(), plan), ""));
            }));
            note(connection, run, plan, currencies, !seals.isEmpty());
        }
        replaceEarlier(connection, run, plan.seal(), seals);
    }

    /** What outlasts a redo: the payee's column of the first payments, and all currencies. Release 0.6.0 had none. */
    private void note(Connection connection, String run, Plan plan, Set<String> currencies, boolean isRedone)
            throws SQLException {
        String key = TransferNames.releasedOf(run);
        JobRow row = own.table().readPeriods(connection, List.of(key)).get(key);
        JsonNode last = Plan.parse(row);
        last.path("currencies").forEach(one -> currencies.add(one.asText()));
        if (row == null && isRedone) {
            currencies.add("");
        }
        JsonNode first = isRedone && tables().mayHavePaid(connection, run) ? last : plan.json().path("sealing");
        ObjectNode note = Wire.object().put("payee", first.path("payee").textValue()).put("redone", isRedone);
        currencies.forEach(note.putArray("currencies")::add);
        if (!last.path("marked").isEmpty()) {
            note.set("marked", last.get("marked"));
            note.set("marked_since", last.get("marked_since"));
        }
        if (row != null) {
            own.table().delete(connection, key, "");
        }
        own.table().insert(connection, key, "", new JobRow(0, 0, "finished", note.toString(), null, null));
    }

    /** Throws unless the rows can be sent, and are those of the seal. It can make a copy, and compare that. */
    private void compare(Connection connection, String period, Plan plan, boolean copies) throws SQLException {
        String run = runOf(period);
        SealedRows sealed = plan.sealed(connection, run, period);
        refuseIf(run, SealFaults.find(sealed));
        Query amounts = copies ? tables().copy(connection, run, plan.seal(), sealed.amounts()) : sealed.amounts();
        if (!sealed.digest(amounts).equals(plan.seal())) {
            throw new UnsendableException(!plan.isSealChecked() && sealed.isAggregate()
                    ? Say.SEAL_BROKEN_OR_WRONG.of(run, sealed.table) : Say.SEAL_BROKEN.of(run, sealed.table));
        }
    }

    /** A payee whom only an earlier release knew is due 0, so that a Sender finds out whether it was paid. */
    private void replaceEarlier(Connection connection, String run, String seal, List<String> seals)
            throws SQLException {
        for (String other : seals.stream().filter(one -> !one.equals(seal)).toList()) {
            forEachPage(connection, run, other,
                    page -> tables().addMissing(connection, run, seal, page.stream().map(Due::payee).toList()));
            tables().deleteCopy(connection, run, other);
        }
        for (List<String> page = tables().recorded(connection, run, ""); !page.isEmpty();
                page = tables().recorded(connection, run, page.get(page.size() - 1))) {
            tables().addMissing(connection, run, seal, page);
        }
    }

    /**
     * The last payee comes last, so that its arrival shows that the outbox has sent them all. Any other who
     * has been paid the same amount is left out, and so is never shown as waiting.
     */
    private String enqueue(Connection connection, String period, String after, Set<String> compared)
            throws SQLException {
        Plan plan = requireEarlier(connection, period);
        String seal = plan.seal();
        if (!plan.isSealChecked() && compared.add(seal) // release 0.6.0 may have made the copy
                && !OutputEntry.isColumn(plan.sealed(connection, runOf(period), period).amount)) {
            compare(connection, period, plan, false);
        }
        List<Due> page = tables().page(connection, runOf(period), seal, after);
        if (page.isEmpty()) {
            return null;
        }
        Due last = page.get(page.size() - 1);
        Set<Due> sent = Set.copyOf(tables().sent(connection, runOf(period), page.get(0).payee(), last.payee()));
        Map<String, JsonNode> payloads = new HashMap<>();
        page.subList(0, page.size() - 1).stream().filter(due -> !sent.contains(due))
                .forEach(due -> payloads.put(runOf(period) + "/" + due.payee(), payloadOf(due, plan)));
        if (!payloads.isEmpty()) {
            outbox.table().storeEach(connection, to, payloads);
        }
        if (!sent.contains(last) || tables().page(connection, runOf(period), seal, last.payee()).isEmpty()) {
            outbox.enqueue(connection, runOf(period) + "/" + last.payee(), payloadOf(last, plan), Duration.ZERO);
        }
        return last.payee();
    }

    private static JsonNode payloadOf(Due due, Plan plan) {
        String currency = TransferNames.isZero(due.amount()) ? null : TransferNames.currencyOf(due.payee(), plan);
        return TransferNames.payloadOf(due.amount(), plan.seal(), currency);
    }

    private void forEachPage(Connection connection, String run, String seal, Pages pages) throws SQLException {
        for (List<Due> page = tables().page(connection, run, seal, ""); !page.isEmpty();
                page = tables().page(connection, run, seal, page.get(page.size() - 1).payee())) {
            pages.take(page);
        }
    }

    /** The plan of the result that this attempt has found to be ready. Throws unless it has a usable seal. */
    private Plan requireEarlier(Connection connection, String period) throws SQLException {
        String ownRun = own.run() + "/" + period;
        Map<String, JobRow> rows = own.table().readPeriods(connection, List.of(ownRun, runOf(period)));
        if (!follows(rows.get(ownRun), rows.get(runOf(period)))) {
            throw new NotCommittedException(Say.REDONE_IN_RELEASE.of(runOf(period)), null);
        }
        Plan plan = Plan.of(rows.get(runOf(period)));
        if (plan.seal() == null) {
            throw new UnsendableException(Say.UNSEALED.of(runOf(period)));
        }
        refuseIf(runOf(period), plan.sealFault());
        return plan;
    }

    private static boolean follows(JobRow release, JobRow sealed) {
        String digest = Readiness.of("", sealed).afterDigest();
        return release != null && digest != null && BasisDigests.digestsIn(release.basis()).contains(digest);
    }

    static void refuseIf(String run, String fault) {
        if (fault != null) {
            throw new UnsendableException(Say.UNSENDABLE.of(run, fault));
        }
    }

    private String runOf(String period) {
        return earlier.run() + "/" + period;
    }
}
