package leasehold.internal.job.checks;

import leasehold.internal.basis.Digests;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.RowState;
import leasehold.internal.text.Say;

/**
 * Whether a period has what it needs from outside.
 *
 * @param obstacle why it must wait, or null
 * @param afterDigest stands for the finished period of the job that it follows; null if there is none
 */
public record Readiness(String obstacle, String afterDigest) {
    static final Readiness READY = new Readiness(null, null);

    /** Calls the user's function, outside any transaction of the job. */
    public static Readiness find(JobStore history, JobSpec declared) {
        Readiness earlier = ofEarlierJob(history, declared);
        if (earlier.obstacle == null && declared.release() != null) {
            return new Readiness(declared.release().findObstacle(declared.period().name()), earlier.afterDigest);
        }
        return earlier.obstacle != null || declared.ready() == null || declared.ready().getAsBoolean() ? earlier
                : new Readiness("its readiness function says no", earlier.afterDigest);
    }

    public static Readiness ofEarlierJob(JobStore history, JobSpec declared) {
        return declared.after() == null ? READY : of(declared.after(), history.of(declared.afterRun()).readPeriod());
    }

    /** The row is that of the other job's period, or null. */
    public static Readiness of(String job, JobRow row) {
        if (row != null && row.is(RowState.Period.FINISHED)) {
            return new Readiness(null, Digests.hash("after " + row.fence()));
        }
        return new Readiness(row != null && row.is(RowState.Period.CLOSED)
                ? Say.EARLIER_CLOSED.of(job)
                : Say.EARLIER_UNFINISHED.of(job), null);
    }
}
