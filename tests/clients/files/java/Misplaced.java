package other;

import jakarta.persistence.AttributeConverter;
import jakarta.persistence.Convert;
import jakarta.persistence.Entity;
import jakarta.persistence.Id;
import leasehold.spring.StoredFile;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;

/** Entities with which an application must not start. */
@EnableAutoConfiguration
public class Misplaced {
    public static class Prefix implements AttributeConverter<String, String> {
        @Override
        public String convertToDatabaseColumn(String key) {
            return "/" + key;
        }

        @Override
        public String convertToEntityAttribute(String column) {
            return column.substring(1);
        }
    }

    @Entity(name = "Converted")
    public static class Converted {
        @Id long id;
        @StoredFile @Convert(converter = Prefix.class) String file;
    }

    @Entity(name = "InId")
    public static class InId {
        @Id @StoredFile String file;
    }
}
