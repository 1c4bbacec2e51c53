package leasehold.internal.job.checks;

import java.sql.Connection;
import java.sql.SQLException;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import leasehold.internal.basis.FastDigest;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.text.Messages;
import leasehold.internal.text.Reason;

/**
 * Finds what a period that is about to finish contradicts in its job's record, as contradictions.txt says. In a sealed
 * period, each of these is a doubt. Any other period reports them after its finish.
 *
 * @param connection has the transaction that completes the period
 */
public record ContradictionCheck(Connection connection, JobStore store, JobSpec spec, Plan plan) {
    public static final Set<String> CODES = Set.of(Messages.CODE_CHANGED.code(), Messages.OLDER_VERSION.code(),
            Messages.REDO_OTHER_RATES.code(), Messages.OUTPUT_GONE.code());

    /** A period's place among its job's. Periods without a date are in the order in which they were settled. */
    private record Place(String name, LocalDate firstDay, long fence) {
        static final Comparator<Place> ORDER = Comparator.comparing(Place::firstDay).thenComparing(Place::fence);

        static Place of(String name, long fence) {
            Calendar.Days days = Calendar.daysOf(name);
            return new Place(name, days == null ? LocalDate.MIN : days.first(), fence);
        }
    }

    /** The rate sources describe each source of the basis that all periods share, by its place in the basis. */
    public List<Reason> find(String basis, Map<Integer, String> rateSources) throws SQLException {
        if (spec.isRelease()) {
            return List.of();
        }
        Map<String, JobRow> finished = Map.of();
        if (spec.hasCalendar() || spec.hasSeal()) {
            finished = store.table().readFinished(connection, store.job() + "/");
        }
        Reason mixedCode = plan.builds().size() > 1 ? Messages.CODE_CHANGED.reason() : null;
        Reason otherRates = compareWithFormerResult(BasisDigests.digestsIn(basis), rateSources);
        return Stream.of(mixedCode, findHigherVersion(finished), otherRates, findLostOutput(finished))
                .filter(Objects::nonNull)
                .toList();
    }

    /** Only the period that has finished last counts, so a rollback is reported once. */
    private Reason findHigherVersion(Map<String, JobRow> finished) {
        if (finished.isEmpty()) {
            return null;
        }
        String last = Collections.max(finished.keySet(), Comparator.comparing(name -> finished.get(name).fence()));
        int version = BasisDigests.versionIn(finished.get(last).basis());
        return version > spec.version() ? Messages.OLDER_VERSION.reason(spec.version(), version, last) : null;
    }

    /** {@code leasectl start-over} keeps the row of the result that it replaces, unless new rates are meant. */
    private Reason compareWithFormerResult(List<String> digests, Map<Integer, String> rateSources) throws SQLException {
        JobRow row = store.table().read(connection, store.run().replaceFirst("/", "/~former/")).get("former");
        Plan former = Plan.of(row);
        if (row == null || (plan.seal() != null && plan.seal().equals(former.seal()))) {
            return null;
        }
        List<String> before = BasisDigests.digestsIn(row.basis());
        List<String> changes = new ArrayList<>();
        rateSources.forEach((place, label) -> {
            // After a change of the list of watches, only the guarded rows are known to have kept their place.
            boolean isComparable = place == 0 || before.size() == digests.size();
            if (isComparable && differ(before.get(place), digests.get(place))) {
                changes.add(label);
            }
        });
        boolean wasCodeAtFault = !former.doubts().isEmpty() || former.sealFault() != null;
        boolean hasNewCode = !former.builds().isEmpty() && !former.builds().equals(plan.builds());
        if (!wasCodeAtFault && (hasNewCode || BasisDigests.versionIn(row.basis()) != spec.version())) {
            changes.add("its code");
        }
        return changes.isEmpty() ? null : Messages.REDO_OTHER_RATES.reason(String.join(" and ", changes));
    }

    /** Digests of two forms cannot be compared. */
    private static boolean differ(String before, String now) {
        return !before.equals(now) && FastDigest.prefixOf(before).equals(FastDigest.prefixOf(now));
    }

    /** A period that reads its job's output may take a balance over from the period before it. */
    private Reason findLostOutput(Map<String, JobRow> finished) throws SQLException {
        if (plan.outputUse() != Plan.OutputUse.WATCHED && plan.outputUse() != Plan.OutputUse.READ) {
            return null;
        }
        Place own = Place.of(store.periodName(), plan.firstFence());
        String previous = finished.keySet().stream()
                .map(name -> Place.of(name, finished.get(name).fence()))
                .filter(place -> Place.ORDER.compare(place, own) < 0)
                .max(Place.ORDER)
                .map(Place::name)
                .orElse(null);
        if (previous == null) {
            return null;
        }
        Plan earlier = Plan.of(store.ofRun(store.job()).ofPeriod(previous).readPeriod(connection));
        Output output = earlier.output(previous);
        if (!output.entries().equals(spec.output().entries())) { // Its tables may no longer exist.
            return null;
        }
        String loss = Output.findLoss(earlier.rowCounts(), output.count(connection));
        return loss == null ? null : Messages.OUTPUT_GONE.reason(previous, loss);
    }
}
