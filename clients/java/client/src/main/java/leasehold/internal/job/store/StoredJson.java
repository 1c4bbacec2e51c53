package leasehold.internal.job.store;

import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import leasehold.internal.link.Wire;

/** Reads the JSON in the text columns of leasehold_job. A member that is missing reads as empty. */
public final class StoredJson {
    private StoredJson() {}

    /** Returns the object in the row's column last_position. It is empty if the row is null. */
    public static ObjectNode positionOf(JobRow row) {
        return parse(row == null ? null : row.position());
    }

    /** Returns an empty object unless the text is a JSON object. */
    public static ObjectNode parse(String text) {
        try {
            return text != null && Wire.JSON.readTree(text) instanceof ObjectNode object ? object : Wire.object();
        } catch (JsonProcessingException notJson) {
            return Wire.object();
        }
    }

    static List<String> textsIn(JsonNode array) {
        List<String> texts = new ArrayList<>();
        array.forEach(text -> texts.add(text.asText()));
        return texts;
    }

    static Map<String, Long> countsIn(JsonNode object) {
        return membersOf(object, JsonNode::asLong);
    }

    static <T> Map<String, T> membersOf(JsonNode object, Function<JsonNode, T> read) {
        Map<String, T> members = new LinkedHashMap<>();
        object.fieldNames().forEachRemaining(name -> members.put(name, read.apply(object.get(name))));
        return members;
    }
}
