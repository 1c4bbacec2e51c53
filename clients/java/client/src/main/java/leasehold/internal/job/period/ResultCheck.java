package leasehold.internal.job.period;

import java.util.concurrent.Callable;

/** A check that the job's code has declared for the period's result. The name is null if it has none. */
record ResultCheck(String name, Callable<Boolean> test) {
    /** Runs the check, and returns why it has failed, or null. */
    String findFailure() throws Exception {
        String failure = name == null ? "its check failed" : "its check '" + name + "' failed";
        try {
            return test.call() ? null : failure;
        } catch (AssertionError error) {
            return error.getMessage() == null ? failure : failure + ": " + error.getMessage();
        }
    }
}
