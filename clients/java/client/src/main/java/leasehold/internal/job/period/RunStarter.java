package leasehold.internal.job.period;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.function.Predicate;
import leasehold.Run;
import leasehold.internal.attempt.RunAttempt;

/** Starts a period's run with the job's options. The public class JobCall, which has the client, implements it. */
public interface RunStarter {
    /**
     * What differs from one start to the next.
     *
     * @param again whether a run that has ended gets a new generation
     * @param payload the start's payload, or null
     * @param givesUp says which of the coordinator's refusals end the wait for the lease
     */
    record Request(boolean again, Object payload, Predicate<JsonNode> givesUp, boolean prefersFastDigests) {}

    Run start(Request request);

    RunAttempt attemptOf(Run run);

    /** Returns the name under which this client holds leases. */
    String holder();
}
