package leasehold.spring;

import org.springframework.boot.diagnostics.AbstractFailureAnalyzer;
import org.springframework.boot.diagnostics.FailureAnalysis;

/** Explains a failed startup with the job listener of the other version of Spring Batch. */
final class WrongListener extends AbstractFailureAnalyzer<NoClassDefFoundError> {
    private static final String LISTENER = "org/springframework/batch/core/(listener/)?(JobExecution|Chunk)Listener";

    @Override
    protected FailureAnalysis analyze(Throwable failure, NoClassDefFoundError cause) {
        return !SpringTransactions.HAS_BATCH || !String.valueOf(cause.getMessage()).matches(LISTENER) ? null
                : new FailureAnalysis("A listener was written for another version of Spring Batch: " + cause,
                        "Of Leasehold's listeners, use leasehold.spring.LeasedJobListener"
                        + (SpringTransactions.isPresent(Execution.IN_BATCH_6) ? "6" : "") + " with this one.", cause);
    }
}
