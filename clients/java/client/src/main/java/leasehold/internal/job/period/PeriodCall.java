package leasehold.internal.job.period;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;
import leasehold.FinalException;
import leasehold.Handler;
import leasehold.HeldException;
import leasehold.JobOutcome;
import leasehold.LeaseException;
import leasehold.Run;
import leasehold.internal.job.books.PeriodBooks;
import leasehold.internal.job.checks.PeriodFormatCheck;
import leasehold.internal.job.checks.Readiness;
import leasehold.internal.job.checks.Reporter;
import leasehold.internal.job.chunks.Shutdown;
import leasehold.internal.job.rules.PeriodDecision;
import leasehold.internal.job.rules.PeriodDecision.Action;
import leasehold.internal.job.rules.PeriodDecision.Fact;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.DatabaseIdentity;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PeriodRecord;
import leasehold.internal.job.store.RowState;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/** A call of a job for one period. It finds out whether there is anything to do, and makes the attempts. */
public record PeriodCall(JobStore store, JobSpec spec, Reporter reporter, Shutdown shutdown, RunStarter starter) {
    /** One attempt may find before its first step that it must start over, one may find it later, and one finishes. */
    private static final int ATTEMPTS_MAX = 3;
    /** A host whose clock is ahead by no more than this waits, because it may have only this one call. */
    private static final Duration CLOCK_SKEW_MAX = Duration.ofSeconds(10);

    /** Ends the wait for the period's own lease once its holder has renewed it. A crashed holder is waited out. */
    private final class GivingUp implements Predicate<JsonNode> {
        private String firstTerm;

        @Override
        public boolean test(JsonNode refusal) {
            if (shutdown.isRequested() || !isHeldItself(refusal)) {
                return isStopped(refusal);
            }
            JsonNode lease = refusal.path("held_by");
            String term = lease.path("fence").asText() + " " + lease.path("until").asText();
            if (firstTerm == null) {
                firstTerm = term;
            }
            return lease.path("holder").asText().equals(starter.holder()) || !term.equals(firstTerm);
        }
    }

    public <E extends Exception> JobOutcome execute(Handler<PeriodWork, E> code) throws E {
        JobOutcome outcome = settle(code);
        if (outcome == JobOutcome.STOPPED && !shutdown.isRequested()) {
            Link.LOG.warn("{} was cancelled, closed or paused by an operator", store.run());
        } else {
            Link.LOG.info("{}: {}", store.run(), outcome);
        }
        return outcome;
    }

    String periodName() {
        return spec.period().name();
    }

    JobOutcome reportWaiting(String reason) {
        return outcomeOfWaiting(tellWhyItWaits(reason));
    }

    private <E extends Exception> JobOutcome settle(Handler<PeriodWork, E> code) throws E {
        PeriodAttempt earlier = null;
        for (int count = 0; count < ATTEMPTS_MAX; count++) {
            Map<String, JobRow> rows = store.readOrCreate();
            boolean hasNewTable = rows == null;
            JobOutcome outcome = decideWithoutLease(new PeriodRecord(store, hasNewTable ? Map.of() : rows));
            if (outcome != null) {
                return outcome;
            }
            if (spec.declaresBooks()) {
                store.createTables(store.hooks().bookTables().definitions());
            }
            String database = DatabaseIdentity.find(store);
            PeriodAttempt attempt;
            try {
                attempt = start(database, false);
            } catch (HeldException refusal) {
                return outcomeOfHeldRun(refusal);
            } catch (FinalException refusal) {
                if (!mustReleaseAgain(refusal)) {
                    return outcomeOfEndedRun(refusal, database);
                }
                attempt = start(database, true);
            }
            outcome = attempt.execute(code, hasNewTable, earlier);
            if (outcome != null) {
                return outcome;
            }
            if (earlier != null && earlier.hasWorked()) {
                break;
            }
            earlier = attempt;
        }
        throw new LeaseException(store.run() + " has not finished: it had to start over twice in one call");
    }

    /** Decides from the record, so that a waiting period freezes no rows. Returns null if it needs an attempt. */
    private JobOutcome decideWithoutLease(PeriodRecord record) {
        if (record.period != null && store.isLeftOver()) {
            throw reporter.refuse(periodName(), store.run(), Messages.RECORD_LEFT_OVER.reason());
        }
        if (record.is(RowState.Period.FINISHED)) {
            return JobOutcome.ALREADY_FINISHED;
        }
        if (record.is(RowState.Period.CLOSED) || shutdown.isRequested()) {
            return JobOutcome.STOPPED;
        }
        if (record.period == null) {
            checkFormat();
        }
        var facts = new PeriodFacts(record, spec);
        if (!facts.decideAtBeginning().is(Action.FINISH)) {
            facts.note(Fact.UNREADY, Readiness.findObstacle(store, spec));
        }
        PeriodDecision decision = facts.decideAtBeginning();
        if (decision.is(Action.WAIT)) {
            JsonNode answer = tellWhyItWaits(facts.explain(decision).toString());
            // Waiting does not help a period that has ended, as when a restore has lost its record and its input.
            boolean hasEnded = List.of("finished", "failed").contains(answer.path("state").asText());
            return hasEnded ? null : outcomeOfWaiting(answer);
        }
        return spec.hasCalendar() || spec.hasEarlierJob() ? announce() : null;
    }

    /** Tells the coordinator that nothing holds the period up. Returns null if the answer lets it begin. */
    private JobOutcome announce() {
        JsonNode answer = reporter.reportNoObstacle(periodName());
        if (Reporter.isCancelled(answer)) {
            return outcomeOfCancelled(answer);
        }
        if (answer.has("time") && spec.hasCalendar()) {
            return awaitDueTime(OffsetDateTime.parse(answer.get("time").asText()));
        }
        return null;
    }

    /** Returns null once the coordinator's clock agrees that the period is due. */
    private JobOutcome awaitDueTime(OffsetDateTime coordinatorTime) {
        Duration remaining = Duration.between(coordinatorTime, spec.period().end().plus(spec.schedule().delay()));
        if (remaining.compareTo(CLOCK_SKEW_MAX) > 0) {
            String reason = Messages.CLOCK_AHEAD.of(remaining.toSeconds());
            Link.LOG.warn("{} does not begin, because {}", store.run(), reason);
            return reportWaiting(reason);
        }
        try {
            Thread.sleep(remaining.isNegative() ? 0 : remaining.toMillis() + 1);
            return null;
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
            return JobOutcome.STOPPED;
        }
    }

    /** This comes before the period has a record or a lease, because afterwards it cannot get another name. */
    private void checkFormat() {
        String reason = PeriodFormatCheck.find(store, spec.output());
        if (reason != null) {
            reporter.tryToReport(periodName(), Reporter.Code.BLOCKED, reason);
            throw new LeaseException(reason);
        }
    }

    private PeriodAttempt start(String database, boolean again) {
        Object payload = database == null ? null : Wire.object().put("place", database);
        JobRow period = store.readPeriod();
        boolean prefersFastDigests = spec.prefersFastDigests(period == null ? null : period.basis());
        Run run = starter.start(new RunStarter.Request(again, payload, new GivingUp(), prefersFastDigests));
        return new PeriodAttempt(this, run);
    }

    private JobOutcome outcomeOfHeldRun(HeldException refusal) {
        if (isStopped(refusal.result())) {
            return JobOutcome.STOPPED;
        }
        if (isHeldItself(refusal.result())) {
            return JobOutcome.ELSEWHERE;
        }
        throw refusal;
    }

    /** A finished release runs again if a redo has reopened it, or if a restore has lost its record. */
    private boolean mustReleaseAgain(FinalException refusal) {
        return spec.isRelease() && stateIn(refusal).equals("finished") && !store.markFinished();
    }

    /** The coordinator says that the run has ended. If it has finished, the record must agree. */
    private JobOutcome outcomeOfEndedRun(FinalException refusal, String database) {
        if (stateIn(refusal).equals("cancelled")) {
            return JobOutcome.STOPPED;
        }
        if (!stateIn(refusal).equals("finished")) {
            throw new LeaseException(Messages.NEEDS_OPERATOR.of(store.run()), refusal);
        }
        if (store.markFinished()) {
            return JobOutcome.ALREADY_FINISHED;
        }
        String finishedIn = refusal.result().path("place").asText(database);
        if (database == null || database.equals(finishedIn)) {
            throw start(database, true).refuseLostRecord("has finished");
        }
        // The run stays finished. The record remembers, because the coordinator forgets the run after 30 days.
        store.mark(RowState.Period.MUST_START_OVER);
        throw reporter.refuse(periodName(), store.run(), Messages.FINISHED_IN_COPY.reason(finishedIn, database));
    }

    private JsonNode tellWhyItWaits(String reason) {
        Link.LOG.info("{} waits: {}", store.run(), reason);
        return reporter.tryToReport(periodName(), Reporter.Code.WAITING, reason);
    }

    private JobOutcome outcomeOfWaiting(JsonNode answer) {
        return Reporter.isCancelled(answer) ? outcomeOfCancelled(answer) : JobOutcome.NOT_READY;
    }

    /** An abandoned period pays nobody, so it gives back the balances and the entries that it has taken. */
    private JobOutcome outcomeOfCancelled(JsonNode answer) {
        if (answer.path("code").asText().equals("abandoned")) {
            JobStore sealedPeriod = spec.isRelease() ? store.ofRun(spec.earlierRun()) : store;
            store.transactUnleased(connection -> new PeriodBooks(connection, sealedPeriod).giveBack());
        }
        return JobOutcome.STOPPED;
    }

    private boolean isStopped(JsonNode refusal) {
        return shutdown.isRequested() || refusal.path("reason").asText().equals("paused");
    }

    /** Tells whether the lease in the way is this period's own, and not another run's that has its rows. */
    private boolean isHeldItself(JsonNode refusal) {
        return Wire.label(refusal.path("held_by")).equals(store.run());
    }

    private static String stateIn(FinalException refusal) {
        return refusal.result().path("state").asText();
    }
}
