package leasehold.internal.job.period;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import leasehold.FinalException;
import leasehold.Handler;
import leasehold.HeldException;
import leasehold.JobOutcome;
import leasehold.LeaseException;
import leasehold.Run;
import leasehold.internal.attempt.RunAttempt;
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
import leasehold.internal.text.Say;

/** A call of a job for one period: it finds out whether there is anything to do, and starts the period's run. */
public record PeriodCall(JobStore history, JobSpec declared, Reporter reporter, Shutdown stopping, Supplier<String> holder,
        Function<StartRequest, Run> starter, Function<Run, RunAttempt> attemptOf) {
    /** The payload may be null. {@code givesUp} says which refusals end the wait. */
    public record StartRequest(boolean again, Object payload, Predicate<JsonNode> givesUp,
            boolean prefersFastDigests) {}

    /** One that finds before its first step that it must start over, one that finds it later, and the last. */
    private static final int ATTEMPTS = 3;
    /** A host whose clock is ahead by no more waits, because it may have only this one call. */
    private static final Duration SKEW = Duration.ofSeconds(10);

    /** Ends the wait for the period's own lease once its holder has renewed it. A crashed holder is waited out. */
    private final class Patience implements Predicate<JsonNode> {
        private String seen;

        @Override
        public boolean test(JsonNode result) {
            JsonNode other = result.path("held_by");
            if (stopping.isRequested() || !isOwn(result)) {
                return isStopped(result);
            }
            String term = other.path("fence").asText() + " " + other.path("until").asText();
            seen = seen == null ? term : seen;
            return other.path("holder").asText().equals(holder.get()) || !term.equals(seen);
        }
    }

    public <E extends Exception> JobOutcome execute(Handler<PeriodWork, E> code) throws E {
        JobOutcome outcome = settle(code);
        if (outcome == JobOutcome.STOPPED && !stopping.isRequested()) {
            Link.LOG.warn("{} was cancelled, closed or paused by an operator", history.run());
        } else {
            Link.LOG.info("{}: {}", history.run(), outcome);
        }
        return outcome;
    }

    public JobOutcome reportWaiting(String reason) {
        return outcomeOf(tellWhyItWaits(reason));
    }

    private JsonNode tellWhyItWaits(String reason) {
        Link.LOG.info("{} waits: {}", history.run(), reason);
        return reporter.tryToReport(declared.period().name(), Reporter.Code.WAITING, reason);
    }

    private static JobOutcome outcomeOf(JsonNode answer) {
        return Reporter.isCancelled(answer) ? JobOutcome.STOPPED : JobOutcome.NOT_READY;
    }

    private <E extends Exception> JobOutcome settle(Handler<PeriodWork, E> code) throws E {
        PeriodAttempt earlier = null;
        for (int count = 0; count < ATTEMPTS; count++) {
            Map<String, JobRow> rows = history.readOrCreate();
            JobOutcome outcome = decideEarly(new PeriodRecord(history, rows == null ? Map.of() : rows));
            if (outcome != null) {
                return outcome;
            }
            String place = DatabaseIdentity.find(history);
            PeriodAttempt attempt;
            try {
                attempt = start(false, place);
            } catch (HeldException refusal) {
                if (!isOwn(refusal.result()) && !isStopped(refusal.result())) {
                    throw refusal;
                }
                return isStopped(refusal.result()) ? JobOutcome.STOPPED : JobOutcome.ELSEWHERE;
            } catch (FinalException refusal) {
                if (declared.release() == null || !refusal.result().path("state").asText().equals("finished")
                        || history.markFinished()) {
                    return afterEnd(refusal, place);
                }
                attempt = start(true, place); // it has been reopened, or a restore has lost its record
            }
            outcome = attempt.execute(code, rows == null, earlier);
            if (outcome != null) {
                return outcome;
            }
            if (earlier != null && earlier.hasWorked()) {
                break;
            }
            earlier = attempt;
        }
        throw new LeaseException(history.run() + " has not finished: it had to start over twice in one call");
    }

    /** From the record alone, so that a period that waits freezes nothing. Null if it needs an attempt. */
    private JobOutcome decideEarly(PeriodRecord record) {
        if (record.period != null) {
            refuseLeftover();
        }
        if (record.is(RowState.Period.FINISHED)) {
            return JobOutcome.ALREADY_FINISHED;
        }
        if (record.is(RowState.Period.CLOSED) || stopping.isRequested()) {
            return JobOutcome.STOPPED;
        }
        if (record.period == null) {
            checkFormat();
        }
        var findings = new PeriodFacts(record, declared);
        if (!PeriodDecision.atBeginning(findings.facts).is(Action.FINISH)) {
            findings.note(Fact.UNREADY, Readiness.find(history, declared).obstacle());
        }
        PeriodDecision decision = PeriodDecision.atBeginning(findings.facts);
        if (decision.is(Action.WAIT)) {
            JsonNode answer = tellWhyItWaits(findings.explain(decision.cause()));
            // Patience does not help a period that has ended, as when a restore has lost its record and its input.
            return List.of("finished", "failed").contains(answer.path("state").asText()) ? null : outcomeOf(answer);
        }
        if (!declared.hasCalendar() && declared.after() == null) {
            return null;
        }
        JsonNode answer = reporter.report(declared.period().name(), null, null);
        return Reporter.isCancelled(answer) ? JobOutcome.STOPPED
                : answer.has("time") && declared.hasCalendar()
                ? awaitEnd(OffsetDateTime.parse(answer.get("time").asText())) : null;
    }

    /** Null once the coordinator's clock agrees that the period is due. */
    private JobOutcome awaitEnd(OffsetDateTime coordinatorsTime) {
        Duration early = Duration.between(coordinatorsTime, declared.period().end().plus(declared.delay()));
        if (early.compareTo(SKEW) > 0) {
            String reason = Say.CLOCK_AHEAD.of(early.toSeconds());
            Link.LOG.warn("{} does not begin, because {}", history.run(), reason);
            return reportWaiting(reason);
        }
        try {
            Thread.sleep(early.isNegative() ? 0 : early.toMillis() + 1);
            return null;
        } catch (InterruptedException interrupt) {
            Thread.currentThread().interrupt();
            return JobOutcome.STOPPED;
        }
    }

    /** Comes before the period has a record or a lease, because afterwards it cannot get another name. */
    private void checkFormat() {
        String reason = declared.output().findWrongFormat(history);
        if (reason != null) {
            reporter.tryToReport(declared.period().name(), Reporter.Code.BLOCKED, reason);
            throw new LeaseException(reason);
        }
    }

    private void refuseLeftover() {
        if (history.isLeftOver()) {
            reporter.tryToReport(declared.period().name(), Reporter.Code.BLOCKED, Say.RECORD_LEFT_OVER.of());
            throw new LeaseException(history.run() + " did not begin: " + Say.RECORD_LEFT_OVER.of());
        }
    }

    private PeriodAttempt start(boolean again, String place) {
        Object payload = place == null ? null : Wire.object().put("place", place);
        JobRow period = history.read().get(JobStore.PERIOD);
        boolean isFast = declared.prefersFastDigests(period == null ? null : period.basis());
        return new PeriodAttempt(this, starter.apply(new StartRequest(again, payload, new Patience(), isFast)));
    }

    private JobOutcome afterEnd(FinalException refusal, String place) {
        String state = refusal.result().path("state").asText();
        if (state.equals("cancelled")) {
            return JobOutcome.STOPPED;
        }
        if (!state.equals("finished")) {
            throw new LeaseException(Say.NEEDS_OPERATOR.of(history.run()), refusal);
        }
        if (history.markFinished()) {
            return JobOutcome.ALREADY_FINISHED;
        }
        String other = refusal.result().path("place").asText(place);
        throw place == null || place.equals(other) ? start(true, place).disown("has finished")
                : leaveAlone(Say.FINISHED_IN_COPY.of(other, place));
    }

    /** The lease stays finished. The record remembers, because the coordinator forgets it after 30 days. */
    private LeaseException leaveAlone(String reason) {
        history.mark(RowState.Period.MUST_START_OVER);
        reporter.tryToReport(declared.period().name(), Reporter.Code.BLOCKED, reason);
        return new LeaseException(history.run() + " did not begin: " + reason);
    }

    private boolean isStopped(JsonNode refusal) {
        return stopping.isRequested() || refusal.path("reason").asText().equals("paused");
    }

    private boolean isOwn(JsonNode result) {
        return Wire.label(result.path("held_by")).equals(history.run());
    }
}
