package leasehold.internal.link;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.Module;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.module.SimpleModule;
import java.io.IOException;
import leasehold.Mapper;

/** Converts the application's objects, with its mapper or, if that is null, with the client's. */
public record Payloads(Mapper mapper) {
    /** Jackson 2 would take a tree of Jackson 3 for a bean, and write its getters. */
    static Module jackson3Trees() {
        var module = new SimpleModule("leasehold.jackson3");
        try {
            module.addSerializer(Class.forName("tools.jackson.databind.JsonNode"), new JsonSerializer<Object>() {
                @Override
                public void serialize(Object tree, JsonGenerator json, SerializerProvider others) throws IOException {
                    json.writeTree(Wire.JSON.readTree(tree.toString()));
                }
            });
        } catch (ClassNotFoundException absent) {
            Link.LOG.trace("Jackson 3 is absent");
        }
        return module;
    }

    /** Null for null. */
    public JsonNode toTree(Object value) {
        if (value == null) {
            return null;
        }
        try {
            return mapper == null || value instanceof JsonNode ? Wire.JSON.valueToTree(value)
                    : Wire.JSON.readTree(mapper.write(value));
        } catch (IOException error) {
            throw new IllegalArgumentException(error.getMessage(), error);
        }
    }

    public <T> T fromTree(JsonNode tree, Class<T> type) {
        try {
            return mapper == null || JsonNode.class.isAssignableFrom(type) ? Wire.JSON.convertValue(tree, type)
                    : mapper.read(tree.toString(), type);
        } catch (IOException error) {
            throw new IllegalArgumentException(error.getMessage(), error);
        }
    }
}
