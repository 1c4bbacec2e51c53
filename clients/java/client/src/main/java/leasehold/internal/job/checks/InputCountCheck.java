package leasehold.internal.job.checks;

import java.util.Collections;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import leasehold.LeaseException;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.link.Link;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/** Compares the rows of the earlier job's output with the counts at that job's finish. */
final class InputCountCheck {
    private InputCountCheck() {}

    /**
     * Describes the first difference, or returns null. Output that this job writes too is not compared. A failure is
     * only logged, because this job may lack the privilege to read all of that output.
     */
    static Reason find(JobStore store, JobSpec spec, Set<String> ownWrites) {
        if (!spec.hasEarlierJob() || spec.isRelease()) {
            return null;
        }
        var change = new AtomicReference<Reason>();
        try {
            Plan plan = Plan.of(store.ofRun(spec.earlierRun()).readPeriod());
            Output input = plan.output(spec.period().name());
            if (input.isDeclared() && Collections.disjoint(input.tables(), ownWrites)) {
                store.transactUnleased(connection -> change.set(compare(spec, plan, input.count(connection))));
            }
        } catch (LeaseException error) {
            Link.LOG.warn(Messages.INPUT_UNCOUNTED.of(store.run(), spec.earlierJob(), error.getMessage()));
        }
        return change.get();
    }

    private static Reason compare(JobSpec spec, Plan earlier, Map<String, Long> counts) {
        for (String entry : counts.keySet()) {
            Long recorded = earlier.rowCounts().get(entry);
            Long found = counts.get(entry);
            if (recorded != null && !recorded.equals(found)) {
                return Messages.INPUT_CHANGED.reason(spec.earlierJob(), recorded, entry.replace("\"", ""), found);
            }
        }
        return null;
    }
}
