package leasehold.internal.job.checks;

import java.util.function.BooleanSupplier;
import leasehold.internal.basis.Digests;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.RowState;
import leasehold.internal.text.Messages;

/**
 * Says whether the earlier job has finished a period, and finds anything else for which the period must wait.
 *
 * @param obstacle why the earlier job makes the period wait, or null
 * @param earlierJobDigest stands for the earlier job's finish; null if there is none
 */
public record Readiness(String obstacle, String earlierJobDigest) {
    /** Returns why the period must wait, or null. It calls the application, outside any transaction of the job. */
    public static String findObstacle(JobStore store, JobSpec spec) {
        Readiness earlierJob = ofEarlierJob(store, spec);
        if (earlierJob.obstacle != null) {
            return earlierJob.obstacle;
        }
        if (spec.isRelease()) {
            return spec.release().findObstacle(spec.period().name());
        }
        BooleanSupplier ready = spec.schedule().ready();
        return ready == null || ready.getAsBoolean() ? null : "its readiness function says no";
    }

    public static Readiness ofEarlierJob(JobStore store, JobSpec spec) {
        if (!spec.hasEarlierJob()) {
            return new Readiness(null, null);
        }
        JobRow row = store.ofRun(spec.earlierRun()).readPeriod();
        String digest = digestOfFinish(row);
        if (digest != null) {
            return new Readiness(null, digest);
        }
        if (row != null && row.is(RowState.Period.CLOSED)) {
            return new Readiness(Messages.EARLIER_CLOSED.of(spec.earlierJob()), null);
        }
        return new Readiness(Messages.EARLIER_UNFINISHED.of(spec.earlierJob()), null);
    }

    /** Returns a digest that changes when the period is redone. It is null if the row is null or not finished. */
    public static String digestOfFinish(JobRow period) {
        boolean isFinished = period != null && period.is(RowState.Period.FINISHED);
        return isFinished ? Digests.hash("after " + period.fence()) : null;
    }
}
