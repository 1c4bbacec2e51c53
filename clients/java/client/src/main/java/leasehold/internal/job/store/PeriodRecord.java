package leasehold.internal.job.store;

import java.sql.Connection;
import java.sql.SQLException;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.StringJoiner;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.link.Wire;

/** A period's rows in leasehold_job, as an attempt has read or written them. One thread at a time changes its row. */
public final class PeriodRecord {
    public static final int PROGRESS_CHARACTERS = 200;
    /** The key of a row that marks the writes of a Batch step without a position. */
    private static final Pattern MARKER_KEY = Pattern.compile("(?s)(.*) @\\d+\\.\\d+");

    /** For each Batch step without a position, this counts the attempt's chunks, which no row does. */
    public final Map<String, Long> batchChunks = new ConcurrentHashMap<>();
    public final Map<String, JobRow> parts;
    /** The period's own row is null if it has no record yet. */
    public volatile JobRow period;
    private final JobStore store;

    public PeriodRecord(JobStore store, Map<String, JobRow> rows) {
        this.store = store;
        parts = new ConcurrentSkipListMap<>(rows);
        period = parts.remove(JobStore.PERIOD);
    }

    public boolean is(RowState.Period state) {
        return period != null && period.is(state);
    }

    public Plan plan() {
        return Plan.of(period);
    }

    /** Tells whether leasectl, which removes the plan, has marked the period after all of its parts had ended. */
    public boolean wasStartedOverByOperator() {
        return plan().isEmpty() && hasOutput() && parts.values().stream().allMatch(JobRow::hasEnded);
    }

    public boolean hasOutput() {
        return parts.values().stream().anyMatch(row -> row.commits() > 0);
    }

    /** Tells whether the last chunk of each part has compared the basis, so that all come from the same one. */
    public boolean areAllDone() {
        return parts.values().stream().allMatch(row -> row.is(RowState.Part.DONE));
    }

    /** Merges the notes of all parts. */
    public PartNote sumNotes() {
        return parts.values().stream().map(PartNote::of).reduce(PartNote.EMPTY, PartNote::merge);
    }

    /** Returns how many rows the output should have. A step may delete rows, so the last step's counts decide. */
    public Map<String, Long> expectedRows() {
        if (is(RowState.Period.COMPLETE)) {
            return plan().rowCounts();
        }
        List<PartNote> notes = parts.values().stream().map(PartNote::of).filter(note -> !note.rows().isEmpty())
                .toList();
        int lastStep = notes.stream().mapToInt(PartNote::step).max().orElse(0);
        return notes.stream().filter(note -> note.step() == lastStep).reduce(PartNote.EMPTY, PartNote::merge).rows();
    }

    /** Commits a new row for the period. Throws if a later attempt has taken it over. */
    public void update(JobRow next) {
        store.transactUnleased(connection -> store.replace(connection, JobStore.PERIOD, period, next));
        period = next;
    }

    /** Records that the output must not be continued, even if the basis is changed back. */
    public void markToStartOver() {
        if (!is(RowState.Period.MUST_START_OVER)) {
            update(period.next(RowState.Period.MUST_START_OVER));
        }
    }

    /** Marks the period to start over only because its basis has changed, which an operator may accept. */
    public void markOutdated() {
        if (!is(RowState.Period.MUST_START_OVER)) {
            update(period.next(RowState.Period.MUST_START_OVER, plan().asOutdated().toJson()));
        }
    }

    /**
     * Writes a period without chunks, whose plan begins as {@code carried}. Pass the result to {@link #adoptReset} once
     * the transaction has committed.
     */
    public JobRow reset(Connection connection, JobSpec spec, String basis, Plan carried) throws SQLException {
        String fences = Long.toString(period.fence());
        String plan = carried.withSpec(spec, fences).withBuilds(spec.builds()).toJson();
        JobRow next = store.replace(connection, JobStore.PERIOD, period,
                period.next(RowState.Period.WORKING, plan).withBasis(basis, fences));
        for (String part : parts.keySet()) {
            store.table().delete(connection, store.run(), part);
        }
        return next;
    }

    public void adoptReset(JobRow reset) {
        period = reset;
        parts.clear();
    }

    /** Describes the progress for people, as in {@code pay: done; summary: 2 chunks, at 17}. */
    public String describe() {
        Map<String, String> progress = new LinkedHashMap<>();
        parts.forEach((key, row) -> {
            Matcher marker = MARKER_KEY.matcher(key);
            if (row.is(RowState.Part.WROTE_APART) && marker.matches()) {
                String step = marker.group(1);
                Long count = batchChunks.get(step);
                progress.put(step, count == null ? "some chunks" : describeChunks(count));
            } else if (!row.is(RowState.Part.TORN)) {
                progress.put(key, describePart(row));
            }
        });
        var text = new StringJoiner("; ").setEmptyValue("0 chunks");
        progress.forEach((name, state) -> text.add(progress.size() == 1 ? state : name + ": " + state));
        return Wire.reason(text.toString(), PROGRESS_CHARACTERS);
    }

    private static String describePart(JobRow row) {
        if (row.hasEnded()) {
            return "done";
        }
        String chunks = describeChunks(row.commits());
        return row.position() == null ? chunks : chunks + ", at " + row.position();
    }

    private static String describeChunks(long count) {
        return count + (count == 1 ? " chunk" : " chunks");
    }
}
