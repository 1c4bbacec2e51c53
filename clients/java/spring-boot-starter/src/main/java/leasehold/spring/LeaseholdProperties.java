package leasehold.spring;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import leasehold.Leasehold;
import leasehold.annotation.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The {@code leasehold.*} properties. Those that are absent keep the client's defaults.
 *
 * @param brokers Kafka bootstrap servers. The default is LEASE_BROKERS, or localhost:9092.
 * @param topicPrefix Prefix of the topics, as on the coordinators. The default is LEASE_TOPIC_PREFIX.
 * @param name Name of the service, which begins the holder names that operators see.
 * @param kafka Properties for the Kafka clients, such as security.protocol.
 * @param answerTimeout How long a call waits for its result.
 * @param drainTimeout How long shutdown waits for running items, and then for runs.
 * @param workersEnabled Whether item handlers start.
 */
@ConfigurationProperties("leasehold")
public record LeaseholdProperties(
        @Nullable List<String> brokers,
        @Nullable String topicPrefix,
        @Nullable String name,
        @DefaultValue Map<String, String> kafka,
        @DefaultValue("30s") Duration answerTimeout,
        @DefaultValue("30s") Duration drainTimeout,
        @DefaultValue("true") boolean workersEnabled) {

    void applyTo(Leasehold.Builder builder) {
        builder.kafka(kafka).answerTimeout(answerTimeout);
        Optional.ofNullable(brokers).map(list -> String.join(",", list)).ifPresent(builder::brokers);
        Optional.ofNullable(topicPrefix).ifPresent(builder::topicPrefix);
        Optional.ofNullable(name).ifPresent(builder::name);
    }
}
