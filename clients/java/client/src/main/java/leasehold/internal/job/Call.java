package leasehold.internal.job;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Map;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import leasehold.FinalException;
import leasehold.Handler;
import leasehold.HeldException;
import leasehold.JobOutcome;
import leasehold.JobPeriod;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.Run;
import leasehold.internal.attempt.Attempt;
import leasehold.internal.attempt.RunAttempt;
import leasehold.internal.link.Link;
import leasehold.internal.link.Wire;

/**
 * A call of a job: it finds out whether there is anything to do, and starts the period's run.
 *
 * @param starter takes whether the start has {@code again}, and which refusals end its wait
 */
public record Call(History history, Supplier<String> holder, BiFunction<Boolean, Predicate<JsonNode>, Run> starter,
        Function<Run, RunAttempt> attemptOf) {
    /** Ends the wait for the period's own lease once its holder has renewed it. A crashed holder is waited out. */
    private final class Patience implements Predicate<JsonNode> {
        private String seen;

        @Override
        public boolean test(JsonNode result) {
            JsonNode other = result.path("held_by");
            if (!isOwn(result)) {
                return result.path("reason").asText().equals("paused");
            }
            String term = other.path("fence").asText() + " " + other.path("until").asText();
            seen = seen == null ? term : seen;
            return other.path("holder").asText().equals(holder.get()) || !term.equals(seen);
        }
    }

    /** For another process than the holder's, which reads no watched query. */
    public static <P> void runPart(History history, Lease lease, Attempt attempt, String part, P start,
            JobPeriod.Chunk<P> work) {
        attempt.pacing = new JobCommits(false, () -> { });
        Row first = history.read().get(part);
        if (first == null || first.fence() != lease.fence()) {
            throw history.lost(lease.fence());
        }
        new Chunks<>(history, lease, part, start, work).run(first, "ended", row -> { });
    }

    public <E extends Exception> JobOutcome execute(Handler<Period, E> code) throws E {
        JobOutcome outcome = attempt(code);
        outcome = outcome != null ? outcome : attempt(code);
        if (outcome == null) {
            throw new LeaseException(history.run() + " has not finished: it had to start over twice in one call");
        }
        if (outcome == JobOutcome.STOPPED) {
            Link.LOG.warn("{} was cancelled or paused by an operator", history.run());
        } else {
            Link.LOG.info("{}: {}", history.run(), outcome);
        }
        return outcome;
    }

    /** Null if another attempt must follow. */
    private <E extends Exception> JobOutcome attempt(Handler<Period, E> code) throws E {
        Map<String, Row> rows = history.readOrCreate();
        if (rows != null && !rows.isEmpty()) {
            history.refuseLeftover();
        }
        if (rows != null && rows.containsKey(History.PERIOD) && rows.get(History.PERIOD).is("finished")) {
            return JobOutcome.ALREADY_FINISHED;
        }
        Run run;
        try {
            run = starter.apply(false, new Patience());
        } catch (HeldException refusal) {
            if (!isOwn(refusal.result()) && !"paused".equals(refusal.reason())) {
                throw refusal;
            }
            return "paused".equals(refusal.reason()) ? JobOutcome.STOPPED : JobOutcome.ELSEWHERE;
        } catch (FinalException refusal) {
            return afterEnd(refusal);
        }
        var period = new Period(run, attemptOf.apply(run), history);
        try {
            if (rows == null && run.attempt() > 1 && history.read().isEmpty()) {
                throw period.disown("has had an attempt");
            }
            if (!period.begin()) {
                return period.finish();
            }
            period.call(code);
            return period.end();
        } catch (Throwable error) {
            if (period.fail(error)) {
                return null;
            }
            throw error;
        }
    }

    private JobOutcome afterEnd(FinalException refusal) {
        String state = refusal.result().path("state").asText();
        if (state.equals("cancelled")) {
            return JobOutcome.STOPPED;
        }
        if (!state.equals("finished")) {
            throw new LeaseException(history.run() + " has failed and needs an operator: see leasectl stuck", refusal);
        }
        if (!history.markFinished()) {
            Run run = starter.apply(true, new Patience());
            throw new Period(run, attemptOf.apply(run), history).disown("has finished");
        }
        return JobOutcome.ALREADY_FINISHED;
    }

    private boolean isOwn(JsonNode result) {
        return Wire.label(result.path("held_by")).equals(history.run());
    }
}
