package leasehold.internal.job.checks;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import leasehold.internal.attempt.Checks.Source;
import leasehold.internal.basis.FastDigest;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.text.Say;

/**
 * An attempt's basis, in the form of the period's row: a digest of the guarded rows, one of each watched query, and one
 * of the earlier job. The version follows as a word, so that a client without plans never continues the period.
 */
public final class BasisDigests {
    /** In the plan's {@code watched}, the key of the earlier job's digest. */
    public static final String AFTER = "after";

    private final List<Source> sources;
    private final JobSpec declared;
    /** Null unless the job follows another. */
    public final String afterDigest;

    public BasisDigests(List<Source> basis, JobSpec declared, String afterDigest) {
        this.declared = declared;
        this.afterDigest = afterDigest;
        sources = new ArrayList<>(basis);
        if (declared.after() != null) {
            sources.add(new Source("the period of the job " + declared.after(), Objects.toString(afterDigest, "")));
        }
    }

    public String text() {
        return sources.stream().map(Source::digest).collect(Collectors.joining(" "))
                + (declared.version() > 0 ? " v" + declared.version() : "");
    }

    /** Names what differs from the stored basis. Null if nothing does. */
    public String findChange(String stored) {
        List<String> old = digestsIn(stored);
        List<String> forms = sources.stream().map(Source::digest).map(FastDigest::prefixOf).toList();
        if (old.size() == sources.size() && !forms.equals(old.stream().map(FastDigest::prefixOf).toList())) {
            return Say.OTHER_DIGEST_FORM.of();
        }
        String names = old.size() != sources.size() ? "the list of what it reads"
                : IntStream.range(0, old.size()).filter(i -> !old.get(i).equals(sources.get(i).digest()))
                        .mapToObj(i -> sources.get(i).name()).collect(Collectors.joining(" and "));
        return names.isEmpty() ? null : names + " changed";
    }

    /** Whether the guarded rows are those of the stored basis. */
    public boolean hasSameRows(String stored) {
        return digestsIn(stored).contains(sources.get(0).digest());
    }

    public boolean followsSamePeriod(String stored) {
        return declared.after() == null || digestsIn(stored).contains(afterDigest);
    }

    /** The digests that the output was computed from, and that a calendar job compares again after the finish. */
    public Map<String, String> toCompareLater(String stored) {
        List<String> old = digestsIn(stored);
        Map<String, String> digests = new HashMap<>();
        if (declared.hasCalendar() && old.size() == sources.size()) {
            List<String> keys = declared.watchKeys().get();
            // The key names the form too, so that a client without that form passes over the digest.
            IntStream.range(0, keys.size()).filter(i -> keys.get(i) != null)
                    .forEach(i -> digests.put(FastDigest.prefixOf(old.get(i + 1)) + keys.get(i), old.get(i + 1)));
            if (afterDigest != null && declared.release() == null) {
                digests.put(AFTER, afterDigest);
            }
        }
        return digests;
    }

    public static List<String> digestsIn(String stored) {
        return Stream.of(Objects.toString(stored, "").split(" ")).filter(word -> !word.startsWith("v")).toList();
    }
}
