package leasehold.internal.job.spec;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import leasehold.internal.basis.FastDigest;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.checks.TableProtectionCheck;
import leasehold.internal.job.output.Output;

/**
 * What a job says about one of its periods, apart from its basis and its steps.
 *
 * @param hasColumnZone whether the period's bounds are in a zone that the job has named for its columns
 * @param delay how long after its end it is due
 * @param version 0 if it has none
 * @param after the job that must have finished the same period, or null
 * @param ready null if the period is always ready
 * @param watchKeys for each watched query, its key in the plan if only this period has it, and otherwise null
 * @param sealing the columns of its seal, or null
 * @param release null unless it is one
 */
public record JobSpec(String kind, PeriodSpan period, boolean hasColumnZone, Duration delay, Output output,
        boolean allowsEmpty, int version, String after, BooleanSupplier ready, Supplier<List<String>> watchKeys,
        TableProtectionCheck coverage, JsonNode sealing, ReleaseHooks release) {
    public boolean hasCalendar() {
        return period.start() != null;
    }

    public boolean isEmpty() {
        return !hasCalendar() && !output.isDeclared() && version == 0 && after == null && ready == null;
    }

    /** Whether it says more than a job of release 0.4.0 could. Others get a report where this one is refused. */
    public boolean isStrict() {
        return !isEmpty() || allowsEmpty || !coverage.exempt().isEmpty();
    }

    /** A period keeps its form. A host that lacks the fast form must start over, so the job must be able to. */
    public boolean prefersFastDigests(String storedBasis) {
        if (storedBasis != null) {
            return storedBasis.contains(FastDigest.PREFIX);
        }
        return output.isDeclared() && after == null && output.kept().isEmpty();
    }

    /** Whether it has a watched query, and no guarded rows. */
    public boolean onlyWatches() {
        return coverage.types().get().isEmpty() && !coverage.watches().get().isEmpty();
    }

    public String afterRun() {
        return kind + "/" + after + "/" + period.name();
    }
}
