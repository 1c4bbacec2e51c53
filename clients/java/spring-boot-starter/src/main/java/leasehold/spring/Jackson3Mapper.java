package leasehold.spring;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import leasehold.Mapper;
import org.springframework.beans.factory.BeanFactory;
import tools.jackson.core.JacksonException;
import tools.jackson.core.JsonGenerator;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;

/** The application's Jackson 3 mapper. It also writes the Jackson 2 trees that {@code payload()} returns. */
record Jackson3Mapper(JsonMapper jackson) implements Mapper {
    static Mapper find(BeanFactory beans) {
        JsonMapper own = beans.getBeanProvider(JsonMapper.class).getIfUnique();
        var trees = new SimpleModule("leasehold").addSerializer(JsonNode.class, new ValueSerializer<>() {
            @Override
            public void serialize(JsonNode tree, JsonGenerator json, SerializationContext context) {
                json.writeRawValue(tree.toString());
            }
        });
        return own == null ? null : new Jackson3Mapper(own.rebuild().addModule(trees).build());
    }

    @Override
    public String write(Object value) throws IOException {
        try {
            return jackson.writeValueAsString(value);
        } catch (JacksonException error) {
            throw new IOException(error.getMessage(), error);
        }
    }

    @Override
    public <T> T read(String json, Class<T> type) throws IOException {
        try {
            return jackson.readValue(json, type);
        } catch (JacksonException error) {
            throw new IOException(error.getMessage(), error);
        }
    }
}
