package leasehold.internal.backend;

import java.util.Map;
import leasehold.internal.link.Kafka;

/** The backend of production, which replaces nothing in the database. */
public final class KafkaBackend extends Kafka implements Backend {
    public KafkaBackend(Map<String, Object> properties, String prefix) {
        super(properties, prefix);
    }
}
