package leasehold.internal.link;

import com.fasterxml.jackson.databind.JsonNode;
import java.util.Map;
import java.util.function.Consumer;
import leasehold.LeaseException;
import org.apache.kafka.clients.producer.ProducerRecord;

/** One message and what became of it. Guarded by its link's monitor; times are those of {@link Link#now}. */
public final class Command {
    public static final long NEVER = Long.MAX_VALUE;

    public final String id;
    final String topic;
    public final String type;
    public final String subject;
    public final byte[] data;
    final long askedAt = Link.now();
    /** Whether it is a job's start or report. */
    final boolean isOfJob;
    public String traceparent;
    public Consumer<Command> onResult;
    public long due;
    public long expires = NEVER;
    public long firstSent = NEVER;
    public int deliveries;
    boolean isFollowed;
    public JsonNode result;
    public JsonNode grant;
    LeaseException error;

    Command(String id, String topic, String type, String subject, JsonNode data) {
        this.id = id;
        this.topic = topic;
        this.type = type;
        this.subject = Wire.checkName(subject, Wire.NAME_BYTES);
        this.data = Wire.encode(data);
        isOfJob = type.endsWith(".report") || isStart() && data.has("job");
    }

    boolean isStart() {
        return type.endsWith(".start");
    }

    public boolean is(String outcome) {
        return result != null && Wire.outcome(result).equals(outcome);
    }

    ProducerRecord<String, byte[]> toRecord() {
        var record = new ProducerRecord<>(topic, subject, data);
        Map.of("ce_specversion", "1.0", "ce_id", id, "ce_source", "/leasehold-java", "ce_type", type,
                "ce_subject", subject, "content-type", "application/json")
                .forEach((name, value) -> record.headers().add(name, Wire.utf8(value)));
        if (traceparent != null) {
            record.headers().add("ce_traceparent", Wire.utf8(traceparent));
        }
        return record;
    }
}
