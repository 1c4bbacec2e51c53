package leasehold.internal.job.checks;

import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.Plan;

/**
 * Compares the steps that the code names, one by one, with those of earlier attempts. A step that does not fit must be
 * stopped before it writes, when the code has not yet named the rest. Not thread-safe.
 */
public final class StepCheck {
    /**
     * A step and its number of parts. A part's row has the key {@code name i/count}, or the name if it is the only one.
     */
    public record Step(String name, int count) {
        private static final Pattern NUMBERED = Pattern.compile("(?s)(.+) \\d+/(\\d{1,9})");

        public static Step ofKey(String key) {
            Matcher parts = NUMBERED.matcher(key);
            return parts.matches() ? new Step(parts.group(1), Integer.parseInt(parts.group(2))) : new Step(key, 1);
        }

        /** Returns the key of a part's row. Parts are numbered from 0. */
        public String key(int part) {
            return count == 1 ? name : name + " " + (part + 1) + "/" + count;
        }
    }

    /** These are the steps of this attempt, with their numbers of parts, in the order in which the code named them. */
    public final Map<String, Integer> named = new LinkedHashMap<>();
    /** Earlier attempts have named these steps. */
    private final Set<String> known;
    /** These steps have committed chunks, with that many parts. */
    private final Map<String, Integer> committed = new HashMap<>();
    private final boolean hasAllSteps;

    public StepCheck(Plan plan, Map<String, JobRow> parts) {
        parts.forEach((key, row) -> {
            if (row.commits() > 0) {
                committed.put(Step.ofKey(key).name, Step.ofKey(key).count);
            }
        });
        known = new HashSet<>(plan.steps().keySet());
        parts.keySet().forEach(key -> known.add(Step.ofKey(key).name));
        hasAllSteps = plan.hasAllSteps();
    }

    public boolean hasCommits(Step step) {
        return committed.containsKey(step.name);
    }

    /**
     * Returns why the step does not fit the committed ones, or null.
     *
     * @param isInOrder whether the code names it at the same point in every attempt
     * @param suspectsNumbers whether pay-2 after pay-1 counts as a new division of the same work
     */
    public String findMismatch(Step step, boolean isInOrder, boolean suspectsNumbers) {
        if (hasCommits(step) && committed.get(step.name) != step.count) {
            return "its step '" + step.name + "' has " + step.count + " parts instead of " + committed.get(step.name);
        }
        if (committed.isEmpty() || known.contains(step.name) || named.containsKey(step.name)) {
            return null;
        }
        if (hasAllSteps) {
            return "its step '" + step.name + "' is new";
        }
        for (String earlier : committed.keySet()) {
            if (isInOrder && !named.containsKey(earlier)) {
                return "its step '" + step.name + "' is new, and comes in place of '" + earlier + "' or before it";
            }
            if (suspectsNumbers && earlier.replaceAll("\\d", "").equals(step.name.replaceAll("\\d", ""))) {
                return "its step '" + step.name + "' is new, and may divide the work of '" + earlier + "' differently";
            }
        }
        return null;
    }
}
