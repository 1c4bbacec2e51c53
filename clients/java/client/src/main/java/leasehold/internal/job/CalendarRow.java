package leasehold.internal.job;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.Locale;
import java.util.function.Consumer;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.job.store.RowState;

/** The row of a calendar job as a whole. Hosts write it without a lease, so a write may lose to another's. */
final class CalendarRow {
    private final JobStore history;
    private JobRow row;

    /** The history is that of {@code kind/job}, and the row is null if there is none yet. */
    CalendarRow(JobStore history, JobRow row) {
        this.history = history;
        this.row = row;
    }

    JsonNode get(String key) {
        return content().path(key);
    }

    /** Numbers are compared as they would be read back, whatever their type. */
    boolean has(String key, ObjectNode value) {
        return get(key).equals(PartNote.parse(value.toString()));
    }

    /** The calendar whose first call was accepted, or null. Only its names have a meaning. */
    Calendar accepted() {
        return !get("every").isTextual() ? null : new Calendar(
                Calendar.Unit.valueOf(get("every").asText().toUpperCase(Locale.ROOT)), get("first").asText(), "UTC",
                Duration.ZERO);
    }

    void change(Consumer<ObjectNode> change) {
        ObjectNode content = content();
        change.accept(content);
        JobRow next = (row != null ? row : JobRow.of(0, 0, RowState.CALENDAR)).next(RowState.CALENDAR, content.toString());
        history.writeUnleased(row, next);
        row = history.readPeriod();
    }

    private ObjectNode content() {
        return PartNote.parse(row == null ? null : row.position());
    }
}
