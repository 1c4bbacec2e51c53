package leasehold;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;

/** Maps payloads and results to JSON and back, in place of the client's own Jackson settings. */
public interface Mapper {
    String write(Object value) throws IOException;

    <T> T read(String json, Class<T> type) throws IOException;

    static Mapper of(ObjectMapper jackson) {
        return new Mapper() {
            @Override
            public String write(Object value) throws IOException {
                return jackson.writeValueAsString(value);
            }

            @Override
            public <T> T read(String json, Class<T> type) throws IOException {
                return jackson.readValue(json, type);
            }
        };
    }
}
