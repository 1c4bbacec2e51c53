package leasehold.internal.job.store;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.EnumSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import leasehold.internal.job.rules.PeriodDecision.Fact;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.link.Wire;

/** A period's rows in leasehold_job, as an attempt has read or written them. One thread at a time changes its row. */
public final class PeriodRecord {
    public static final int PROGRESS_CHARACTERS = 200;
    /** The key of a row that marks the writes of a Batch step without a position. */
    private static final Pattern MARK = Pattern.compile("(?s)(.*) @\\d+\\.\\d+");

    /** The chunks that such steps have committed in this attempt, which no row counts. */
    public final Map<String, Long> batchChunks = new ConcurrentHashMap<>();
    public final Map<String, JobRow> parts;
    /** Null if the period has no record. */
    public volatile JobRow period;
    private final JobStore history;

    public PeriodRecord(JobStore history, Map<String, JobRow> rows) {
        this.history = history;
        parts = new ConcurrentSkipListMap<>(rows);
        period = parts.remove(JobStore.PERIOD);
    }

    public boolean is(RowState.Period state) {
        return period != null && period.is(state);
    }

    public Plan plan() {
        return Plan.of(period);
    }

    /** Those that need nothing but the record, and the code's version. */
    public Set<Fact> facts(int version) {
        Set<Fact> facts = EnumSet.noneOf(Fact.class);
        Map.of(RowState.Period.MUST_START_OVER, Fact.MIXED, RowState.Period.COMPLETE, Fact.COMPLETE, RowState.Period.FINISHED,
                Fact.FINISHED).forEach((state, fact) -> facts.addAll(is(state) ? Set.of(fact) : Set.of()));
        if (is(RowState.Period.MUST_START_OVER) && (plan().json().has("outdated") || isWithdrawn())) {
            facts.add(Fact.OUTDATED);
        }
        if (hasOutput()) {
            boolean isUntrusted = parts.values().stream().anyMatch(JobRow::isUntrusted);
            facts.add(isUntrusted ? Fact.UNTRUSTED : areAllDone() ? Fact.ALL : Fact.SOME);
        }
        if (version != plan().version()) {
            facts.add(version > plan().version() ? Fact.NEWER : Fact.OLDER);
        }
        return facts;
    }

    /** Whether leasectl, whose mark removes the plan, has started it over after all parts had ended. */
    public boolean isWithdrawn() {
        return plan().json().isEmpty() && hasOutput()
                && parts.values().stream().allMatch(row -> row.is(RowState.Part.DONE) || row.is(RowState.Part.ENDED));
    }

    public boolean hasOutput() {
        return parts.values().stream().anyMatch(row -> row.commits() > 0);
    }

    /** The last chunk of each part has compared the basis, so all were computed from the same one. */
    public boolean areAllDone() {
        return parts.values().stream().allMatch(row -> row.is(RowState.Part.DONE));
    }

    /** Whether any part has written, and the highest counts. */
    public PartNote sumNotes() {
        return parts.values().stream().map(PartNote::of).reduce(new PartNote(false, Map.of()), PartNote::merge);
    }

    /** A step may delete rows of an earlier one, so the last step that has counted them is believed. */
    public Map<String, Long> expectedRows() {
        List<PartNote> notes = parts.values().stream().map(PartNote::of).filter(note -> !note.rows().isEmpty()).toList();
        int last = notes.stream().mapToInt(PartNote::step).max().orElse(0);
        return is(RowState.Period.COMPLETE) ? plan().rows() : notes.stream().filter(note -> note.step() == last)
                .reduce(new PartNote(false, Map.of()), PartNote::merge).rows();
    }

    public void update(JobRow next) {
        history.transact(null, open -> history.replace(open.connection(), JobStore.PERIOD, period, next));
        period = next;
    }

    /** From now on, changing the basis back does not let the output be continued. */
    public void spoil() {
        if (!is(RowState.Period.MUST_START_OVER)) {
            update(period.next(RowState.Period.MUST_START_OVER));
        }
    }

    /** The same if only a change of the basis is the cause, which an operator may accept. */
    public void outdate() {
        if (!is(RowState.Period.MUST_START_OVER)) {
            update(period.next(RowState.Period.MUST_START_OVER, plan().with("outdated", true).text()));
        }
    }

    /** Writes a period without chunks, whose plan begins as {@code carried}. Pass the result to {@link #forget}. */
    public JobRow reset(Connection connection, JobSpec declared, String basis, Plan carried) throws SQLException {
        String fences = Long.toString(period.fence());
        String plan = carried.declaring(declared, fences).text();
        JobRow next = history.replace(connection, JobStore.PERIOD, period,
                period.next(RowState.Period.WORKING, plan).over(basis, fences));
        for (String part : parts.keySet()) {
            history.table().delete(connection, history.run(), part);
        }
        return next;
    }

    public void forget(JobRow reset) {
        period = reset;
        parts.clear();
    }

    public String describe() {
        Map<String, String> texts = new LinkedHashMap<>();
        parts.forEach((key, row) -> {
            Matcher mark = MARK.matcher(key);
            if (row.is(RowState.Part.WROTE_APART) && mark.matches()) {
                Long count = batchChunks.get(mark.group(1));
                texts.put(mark.group(1), count == null ? "some chunks" : describeChunks(count));
            } else if (!row.is(RowState.Part.TORN)) {
                texts.put(key, row.hasEnded() ? "done"
                        : describeChunks(row.commits()) + (row.position() == null ? "" : ", at " + row.position()));
            }
        });
        String text = texts.entrySet().stream().map(one -> (texts.size() == 1 ? "" : one.getKey() + ": ")
                + one.getValue()).collect(Collectors.joining("; "));
        return Wire.reason(text.isEmpty() ? "0 chunks" : text, PROGRESS_CHARACTERS);
    }

    private static String describeChunks(long count) {
        return count + (count == 1 ? " chunk" : " chunks");
    }
}
