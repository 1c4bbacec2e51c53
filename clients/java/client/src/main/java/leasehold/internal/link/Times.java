package leasehold.internal.link;

import com.fasterxml.jackson.core.JsonGenerator;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.databind.DeserializationContext;
import com.fasterxml.jackson.databind.JsonDeserializer;
import com.fasterxml.jackson.databind.JsonSerializer;
import com.fasterxml.jackson.databind.SerializerProvider;
import com.fasterxml.jackson.databind.module.SimpleModule;
import com.fasterxml.jackson.databind.ser.std.ToStringSerializer;
import java.io.IOException;
import java.sql.Timestamp;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.OffsetTime;
import java.time.Period;
import java.time.Year;
import java.time.YearMonth;
import java.time.ZonedDateTime;
import java.util.Date;
import java.util.function.Function;

/** Dates and times as ISO 8601 text. Jackson's own module for them is optional, and takes precedence if present. */
final class Times extends SimpleModule {
    Times() {
        add(Instant.class, Instant::parse);
        add(LocalDate.class, LocalDate::parse);
        add(LocalTime.class, LocalTime::parse);
        add(LocalDateTime.class, LocalDateTime::parse);
        add(OffsetTime.class, OffsetTime::parse);
        add(OffsetDateTime.class, OffsetDateTime::parse);
        add(ZonedDateTime.class, ZonedDateTime::parse);
        add(Year.class, Year::parse);
        add(YearMonth.class, YearMonth::parse);
        add(Duration.class, Duration::parse);
        add(Period.class, Period::parse);
        addSerializer(Timestamp.class, new JsonSerializer<>() {
            @Override
            public void serialize(Timestamp value, JsonGenerator json, SerializerProvider others) throws IOException {
                if (value.getNanos() % 1_000_000 == 0) {
                    others.defaultSerializeDateValue(new Date(value.getTime()), json);
                } else { // the default format ends at milliseconds
                    json.writeString(value.toInstant().toString());
                }
            }
        });
    }

    private <T> void add(Class<T> type, Function<String, T> parse) {
        addSerializer(type, ToStringSerializer.instance);
        addDeserializer(type, new JsonDeserializer<T>() {
            @Override
            public T deserialize(JsonParser json, DeserializationContext context) throws IOException {
                return parse.apply(context.readValue(json, String.class));
            }
        });
    }
}
