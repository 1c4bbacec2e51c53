package leasehold.internal.job;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.time.Instant;
import java.util.function.Consumer;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.store.JobRow;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.Plan;
import leasehold.internal.job.store.RowState;
import leasehold.internal.job.store.StoredJson;

/** The row of a calendar job as a whole. Hosts write it without a lease, so a write may lose to another host's. */
public final class CalendarRow {
    /** The script that removes Leasehold from an application adds a row with this part beside each calendar's. */
    static final String REMOVED = "removed";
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

    /** Stores what the job's release must know, unless the row has it already. */
    void storeTerms(CalendarCall.Terms terms, boolean holdsOnChange) {
        // The terms are written and read back, so that the types of their numbers do not make them differ.
        ObjectNode wanted = StoredJson.parse(InheritedCalendar.toJson(terms).toString());
        if (!content().path("terms").equals(wanted) || content().path("holds").asBoolean() != holdsOnChange) {
            write(content().put("holds", holdsOnChange).set("terms", wanted));
        }
    }

    /** Notes that the job sets out to finish its first period. */
    void noteBeginning(Instant now) {
        write(content().put("began_at", now.getEpochSecond()));
    }

    /**
     * Tells a release whether the job has compared the period's input since it was asked to, or need not. Only the
     * job's own process has the watched queries, so this asks the job's next call to repeat them.
     */
    public static boolean hasJobCompared(JobStore period, Plan plan) {
        if (plan.watchedDigests().isEmpty()) {
            return true;
        }
        JobStore job = period.ofRun(period.job());
        var jobRow = new CalendarRow(job, job.readPeriod());
        ObjectNode content = jobRow.content();
        String question = period.periodName() + " " + plan.firstFence();
        if (!content.path("holds").asBoolean() || question.equals(content.path("answered").asText())) {
            return true;
        }
        if (!question.equals(content.path("asked").asText())) {
            jobRow.write(content.put("asked", question));
        }
        return false;
    }

    /** Passes on the name of the period that a release wants compared, if there is one, and then notes the answer. */
    void answerRelease(Consumer<String> compare) {
        String question = content().path("asked").asText();
        if (!question.equals(content().path("answered").asText())) {
            compare.accept(question.substring(0, question.lastIndexOf(' ')));
            write(content().put("answered", question));
        }
    }

    /** Returns the next period's number in a round that goes back in time, from {@code newest} to {@code oldest}. */
    long takeTurn(long oldest, long newest) {
        long last = content().path("turn").asLong();
        long turn = last > oldest && last <= newest + 1 ? last - 1 : newest;
        if (turn != last) {
            write(content().put("turn", turn));
        }
        return turn;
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
