package leasehold.spring;

import java.util.stream.Stream;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.batch.core.job.JobExecution;

/** A job execution of Spring Batch 6. Code that both starters share reaches it through this name. */
record Execution(JobExecution job) {
    static final String CLASS_NAME = "org.springframework.batch.core.job.JobExecution";
    /** The job repository's method that records the beginning of a step. */
    static final String ADD_STEP = "createStepExecution";

    /** Null for any other object. */
    static Execution of(Object object) {
        return object instanceof JobExecution job ? new Execution(job) : null;
    }

    /** The execution whose first step a call of {@link #ADD_STEP} records, or null. */
    static Execution ofFirstStep(MethodInvocation call) {
        return Stream.of(call.getArguments()).map(Execution::of)
                .filter(one -> one != null && one.job.getStepExecutions().isEmpty()).findFirst().orElse(null);
    }
}
