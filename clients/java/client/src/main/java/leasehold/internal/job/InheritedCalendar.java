package leasehold.internal.job;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import leasehold.LeaseException;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.PartNote;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/** The kind and the calendar that a release takes from the job that it follows. */
public record InheritedCalendar(String kind, CalendarCall.Terms terms) {
    /** What a job's row stores of its calendar. */
    static ObjectNode describe(CalendarCall.Terms terms) {
        Calendar calendar = terms.calendar();
        ObjectNode stored = Wire.object().put("every", calendar.unit.toString()).put("first", calendar.first)
                .put("zone", calendar.zone.getId()).put("delay_ms", calendar.delay.toMillis())
                .put("late_ms", terms.lateAfter().toMillis());
        return terms.catchUp() == null ? stored : stored.put("catch_up", terms.catchUp());
    }

    /**
     * As in tests/clients/rules/followers.txt.
     *
     * @param given may be null
     * @param own the release's row, or null
     * @return null if it is refused
     */
    public static String firstOf(String given, JsonNode own, String ofEarlier) {
        String stored = own == null ? ofEarlier : own.at("/terms/first").textValue();
        return given != null ? given : stored != null && stored.compareTo(ofEarlier) <= 0 ? stored : null;
    }

    /**
     * @param kind null for any
     * @param declared the earlier job's calendar, if a framework knows it; otherwise null, and its row must tell
     */
    public static InheritedCalendar find(JobStore record, String kind, String job, String after, String first,
            CalendarCall.Terms declared) {
        Map<String, JsonNode> rows = readCalendars(record);
        List<String> kinds = declared != null ? List.of(kind) : rows.keySet().stream()
                .filter(run -> run.endsWith("/" + after) && rows.get(run).has("terms")).map(run -> run.split("/")[0])
                .filter(one -> kind == null || kind.equals(one)).toList();
        if (kinds.size() != 1) {
            throw new LeaseException(kinds.isEmpty() ? Say.NO_CALENDAR.of(job, after)
                    : Say.KIND_AMBIGUOUS.of(job, String.join(" and ", kinds), after));
        }
        JsonNode terms = declared != null ? describe(declared) : rows.get(kinds.get(0) + "/" + after).get("terms");
        JsonNode own = rows.get(kinds.get(0) + "/" + job);
        String begin = firstOf(first, own, terms.path("first").asText());
        if (begin == null) {
            String stored = own.at("/terms/first").textValue();
            throw new LeaseException(stored == null ? Say.FIRST_UNKNOWN.of(job)
                    : Say.FIRST_LATER.of(after, terms.path("first").asText(), job, stored));
        }
        var calendar = new Calendar(Calendar.Unit.valueOf(terms.path("every").asText().toUpperCase(Locale.ROOT)), begin,
                terms.path("zone").asText(), Duration.ofMillis(terms.path("delay_ms").asLong()));
        return new InheritedCalendar(kinds.get(0), new CalendarCall.Terms(calendar,
                Duration.ofMillis(terms.path("late_ms").asLong()),
                terms.has("catch_up") ? Integer.valueOf(terms.get("catch_up").asInt()) : null, after));
    }

    private static Map<String, JsonNode> readCalendars(JobStore record) {
        Map<String, JsonNode> rows = new TreeMap<>();
        if (record.readOrCreate() != null) {
            record.transact(null, open -> record.table().readCalendars(open.connection())
                    .forEach((run, row) -> rows.put(run, PartNote.parse(row.position()))));
        }
        return rows;
    }
}
