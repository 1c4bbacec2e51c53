package leasehold.spring;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import leasehold.Leasehold;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/** The {@code leasehold.*} properties. Those that are absent keep the client's defaults. */
@ConfigurationProperties("leasehold")
public record LeaseholdProperties(
        List<String> brokers,
        String topicPrefix,
        String name,
        @DefaultValue Map<String, String> kafka,
        @DefaultValue("30s") Duration answerTimeout,
        @DefaultValue("30s") Duration drainTimeout,
        @DefaultValue("true") boolean workersEnabled) {

    Leasehold.Builder toBuilder() {
        var builder = Leasehold.builder().kafka(kafka).answerTimeout(answerTimeout);
        Optional.ofNullable(brokers).map(list -> String.join(",", list)).ifPresent(builder::brokers);
        Optional.ofNullable(topicPrefix).ifPresent(builder::topicPrefix);
        Optional.ofNullable(name).ifPresent(builder::name);
        return builder;
    }
}
