package leasehold.spring;

import org.aopalliance.intercept.MethodInvocation;
import org.springframework.batch.core.JobExecution;
import org.springframework.batch.core.StepExecution;

/** A job execution of Spring Batch 5. Code that both starters share reaches it through this name. */
record Execution(JobExecution job) {
    static final String CLASS_NAME = "org.springframework.batch.core.JobExecution";
    /** The job repository's method that records the beginning of a step. */
    static final String ADD_STEP = "add";

    /** Null for any other object. */
    static Execution of(Object object) {
        return object instanceof JobExecution job ? new Execution(job) : null;
    }

    /** The execution whose first step a call of {@link #ADD_STEP} records, or null. */
    static Execution ofFirstStep(MethodInvocation call) {
        return call.getArguments()[0] instanceof StepExecution step
                && step.getJobExecution().getStepExecutions().size() == 1 ? of(step.getJobExecution()) : null;
    }
}
