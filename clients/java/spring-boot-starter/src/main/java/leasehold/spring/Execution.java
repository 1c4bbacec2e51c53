package leasehold.spring;

import java.lang.reflect.InvocationTargetException;
import java.time.LocalDateTime;
import java.util.ArrayList;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import leasehold.Lease;
import leasehold.LeaseException;
import leasehold.LeaseLostException;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.batch.core.BatchStatus;
import org.springframework.batch.core.ExitStatus;
import org.springframework.batch.core.scope.context.StepContext;
import org.springframework.batch.core.scope.context.StepSynchronizationManager;
import org.springframework.util.MethodInvoker;
import org.springframework.util.ReflectionUtils;

/**
 * A JobExecution of Spring Batch 5 or 6. Version 6 moved the classes and kept the names of their methods, so these are
 * called by name.
 */
record Execution(Object job) {
    static final String IN_BATCH_5 = "org.springframework.batch.core.JobExecution";
    static final String IN_BATCH_6 = "org.springframework.batch.core.job.JobExecution";
    private static final Pattern WRAPPER =
            Pattern.compile("(org\\.springframework|org\\.hibernate|jakarta\\.persistence)\\.");

    /** @param items how many a step has read and written, added up */
    record Counts(long items, long rollbacks) {
        /** Whether the step has got further without knowing of a rollback. */
        boolean hasPassedItems(Counts before) {
            return items > before.items && rollbacks == before.rollbacks;
        }
    }

    /** Null for any other object. */
    static Execution of(Object object) {
        for (Class<?> type = object == null ? null : object.getClass(); type != null; type = type.getSuperclass()) {
            if (type.getName().equals(IN_BATCH_5) || type.getName().equals(IN_BATCH_6)) {
                return new Execution(object);
            }
        }
        return null;
    }

    /** Null if this thread is not in a step. */
    static Execution ofStep() {
        Object step = step();
        return step == null ? null : ofStep(step);
    }

    /** The execution whose new step a call of the job repository records, or null. */
    static Execution ofNewStep(MethodInvocation recording) {
        return switch (recording.getMethod().getName()) {
            case "add" -> ofStep(recording.getArguments()[0]);
            case "createStepExecution" -> Stream.of(recording.getArguments()).map(Execution::of)
                    .filter(Objects::nonNull).findFirst().orElse(null);
            default -> null;
        };
    }

    static Execution ofStep(Object step) {
        return of(call(step, "getJobExecution"));
    }

    /** That of this thread's step, or null. */
    static String stepName() {
        Object step = step();
        return step == null ? null : (String) call(step, "getStepName");
    }

    /** Whether this thread is in a step that has read no item, as a tasklet is. */
    static boolean isInStepWithoutItems() {
        Object step = step();
        return step != null && (Long) call(step, "getReadCount") == 0;
    }

    /** Whether this thread's step has completed several chunks, and now calls its listeners. */
    static boolean isAfterChunks() {
        Object step = step();
        return step != null && call(step, "getStatus") == BatchStatus.COMPLETED
                && (Long) call(step, "getCommitCount") > 1;
    }

    /** Null unless the object is a JobParameters with that Long. */
    static Object parameter(Object parameters, String name) {
        return parameters.getClass().getSimpleName().equals("JobParameters") ? call(parameters, "getLong", name) : null;
    }

    static boolean isRunningStep(Object step) {
        return call(step, "getStatus") == BatchStatus.STARTED;
    }

    /** Whether it is this thread's step, and has completed. */
    static boolean isOwnCompletedStep(Object step) {
        return step == step() && call(step, "getStatus") == BatchStatus.COMPLETED;
    }

    /** Zeros if this thread is not in a step. */
    static Counts countsOfStep() {
        Object step = step();
        return step == null ? new Counts(0, 0) : new Counts((Long) call(step, "getReadCount")
                + (Long) call(step, "getWriteCount"), (Long) call(step, "getRollbackCount"));
    }

    /** To this thread's step. */
    static void addFailure(Throwable error) {
        call(step(), "addFailureException", error);
    }

    /** A fault-tolerant step would otherwise take a refused commit for a passing error, and drop the chunk. */
    static void stopStep() {
        Object step = step();
        if (step != null) {
            call(step, "setTerminateOnly");
        }
    }

    /** A fault-tolerant step would report only that it was interrupted. */
    static void stopStep(Throwable cause) {
        if (step() != null) {
            addFailure(cause);
            stopStep();
        }
    }

    /** The other executions of its job that a JobExplorer, or the JobRepository of Batch 6, takes for running. */
    List<Execution> othersRunning(Object explorer) {
        return ((Collection<?>) call(explorer, "findRunningJobExecutions", jobName())).stream().map(Execution::of)
                .filter(other -> other.id() != id()).toList();
    }

    /** Records that it has ended, for a process that cannot. */
    void saveAsFailed(Object repository, String reason) {
        List<Object> running = new ArrayList<>((Collection<?>) call(job, "getStepExecutions"));
        running.removeIf(step -> !((BatchStatus) call(step, "getStatus")).isRunning());
        running.add(job);
        for (Object one : running) {
            call(one, "setStatus", BatchStatus.FAILED);
            call(one, "setExitStatus", ExitStatus.FAILED.addExitDescription(reason));
            call(one, "setEndTime", LocalDateTime.now());
            call(repository, "update", one);
        }
    }

    long id() {
        return (Long) call(job, "getId");
    }

    long instanceId() {
        return (Long) call(instance(), "getId");
    }

    String jobName() {
        return (String) call(instance(), "getJobName");
    }

    BatchStatus status() {
        return (BatchStatus) call(job, "getStatus");
    }

    boolean isRunning() {
        return (Boolean) call(job, "isRunning");
    }

    /** Whether any execution of its instance has begun a step. */
    boolean isRestart(Object explorer) {
        List<?> all = (List<?>) call(explorer, "getJobExecutions", instance());
        return all.stream().anyMatch(one -> of(one).steps() > 0);
    }

    /** Null if the job completed. */
    Throwable failure() {
        List<?> failures = (List<?>) call(job, "getAllFailureExceptions");
        if (status() == BatchStatus.COMPLETED) {
            return null;
        }
        return failures.isEmpty() ? new IllegalStateException("the job is " + status()) : (Throwable) failures.get(0);
    }

    /** The error of each step whose last execution did not complete. */
    Map<String, Throwable> failedSteps() {
        Map<String, Throwable> failed = new LinkedHashMap<>();
        lastOfEachStep().forEach((name, step) -> {
            String exit = ((ExitStatus) call(step, "getExitStatus")).getExitCode();
            List<?> errors = (List<?>) call(step, "getFailureExceptions");
            if (call(step, "getStatus") != BatchStatus.COMPLETED || exit.equals(ExitStatus.FAILED.getExitCode())) {
                failed.put(name, errors.isEmpty() ? new IllegalStateException("its exit status is " + exit)
                        : (Throwable) errors.get(0));
            }
        });
        // The step that divides the work fails with a partition, but only the partition knows why.
        String whole = failed.keySet().stream().filter(name -> !isPartition(name)).findFirst().orElse(null);
        failed.keySet().stream().filter(Execution::isPartition).findFirst().filter(name -> whole != null)
                .map(failed::get).ifPresent(cause -> failed.put(whole, cause));
        failed.keySet().removeIf(name -> whole != null && isPartition(name));
        return failed;
    }

    /** How many items each step has skipped, if any. Those of partitions count for the step that divides the work. */
    Map<String, Long> skips() {
        Map<String, Long> skips = new LinkedHashMap<>();
        lastOfEachStep().forEach((name, step) -> skips.put(name, (Long) call(step, "getSkipCount")));
        skips.values().removeIf(count -> count == 0);
        if (!skips.keySet().stream().allMatch(Execution::isPartition)) {
            skips.keySet().removeIf(Execution::isPartition);
        }
        return skips;
    }

    private Map<String, Object> lastOfEachStep() {
        Map<String, Object> steps = new LinkedHashMap<>();
        ((Collection<?>) call(job, "getStepExecutions"))
                .forEach(one -> steps.put((String) call(one, "getStepName"), one));
        return steps;
    }

    private static boolean isPartition(String step) {
        return step.contains(":");
    }

    /** Frameworks wrap a refusal or not, according to where it meets a step. Callers should see one type. */
    @SuppressWarnings("unchecked")
    void unwrapRefusals() {
        for (Object step : (Collection<?>) call(job, "getStepExecutions")) {
            var failures = (List<Throwable>) call(step, "getFailureExceptions");
            List<Throwable> unwrapped = failures.stream().map(Execution::unwrap).distinct().toList();
            failures.clear();
            failures.addAll(unwrapped);
        }
    }

    /** A fenced table may refuse a write of the lost lease before the client refuses the commit. */
    void nameLossOf(Lease lease) {
        List<?> failures = (List<?>) call(job, "getAllFailureExceptions");
        if (!failures.isEmpty() && failures.stream().noneMatch(LeaseException.class::isInstance)) {
            try {
                lease.check();
            } catch (LeaseLostException lost) {
                call(job, "addFailureException", lost);
            }
        }
    }

    private static Throwable unwrap(Throwable failure) {
        Throwable cause = failure;
        while (cause != null && WRAPPER.matcher(cause.getClass().getName()).lookingAt()) {
            cause = cause.getCause();
        }
        return cause instanceof LeaseException ? cause : failure;
    }

    void fail(Throwable error) {
        call(job, "addFailureException", error);
        call(job, "setStatus", BatchStatus.FAILED);
        call(job, "setExitStatus", ExitStatus.FAILED.addExitDescription(error));
    }

    /** A value of its execution context, or null. */
    <T> T get(String key, Class<T> type) {
        return type.cast(call(call(job, "getExecutionContext"), "get", key));
    }

    void put(String key, Object value) {
        call(call(job, "getExecutionContext"), "put", key, value);
    }

    void saveContext(Object repository) {
        call(repository, "updateExecutionContext", job);
    }

    private Object instance() {
        return call(job, "getJobInstance");
    }

    private int steps() {
        return ((Collection<?>) call(job, "getStepExecutions")).size();
    }

    private static Object step() {
        StepContext context = StepSynchronizationManager.getContext();
        return context == null ? null : call(context, "getStepExecution");
    }

    private static Object call(Object target, String method, Object... arguments) {
        var invoker = new MethodInvoker();
        invoker.setTargetObject(target);
        invoker.setTargetMethod(method);
        invoker.setArguments(arguments);
        try {
            invoker.prepare();
            return invoker.invoke();
        } catch (InvocationTargetException thrown) {
            ReflectionUtils.handleInvocationTargetException(thrown);
            throw new AssertionError(thrown);
        } catch (ReflectiveOperationException missing) {
            throw new IllegalStateException("Leasehold's starter needs Spring Batch 5 or 6", missing);
        }
    }
}
