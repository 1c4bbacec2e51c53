package leasehold.internal.job.checks;

import java.util.Collections;
import java.util.Map;
import java.util.Set;
import leasehold.LeaseException;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.link.Link;
import leasehold.internal.text.Say;

/** Why a finished period's amounts may be wrong, beside what {@link Warnings} and Spring Batch find. */
public final class InputCountCheck {
    private InputCountCheck() {}

    /**
     * Describes the earlier job's output if its count is not the recorded one, unless this job writes it too; or null.
     * A failure only warns, because the job may have no privilege on all of that output.
     */
    public static String findChangedInput(JobStore history, JobSpec declared, Set<String> ownWrites) {
        if (declared.after() == null || declared.release() != null) {
            return null;
        }
        String[] change = {null};
        try {
            Plan plan = Plan.of(history.of(declared.afterRun()).readPeriod());
            Output output = plan.output(declared.period().name());
            if (output.isDeclared() && Collections.disjoint(output.tables(), ownWrites)) {
                history.transact(null, open -> change[0] = describe(declared, plan.rows(),
                        output.count(open.connection())));
            }
        } catch (LeaseException error) {
            Link.LOG.warn(Say.INPUT_UNCOUNTED.of(history.run(), declared.after(), error.getMessage()));
        }
        return change[0];
    }

    private static String describe(JobSpec declared, Map<String, Long> recorded, Map<String, Long> counts) {
        return counts.keySet().stream().filter(entry -> recorded.containsKey(entry)
                && !recorded.get(entry).equals(counts.get(entry))).findFirst()
                .map(entry -> Say.INPUT_CHANGED.of(declared.after(), recorded.get(entry), entry.replace("\"", ""),
                        counts.get(entry))).orElse(null);
    }
}
