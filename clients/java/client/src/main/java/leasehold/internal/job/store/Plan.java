package leasehold.internal.job.store;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.math.BigDecimal;
import java.sql.Connection;
import java.sql.SQLException;
import java.time.OffsetDateTime;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import leasehold.PeriodResult;
import leasehold.internal.job.calendar.PeriodSpan;
import leasehold.internal.job.output.Output;
import leasehold.internal.job.seal.SealedRows;
import leasehold.internal.job.spec.JobSpec;
import leasehold.internal.link.Wire;
import leasehold.internal.text.Say;

/** The JSON object in a period's row that says how the period is being settled. It keeps keys that it does not know. */
public record Plan(ObjectNode json) {
    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("uuuu-MM-dd'T'HH:mm:ssxxx");

    /** Empty if the row is null, or if a client without plans has started the period over since it was written. */
    public static Plan of(JobRow period) {
        ObjectNode stored = parse(period);
        boolean isCurrent = period != null && period.fences() != null
                && stored.path("since").asText().equals(period.fences().split(",")[0]);
        return new Plan(isCurrent ? stored : Wire.object());
    }

    /** The object in a row's position. Empty if the row is null. */
    public static ObjectNode parse(JobRow row) {
        return PartNote.parse(row == null ? null : row.position());
    }

    public int version() {
        return json.path("version").asInt();
    }

    /** Whether it lists all steps. */
    public boolean isSealed() {
        return json.path("sealed").asBoolean();
    }

    /** See {@link JobSpec#isStrict}. */
    public boolean isStrict() {
        return json.path("strict").asBoolean();
    }

    /** Whether it has started over without seeing which tables its chunks had written. */
    public boolean isBlind() {
        return json.path("blind").asBoolean();
    }

    /** Each with its number of parts. */
    public Map<String, Integer> steps() {
        Map<String, Integer> steps = new LinkedHashMap<>();
        json.path("steps").forEach(step -> steps.put(step.path(0).asText(), step.path(1).asInt()));
        return steps;
    }

    public Output output(String period) {
        return new Output(texts("output"), List.of(), span(period));
    }

    public PeriodSpan span(String period) {
        return new PeriodSpan(period, time("start"), time("end"));
    }

    /** The counts at the finish. */
    public Map<String, Long> rows() {
        return PartNote.countsIn(json.path("rows"));
    }

    /** What a complete period tells consumers. Any attempt that finishes it sends the same. */
    public ObjectNode result() {
        ObjectNode result = Wire.object().put("version", version());
        json.path("rows").fieldNames().forEachRemaining(
                entry -> result.withObject("/rows").set(entry.replace("\"", ""), json.get("rows").get(entry)));
        for (String key : List.of("totals", "seal", "doubts", "accepted", "transfers")) {
            if (json.path(key).isTextual() || !json.path(key).isEmpty()) {
                result.set(key, json.get(key));
            }
        }
        return result;
    }

    public PeriodResult toResult(String period) {
        Map<String, BigDecimal> totals = new LinkedHashMap<>();
        json.path("totals").fieldNames()
                .forEachRemaining(name -> totals.put(name, new BigDecimal(json.get("totals").get(name).asText())));
        List<PeriodResult.Accepted> accepted = new ArrayList<>();
        json.path("accepted").forEach(
                one -> accepted.add(new PeriodResult.Accepted(one.path("actor").asText(),
                        one.path("change").asText())));
        List<String> doubts = texts("doubts");
        if (sealFault() != null) {
            doubts.add(Say.CANNOT_RELEASE.of(sealFault()));
        }
        return new PeriodResult(period, seal(), version(), PartNote.countsIn(result().path("rows")), totals, doubts,
                accepted);
    }

    /** Null if it has none. */
    public String seal() {
        return json.path("seal").textValue();
    }

    /** Whether a job without a guard has committed chunks without comparing its watched queries. */
    public boolean hasUncomparedCommits() {
        return texts("lacks").contains(Say.UNCOMPARED_COMMITS.code());
    }

    public boolean hasCurrency() {
        return json.path("sealing").has("currency");
    }

    /** Whether the seal was checked against its rows when it was made. Release 0.6.0 did not do that. */
    public boolean isSealChecked() {
        return json.path("seal_checked").asBoolean();
    }

    /** What that check has found, or null. */
    public String sealFault() {
        return json.path("unsendable").textValue();
    }

    /** The report, if there is one, that a redo has discarded what a Sender wrote into the output. */
    public List<String> lostMarks() {
        return json.has("marks_lost") ? List.of(json.get("marks_lost").asText()) : List.of();
    }

    public SealedRows sealed(Connection connection, String run, String period) throws SQLException {
        return new SealedRows(connection, run, json.path("sealing"), output(period));
    }

    public boolean isRelease() {
        return json.path("release").asBoolean();
    }

    /** The rows that were left when a discard function had booked reversals. */
    public Map<String, Long> reversed() {
        return PartNote.countsIn(json.path("reversed"));
    }

    public List<String> texts(String key) {
        List<String> texts = new ArrayList<>();
        json.path(key).forEach(text -> texts.add(text.asText()));
        return texts;
    }

    /** The committed chunks count as those of this version. */
    public Plan accepting(String actor, String change, int version, String fences) {
        ObjectNode next = json.deepCopy().remove(List.of("outdated"));
        next.put("version", version).put("since", Long.parseLong(fences.split(",")[0]));
        next.withArray("accepted").addObject().put("actor", actor).put("change", change);
        return new Plan(next);
    }

    public JsonNode watched() {
        return json.path("watched");
    }

    public Plan declaring(JobSpec declared, String fences) {
        ObjectNode next = json.deepCopy()
                .remove(List.of("output", "after", "strict", "sealing", "seal", "seal_checked", "unsendable"));
        next.put("since", Long.parseLong(fences.split(",")[0])).put("version", declared.version());
        if (declared.output().isDeclared()) {
            declared.output().entries().forEach(next.putArray("output")::add);
        }
        if (declared.after() != null) {
            next.put("after", declared.after());
        }
        Wire.flag(next, "strict", declared.isStrict());
        Wire.flag(next, "release", declared.release() != null);
        if (declared.sealing() != null) {
            next.set("sealing", declared.sealing());
        }
        if (declared.hasCalendar()) {
            PeriodSpan period = declared.period();
            next.put("start", TIME.format(period.start())).put("end", TIME.format(period.end()));
            next.put("zone", period.start().getZone().getId());
        }
        return new Plan(next);
    }

    public Plan sealing(Map<String, Integer> steps) {
        ObjectNode next = json.deepCopy().put("sealed", true);
        ArrayNode list = next.putArray("steps");
        steps.forEach((name, count) -> list.addArray().add(name).add(count));
        return new Plan(next);
    }

    public Plan with(String key, Object value) {
        return new Plan(json.deepCopy().set(key, Wire.JSON.valueToTree(value)));
    }

    /** Unchanged if the value is null, false or empty. */
    public Plan withAny(String key, Object value) {
        JsonNode tree = Wire.JSON.valueToTree(value);
        return value != null && (tree.isTextual() || tree.asBoolean() || !tree.isEmpty()) ? with(key, value) : this;
    }

    public String text() {
        return json.toString();
    }

    private ZonedDateTime time(String key) {
        return !json.has(key) ? null : OffsetDateTime.parse(json.get(key).asText())
                .atZoneSameInstant(ZoneId.of(json.get("zone").asText()));
    }
}
