package leasehold.internal.job.store;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import leasehold.internal.job.output.TableUsage;
import leasehold.internal.link.Wire;

/**
 * What a part's row says about the output. It is the JSON in that row's column {@code basis}.
 *
 * @param wrote whether the part's chunks have changed any row
 * @param rows the period's rows for each entry of the output, when the part last counted them
 * @param step how many steps the code had named before the part's step
 * @param uncompared whether one of its chunks has committed without reading the watched queries again
 */
public record PartNote(boolean wrote, Map<String, Long> rows, TableUsage tables, int step, boolean uncompared) {
    static final PartNote EMPTY = ofCounts(Map.of());

    public static PartNote ofCounts(Map<String, Long> rows) {
        return new PartNote(false, rows, TableUsage.NONE, 0, false);
    }

    /** Reads the note of a row, which may be null. */
    public static PartNote of(JobRow part) {
        if (part == null) {
            return EMPTY;
        }
        JsonNode stored = StoredJson.parse(part.basis());
        // A part that has committed without a note, as one of an earlier release does, may have written.
        boolean wrote = stored.path("wrote").asBoolean(part.commits() > 0);
        Map<String, Long> rows = StoredJson.countsIn(stored.path("rows"));
        var tables = new TableUsage(namesIn(stored.path("reads")), namesIn(stored.path("writes")));
        return new PartNote(wrote, rows, tables, stored.path("step").asInt(), stored.has("uncompared"));
    }

    public boolean hasRows() {
        return rows.values().stream().anyMatch(count -> count > 0);
    }

    /** Returns what either note says, with the higher count of each entry. */
    public PartNote merge(PartNote other) {
        Map<String, Long> highest = new HashMap<>(rows);
        other.rows.forEach((entry, count) -> highest.merge(entry, count, Math::max));
        return new PartNote(
                wrote || other.wrote,
                highest,
                tables.merge(other.tables),
                Math.max(step, other.step),
                uncompared || other.uncompared);
    }

    public PartNote withRows(Map<String, Long> counts) {
        return new PartNote(wrote, counts, tables, step, uncompared);
    }

    String toJson() {
        ObjectNode note = Wire.object().put("wrote", wrote).put("step", step);
        note.set("rows", Wire.JSON.valueToTree(rows));
        tables.reads().forEach(table -> note.withArray("reads").add(table));
        tables.writes().forEach(table -> note.withArray("writes").add(table));
        Wire.flag(note, "uncompared", uncompared);
        return note.toString();
    }

    private static Set<String> namesIn(JsonNode array) {
        return new TreeSet<>(StoredJson.textsIn(array));
    }
}
