package leasehold.internal.job;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import leasehold.internal.job.calendar.Calendar;
import leasehold.internal.job.store.JobStore;
import leasehold.internal.job.store.RowState;
import leasehold.internal.job.store.StoredJson;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Messages;

/** The kind and the calendar that a release takes from the sealed job that it follows. */
public record InheritedCalendar(String kind, CalendarCall.Terms terms) {
    /**
     * What a release without a calendar has declared.
     *
     * @param kind null if any kind will do
     * @param first the period with which the release wants to begin, or null
     */
    public record Request(String kind, String release, String sealedJob, String first, Instant now) {}

    /** A release that is first called this soon after its job was deployed together with that. */
    private static final long TOGETHER_S = 86400;

    /** The declared terms are the sealed job's, if a framework knows them. If they are null, that job's row tells. */
    public static InheritedCalendar find(JobStore store, Request request, CalendarCall.Terms declared) {
        Map<String, JsonNode> rows = readCalendars(store);
        String kind = declared != null ? request.kind : findKind(rows, request);
        JsonNode terms = declared != null ? toJson(declared) : rows.get(kind + "/" + request.sealedJob).get("terms");
        JsonNode releaseRow = rows.get(kind + "/" + request.release);
        String jobsFirst = terms.path("first").asText();
        if (request.first == null && releaseRow != null && storedFirst(releaseRow) != null) {
            CalendarCall.Terms old = fromJson(releaseRow.get("terms"), storedFirst(releaseRow), request.sealedJob);
            CalendarCall.Terms present = fromJson(terms, jobsFirst, request.sealedJob);
            boolean hasNewLength = old.calendar().unit != present.calendar().unit;
            if (hasNewLength && old.calendar().firstDay.isBefore(present.calendar().firstDay)) {
                // The release follows the job once it has sent the periods of the old length.
                boolean owesOld = readUnsent(store, kind, request).stream()
                        .map(old.calendar()::numberOf)
                        .filter(number -> number != null && number >= 0)
                        .map(old.calendar()::period)
                        .anyMatch(period -> period.start().isBefore(present.calendar().period(0).start()));
                return new InheritedCalendar(kind, owesOld ? old : present);
            }
        }
        if (request.first == null && releaseRow == null && hasOlderPeriods(store, kind, request, rows)) {
            throw Messages.RELEASE_ADDED.reason(request.sealedJob, request.release, jobsFirst).toException();
        }
        String first = firstOf(request.first, releaseRow, jobsFirst);
        if (first != null) {
            return new InheritedCalendar(kind, fromJson(terms, first, request.sealedJob));
        }
        String stored = storedFirst(releaseRow);
        if (stored == null) {
            throw Messages.FIRST_UNKNOWN.reason(request.release).toException();
        }
        throw Messages.FIRST_LATER.reason(request.sealedJob, jobsFirst, request.release, stored).toException();
    }

    /**
     * Returns the release's first period, or null to refuse, as tests/clients/rules/followers.txt says.
     *
     * @param given the period that the release names, or null
     * @param releaseRow the JSON in the release's own row, or null if it has never run
     */
    public static String firstOf(String given, JsonNode releaseRow, String jobsFirst) {
        if (given != null) {
            return given;
        }
        if (releaseRow == null) {
            return jobsFirst;
        }
        String stored = storedFirst(releaseRow);
        boolean leavesNoPeriodOut = stored != null && stored.compareTo(jobsFirst) <= 0;
        return leavesNoPeriodOut ? stored : null;
    }

    /** Returns the terms as a job's row stores them. */
    static ObjectNode toJson(CalendarCall.Terms terms) {
        Calendar calendar = terms.calendar();
        ObjectNode stored = Wire.object()
                .put("every", calendar.unit.toString())
                .put("first", calendar.first)
                .put("zone", calendar.zone.getId())
                .put("delay_ms", calendar.delay.toMillis())
                .put("late_ms", terms.lateAfter().toMillis());
        return terms.catchUp() == null ? stored : stored.put("catch_up", terms.catchUp());
    }

    private static CalendarCall.Terms fromJson(JsonNode stored, String first, String sealedJob) {
        Calendar.Unit unit = Calendar.Unit.parse(stored.path("every").asText());
        Duration delay = Duration.ofMillis(stored.path("delay_ms").asLong());
        var calendar = new Calendar(unit, first, stored.path("zone").asText(), delay);
        Duration lateAfter = Duration.ofMillis(stored.path("late_ms").asLong());
        Integer catchUp = stored.has("catch_up") ? Integer.valueOf(stored.get("catch_up").asInt()) : null;
        return new CalendarCall.Terms(calendar, lateAfter, catchUp, sealedJob);
    }

    /** Tells whether the job has been finishing periods for so long that other means may have paid them. */
    private static boolean hasOlderPeriods(JobStore store, String kind, Request request, Map<String, JsonNode> rows) {
        JsonNode jobRow = rows.get(kind + "/" + request.sealedJob);
        if (jobRow == null || request.now.getEpochSecond() - jobRow.path("began_at").asLong() < TOGETHER_S) {
            return false;
        }
        return !readUnsent(store, kind, request).isEmpty();
    }

    /** Returns the periods that the job has finished, and that the release has neither finished nor closed. */
    private static Set<String> readUnsent(JobStore store, String kind, Request request) {
        return store.query(connection -> {
            String sealedJob = kind + "/" + request.sealedJob + "/";
            Set<String> unsent = new HashSet<>(store.table().readFinished(connection, sealedJob).keySet());
            store.table().readStates(connection, kind + "/" + request.release + "/").forEach((name, row) -> {
                if (row.is(RowState.Period.FINISHED) || row.is(RowState.Period.CLOSED)) {
                    unsent.remove(name);
                }
            });
            return unsent;
        });
    }

    private static String storedFirst(JsonNode row) {
        return row.at("/terms/first").textValue();
    }

    private static String findKind(Map<String, JsonNode> rows, Request request) {
        List<String> kinds = rows.keySet().stream()
                .filter(run -> run.endsWith("/" + request.sealedJob) && rows.get(run).has("terms"))
                .map(run -> run.split("/")[0])
                .filter(kind -> request.kind == null || request.kind.equals(kind))
                .toList();
        if (kinds.isEmpty()) {
            throw Messages.NO_CALENDAR.reason(request.release, request.sealedJob).toException();
        }
        if (kinds.size() > 1) {
            String candidates = String.join(" and ", kinds);
            throw Messages.KIND_AMBIGUOUS.reason(request.release, candidates, request.sealedJob).toException();
        }
        return kinds.get(0);
    }

    /** Returns the JSON in each calendar job's row, by {@code kind/job}. */
    private static Map<String, JsonNode> readCalendars(JobStore store) {
        Map<String, JsonNode> rows = new TreeMap<>();
        if (store.readOrCreate() != null) {
            store.query(store.table()::readCalendars).forEach((run, row) -> rows.put(run, StoredJson.positionOf(row)));
        }
        return rows;
    }
}
