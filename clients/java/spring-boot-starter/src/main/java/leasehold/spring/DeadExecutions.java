package leasehold.spring;

import leasehold.Run;
import leasehold.internal.link.Link;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.util.ClassUtils;

/**
 * Ends the Spring Batch executions that earlier attempts at a period have left as STARTED. Their leases are gone, so
 * they can commit nothing more, but an application that looks for a running execution would wait for ever.
 */
final class DeadExecutions {
    private static final String EXPLORER_OF_BATCH_5 = "org.springframework.batch.core.explore.JobExplorer";
    /** Keys of an execution's context. */
    private static final String RUN = "leasehold.run";
    private static final String FENCE = "leasehold.fence";

    private DeadExecutions() {}

    /** The caller saves the context. A failure only warns, because the period does not depend on Batch's tables. */
    static void succeed(Execution execution, Run run, Object repository, BeanFactory beans) {
        String name = run.kind() + "/" + run.name();
        execution.put(RUN, name);
        execution.put(FENCE, Long.toString(run.fence()));
        Object explorer = !SpringTransactions.isPresent(EXPLORER_OF_BATCH_5) ? repository
                : beans.getBeanProvider(ClassUtils.resolveClassName(EXPLORER_OF_BATCH_5,
                        DeadExecutions.class.getClassLoader())).getIfUnique();
        if (explorer == null) {
            return;
        }
        try {
            for (Execution other : execution.othersRunning(explorer)) {
                if (name.equals(other.get(RUN, String.class))
                        && Long.parseLong(other.get(FENCE, String.class)) < run.fence()) {
                    other.saveAsFailed(repository, "its lease has ended, and the execution " + execution.id()
                            + " has taken " + name + " over");
                }
            }
        } catch (RuntimeException error) {
            Link.LOG.warn("{} cannot end the Batch executions of its earlier attempts: {}", run, error.toString());
        }
    }
}
