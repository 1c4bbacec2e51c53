package leasehold.internal.job.checks;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import leasehold.internal.attempt.Checks.Source;
import leasehold.internal.basis.FastDigest;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.job.store.Plan;
import leasehold.internal.text.Messages;

/**
 * The digests of what an attempt reads: first one of the guarded rows, then one of each watched query, and last one of
 * the earlier job's period. {@link #findChange} notices a basis that has changed since an earlier attempt.
 */
public final class BasisDigests {
    /** Among a plan's watched digests, the earlier job's digest has this key. */
    public static final String EARLIER_JOB_KEY = "after";

    /** This digest is null unless the job follows another, which has finished the period. */
    public final String earlierJobDigest;
    private final List<Source> sources;
    private final JobSpec spec;

    public BasisDigests(List<Source> rowsAndQueries, JobSpec spec, String earlierJobDigest) {
        this.spec = spec;
        this.earlierJobDigest = earlierJobDigest;
        sources = new ArrayList<>(rowsAndQueries);
        if (spec.hasEarlierJob()) {
            String name = "the period of the job " + spec.earlierJob();
            sources.add(new Source(name, Objects.toString(earlierJobDigest, ""), List.of()));
        }
    }

    /**
     * Returns the text for the period's row. It ends with the version, so that no client without plans continues it.
     */
    public String text() {
        String digests = sources.stream().map(Source::digest).collect(Collectors.joining(" "));
        return spec.version() > 0 ? digests + " v" + spec.version() : digests;
    }

    /** Names what differs from the stored basis. Returns null if nothing does. */
    public String findChange(String storedBasis) {
        List<String> stored = digestsIn(storedBasis);
        if (stored.size() != sources.size()) {
            return "the list of what it reads changed";
        }
        List<String> changed = new ArrayList<>();
        for (int index = 0; index < stored.size(); index++) {
            Source source = sources.get(index);
            if (!FastDigest.prefixOf(source.digest()).equals(FastDigest.prefixOf(stored.get(index)))) {
                return Messages.OTHER_DIGEST_FORM.of();
            }
            if (!source.digest().equals(stored.get(index))) {
                changed.add(source.name());
            }
        }
        return changed.isEmpty() ? null : String.join(" and ", changed) + " changed";
    }

    public String labelAt(int place) {
        return sources.get(place).name();
    }

    /** Tells whether the earlier job, if there is one, has not redone its period since the basis was stored. */
    public boolean hasSameEarlierPeriod(String storedBasis) {
        return !spec.hasEarlierJob() || digestsIn(storedBasis).contains(earlierJobDigest);
    }

    /** Adds the digests that the output was computed from, and that a calendar job compares after the finish. */
    public Plan addToCompareLater(Plan plan, String storedBasis) {
        List<String> stored = digestsIn(storedBasis);
        if (!spec.hasCalendar() || stored.size() != sources.size()) {
            return plan.withWatched(Map.of(), Map.of());
        }
        Map<String, String> digests = new HashMap<>();
        Map<String, List<String>> columns = new HashMap<>();
        List<String> keys = spec.basis().watchKeys().get();
        for (int index = 0; index < keys.size(); index++) {
            if (keys.get(index) != null) {
                String digest = stored.get(index + 1); // The guarded rows come first.
                // The key names the form too, so that a client without that form passes over the digest.
                String key = FastDigest.prefixOf(digest) + keys.get(index);
                digests.put(key, digest);
                columns.put(key, sources.get(index + 1).columns());
            }
        }
        if (earlierJobDigest != null && !spec.isRelease()) {
            digests.put(EARLIER_JOB_KEY, earlierJobDigest);
        }
        return plan.withWatched(digests, columns);
    }

    /** Reads the version that {@link #text} has written. The text may be null. */
    static int versionIn(String storedBasis) {
        String[] parts = Objects.toString(storedBasis, "").split(" v");
        return parts.length > 1 ? Integer.parseInt(parts[1]) : 0;
    }

    /** Reads what {@link #text} has written, without the version. The text may be null. */
    public static List<String> digestsIn(String storedBasis) {
        return Stream.of(Objects.toString(storedBasis, "").split(" ")).filter(word -> !word.startsWith("v")).toList();
    }
}
