package leasehold.internal.job.spec;

import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import leasehold.internal.basis.FastDigest;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.seal.Minimums;
import leasehold.internal.job.seal.SealColumns;

/**
 * What a job declares for one of its periods. The steps are missing, because the code names them as it goes.
 *
 * @param version the version of the job's formula, or 0 if it has none
 * @param builds what a plan lists if only this code has written the period; it is empty for a release
 * @param release what a release adds to the period, or null for any other job
 */
public record JobSpec(String kind, int version, List<String> builds, Schedule schedule, BasisSpec basis, Result result,
        ReleaseHooks release) {
    /**
     * When the period may be settled.
     *
     * @param hasColumnZone whether the period's bounds are in a zone that the job has named for its columns
     * @param delay how long after its end the period is due
     * @param earlierJob the job that must have finished the same period, which is the option {@code after}; or null
     * @param ready the application's readiness function, or null
     */
    public record Schedule(PeriodSpan period, boolean hasColumnZone, Duration delay, String earlierJob,
            BooleanSupplier ready) {}

    /**
     * What the period produces.
     *
     * @param sealColumns null if the job has no seal
     * @param minimums null if the seal declares none
     * @param accountQuery null if the seal declares none
     */
    public record Result(Output output, boolean allowsEmpty, SealColumns sealColumns, Minimums minimums,
            String accountQuery) {}

    public PeriodSpan period() {
        return schedule.period;
    }

    public String earlierJob() {
        return schedule.earlierJob;
    }

    public Output output() {
        return result.output;
    }

    public boolean hasCalendar() {
        return period().start() != null;
    }

    public boolean hasEarlierJob() {
        return earlierJob() != null;
    }

    public boolean hasSeal() {
        return result.sealColumns != null;
    }

    public boolean declaresBooks() {
        return result.minimums != null || result.accountQuery != null;
    }

    public boolean isRelease() {
        return release != null;
    }

    /** Returns the run of the earlier job's period with the same name. */
    public String earlierRun() {
        return kind + "/" + earlierJob() + "/" + period().name();
    }

    /** A job that follows another may have sent money, so it never deletes its output by itself. */
    public boolean canDeleteOutput() {
        return output().isDeclared() && !hasEarlierJob();
    }

    /**
     * A period keeps the form of digest with which it began. A host without the fast form must start such a period
     * over, so a new period takes it only if the job can always start over.
     */
    public boolean prefersFastDigests(String storedBasis) {
        if (storedBasis != null) {
            return storedBasis.contains(FastDigest.PREFIX);
        }
        return canDeleteOutput() && output().kept().isEmpty();
    }
}
