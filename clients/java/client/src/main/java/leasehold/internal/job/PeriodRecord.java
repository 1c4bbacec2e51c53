package leasehold.internal.job;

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
import leasehold.internal.job.Decision.Fact;
import leasehold.internal.link.Wire;

/** A period's rows in leasehold_job, as an attempt has read or written them. One thread at a time changes its row. */
final class PeriodRecord {
    static final int PROGRESS_CHARACTERS = 200;
    /** The key of a row that marks the writes of a Batch step without a position. */
    private static final Pattern MARK = Pattern.compile("(?s)(.*) @\\d+\\.\\d+");

    /** The chunks that such steps have committed in this attempt, which no row counts. */
    final Map<String, Long> batchChunks = new ConcurrentHashMap<>();
    final Map<String, Row> parts;
    /** Null if the period has no record. */
    volatile Row period;
    private final History history;

    PeriodRecord(History history, Map<String, Row> rows) {
        this.history = history;
        parts = new ConcurrentSkipListMap<>(rows);
        period = parts.remove(History.PERIOD);
    }

    boolean is(State.Whole state) {
        return period != null && period.is(state);
    }

    Plan plan() {
        return Plan.of(period);
    }

    /** Those that need nothing but the record, and the code's version. */
    Set<Fact> facts(int version) {
        Set<Fact> facts = EnumSet.noneOf(Fact.class);
        Map.of(State.Whole.MUST_START_OVER, Fact.MIXED, State.Whole.COMPLETE, Fact.COMPLETE, State.Whole.FINISHED,
                Fact.FINISHED).forEach((state, fact) -> facts.addAll(is(state) ? Set.of(fact) : Set.of()));
        if (is(State.Whole.MUST_START_OVER) && (plan().json().has("outdated") || isWithdrawn())) {
            facts.add(Fact.OUTDATED);
        }
        if (hasOutput()) {
            boolean isUntrusted = parts.values().stream().anyMatch(Row::isUntrusted);
            facts.add(isUntrusted ? Fact.UNTRUSTED : areAllDone() ? Fact.ALL : Fact.SOME);
        }
        if (version != plan().version()) {
            facts.add(version > plan().version() ? Fact.NEWER : Fact.OLDER);
        }
        return facts;
    }

    /** Whether leasectl, whose mark removes the plan, has started it over after all parts had ended. */
    boolean isWithdrawn() {
        return plan().json().isEmpty() && hasOutput()
                && parts.values().stream().allMatch(row -> row.is(State.Part.DONE) || row.is(State.Part.ENDED));
    }

    boolean hasOutput() {
        return parts.values().stream().anyMatch(row -> row.commits() > 0);
    }

    /** The last chunk of each part has compared the basis, so all were computed from the same one. */
    boolean areAllDone() {
        return parts.values().stream().allMatch(row -> row.is(State.Part.DONE));
    }

    /** Whether any part has written, and the highest counts. */
    Note sumNotes() {
        return parts.values().stream().map(Note::of).reduce(new Note(false, Map.of()), Note::merge);
    }

    /** A step may delete rows of an earlier one, so the last step that has counted them is believed. */
    Map<String, Long> expectedRows() {
        List<Note> notes = parts.values().stream().map(Note::of).filter(note -> !note.rows().isEmpty()).toList();
        int last = notes.stream().mapToInt(Note::step).max().orElse(0);
        return is(State.Whole.COMPLETE) ? plan().rows() : notes.stream().filter(note -> note.step() == last)
                .reduce(new Note(false, Map.of()), Note::merge).rows();
    }

    void update(Row next) {
        history.transact(null, open -> history.replace(open.connection(), History.PERIOD, period, next));
        period = next;
    }

    /** From now on, changing the basis back does not let the output be continued. */
    void spoil() {
        if (!is(State.Whole.MUST_START_OVER)) {
            update(period.next(State.Whole.MUST_START_OVER));
        }
    }

    /** The same if only a change of the basis is the cause, which an operator may accept. */
    void outdate() {
        if (!is(State.Whole.MUST_START_OVER)) {
            update(period.next(State.Whole.MUST_START_OVER, plan().with("outdated", true).text()));
        }
    }

    /** Writes a period without chunks, whose plan begins as {@code carried}. Pass the result to {@link #forget}. */
    Row reset(Connection connection, Declared declared, String basis, Plan carried) throws SQLException {
        String fences = Long.toString(period.fence());
        String plan = carried.declaring(declared, fences).text();
        Row next = history.replace(connection, History.PERIOD, period,
                period.next(State.Whole.WORKING, plan).over(basis, fences));
        for (String part : parts.keySet()) {
            history.table().delete(connection, history.run(), part);
        }
        return next;
    }

    void forget(Row reset) {
        period = reset;
        parts.clear();
    }

    String describe() {
        Map<String, String> texts = new LinkedHashMap<>();
        parts.forEach((key, row) -> {
            Matcher mark = MARK.matcher(key);
            if (row.is(State.Part.WROTE_APART) && mark.matches()) {
                Long count = batchChunks.get(mark.group(1));
                texts.put(mark.group(1), count == null ? "some chunks" : describeChunks(count));
            } else if (!row.is(State.Part.TORN)) {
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
