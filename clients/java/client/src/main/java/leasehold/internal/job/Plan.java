package leasehold.internal.job;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import leasehold.internal.link.Wire;

/** The JSON object in a period's row that says how the period is being settled. It keeps keys that it does not know. */
record Plan(ObjectNode json) {
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ssxxx");

    /** Empty if the row is null, or if a client without plans has started the period over since it was written. */
    static Plan of(Row period) {
        ObjectNode stored = Note.parse(period == null ? null : period.position());
        boolean isCurrent = period != null && period.fences() != null
                && stored.path("since").asText().equals(period.fences().split(",")[0]);
        return new Plan(isCurrent ? stored : Wire.object());
    }

    int version() {
        return json.path("version").asInt();
    }

    /** Whether it lists all steps. */
    boolean isSealed() {
        return json.path("sealed").asBoolean();
    }

    /** See {@link Declared#isStrict}. */
    boolean isStrict() {
        return json.path("strict").asBoolean();
    }

    /** Whether it has started over without seeing which tables its chunks had written. */
    boolean isBlind() {
        return json.path("blind").asBoolean();
    }

    /** Each with its number of parts. */
    Map<String, Integer> steps() {
        Map<String, Integer> steps = new LinkedHashMap<>();
        json.path("steps").forEach(step -> steps.put(step.path(0).asText(), step.path(1).asInt()));
        return steps;
    }

    Output output(String period) {
        List<String> entries = new ArrayList<>();
        json.path("output").forEach(entry -> entries.add(entry.asText()));
        return new Output(entries, List.of(), span(period));
    }

    Span span(String period) {
        return new Span(period, time("start"), time("end"));
    }

    /** The counts at the finish. */
    Map<String, Long> rows() {
        return Note.countsIn(json.path("rows"));
    }

    /** What a complete period tells consumers. Any attempt that finishes it sends the same. */
    ObjectNode result() {
        ObjectNode result = Wire.object().put("version", version());
        json.path("rows").fieldNames().forEachRemaining(
                entry -> result.withObject("/rows").set(entry.replace("\"", ""), json.get("rows").get(entry)));
        return json.path("totals").isEmpty() ? result : result.set("totals", json.get("totals"));
    }

    JsonNode watched() {
        return json.path("watched");
    }

    Plan declaring(Declared declared, String fences) {
        ObjectNode next = json.deepCopy().remove(List.of("output", "after", "strict"));
        next.put("since", Long.parseLong(fences.split(",")[0])).put("version", declared.version());
        if (declared.output().isDeclared()) {
            declared.output().entries().forEach(next.putArray("output")::add);
        }
        if (declared.after() != null) {
            next.put("after", declared.after());
        }
        Wire.flag(next, "strict", declared.isStrict());
        if (declared.hasCalendar()) {
            Span period = declared.period();
            next.put("start", TIME.format(period.start())).put("end", TIME.format(period.end()));
            next.put("zone", period.start().getZone().getId());
        }
        return new Plan(next);
    }

    Plan sealing(Map<String, Integer> steps) {
        ObjectNode next = json.deepCopy().put("sealed", true);
        ArrayNode list = next.putArray("steps");
        steps.forEach((name, count) -> list.addArray().add(name).add(count));
        return new Plan(next);
    }

    Plan with(String key, Object value) {
        return new Plan(json.deepCopy().set(key, Wire.JSON.valueToTree(value)));
    }

    String text() {
        return json.toString();
    }

    private ZonedDateTime time(String key) {
        return !json.has(key) ? null : OffsetDateTime.parse(json.get(key).asText())
                .atZoneSameInstant(ZoneId.of(json.get("zone").asText()));
    }
}
