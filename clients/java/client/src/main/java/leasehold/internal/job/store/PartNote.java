package leasehold.internal.job.store;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.link.Wire;

/**
 * What a part's row says about the output.
 *
 * @param wrote whether its chunks have changed any row
 * @param rows the period's rows in each table, when the part last counted them
 * @param step how many steps the code had named before the part's
 * @param repeat why it may have written rows twice, or null
 * @param uncompared whether one of its chunks has committed without reading the watched queries again
 */
public record PartNote(boolean wrote, Map<String, Long> rows, TableUsage touched, int step, String repeat, boolean uncompared) {
    public PartNote(boolean wrote, Map<String, Long> rows) {
        this(wrote, rows, TableUsage.NONE, 0, null, false);
    }

    /** A part that committed without a note, as an earlier release's does, may have written. */
    public static PartNote of(JobRow part) {
        JsonNode stored = parse(part == null ? null : part.basis());
        return new PartNote(stored.path("wrote").asBoolean(part != null && part.commits() > 0),
                countsIn(stored.path("rows")),
                new TableUsage(namesIn(stored.path("reads")), namesIn(stored.path("writes"))),
                stored.path("step").asInt(), stored.path("repeat").textValue(), stored.has("uncompared"));
    }

    /** Empty unless the text is a JSON object. */
    public static ObjectNode parse(String text) {
        try {
            return text != null && Wire.JSON.readTree(text) instanceof ObjectNode object ? object : Wire.object();
        } catch (JsonProcessingException other) {
            return Wire.object();
        }
    }

    public static Map<String, Long> countsIn(JsonNode object) {
        Map<String, Long> counts = new HashMap<>();
        object.fieldNames().forEachRemaining(entry -> counts.put(entry, object.get(entry).asLong()));
        return counts;
    }

    public boolean hasRows() {
        return rows.values().stream().anyMatch(count -> count > 0);
    }

    /** With the higher count of each table. */
    public PartNote merge(PartNote other) {
        Map<String, Long> highest = new HashMap<>(rows);
        other.rows.forEach((entry, count) -> highest.merge(entry, count, Math::max));
        return new PartNote(wrote || other.wrote, highest, touched.merge(other.touched), Math.max(step, other.step),
                repeat != null ? repeat : other.repeat, uncompared || other.uncompared);
    }

    public String text() {
        ObjectNode note = Wire.object().put("wrote", wrote).put("step", step)
                .set("rows", Wire.JSON.valueToTree(rows));
        touched.reads().forEach(table -> note.withArray("reads").add(table));
        touched.writes().forEach(table -> note.withArray("writes").add(table));
        Wire.flag(note, "uncompared", uncompared);
        return (repeat == null ? note : note.put("repeat", repeat)).toString();
    }

    private static Set<String> namesIn(JsonNode array) {
        Set<String> names = new TreeSet<>();
        array.forEach(name -> names.add(name.asText()));
        return names;
    }
}
