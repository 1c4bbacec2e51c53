package leasehold.internal.job;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.time.Instant;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.RowState;
import leasehold.internal.job.store.StoredJson;

/** The row of a calendar job as a whole. Hosts write it without a lease, so a write may lose to another host's. */
final class CalendarRow {
    private static final long REMINDER_S = Duration.ofDays(1).toSeconds();

    private final JobStore store;
    private JobRow row;

    /** The store's run is {@code kind/job}. The row is null if there is none yet. */
    CalendarRow(JobStore store, JobRow row) {
        this.store = store;
        this.row = row;
    }

    /** Returns the calendar whose first call was accepted, or null. Only the names of its periods have a meaning. */
    Calendar acceptedCalendar() {
        JsonNode content = content();
        if (!content.path("every").isTextual()) {
            return null;
        }
        Calendar.Unit unit = Calendar.Unit.parse(content.get("every").asText());
        return new Calendar(unit, content.path("first").asText(), "UTC", Duration.ZERO);
    }

    /** Records the accepted calendar. If the job stores its terms, they are in the same write. */
    void accept(CalendarCall.Terms terms, boolean storesTerms) {
        Calendar calendar = terms.calendar();
        ObjectNode next = content().put("every", calendar.unit.toString()).put("first", calendar.first);
        if (storesTerms) {
            next.set("terms", InheritedCalendar.toJson(terms));
        }
        write(next);
    }

    /** Stores the terms for a release that names no calendar, unless the row has them already. */
    void storeTerms(CalendarCall.Terms terms) {
        // The terms are written and read back, so that the types of their numbers do not make them differ.
        ObjectNode wanted = StoredJson.parse(InheritedCalendar.toJson(terms).toString());
        if (!content().path("terms").equals(wanted)) {
            write(content().set("terms", wanted));
        }
    }

    /** Tells whether a report with this digest differs from the last one, or repeats it after a day. */
    boolean isReportDue(String digest, Instant now) {
        JsonNode content = content();
        long ageS = Math.abs(now.getEpochSecond() - content.path("reported_at").asLong());
        return !digest.equals(content.path("reported").asText()) || ageS >= REMINDER_S;
    }

    void noteReport(String digest, Instant now) {
        write(content().put("reported", digest).put("reported_at", now.getEpochSecond()));
    }

    /** Returns when the job next looks for late changes, in epoch seconds. */
    long nextComparison() {
        return content().path("compare_at").asLong();
    }

    void postponeComparison(long epochSecond) {
        write(content().put("compare_at", epochSecond));
    }

    private void write(ObjectNode content) {
        JobRow before = row != null ? row : JobRow.of(0, 0, RowState.CALENDAR);
        store.writeUnleased(row, before.next(RowState.CALENDAR, content.toString()));
        row = store.readPeriod();
    }

    private ObjectNode content() {
        return StoredJson.positionOf(row);
    }
}
