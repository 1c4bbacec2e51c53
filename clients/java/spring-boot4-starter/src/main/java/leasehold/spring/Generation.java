package leasehold.spring;

import leasehold.Leasehold;
import leasehold.Mapper;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;

/** What this starter does differently from the one for Spring Boot 3. */
final class Generation {
    static final int BOOT = 4;
    static final String HEALTH_CLASS_NAME = "org.springframework.boot.health.contributor.HealthIndicator";

    private Generation() {}

    /** Jackson 3's, or else Jackson 2's. Null if the application has no single mapper. */
    static Mapper mapper(BeanFactory beans) {
        Mapper found = SpringTransactions.isPresent("tools.jackson.databind.json.JsonMapper")
                ? Jackson3Mapper.find(beans) : null;
        var older = beans.getBeanProvider(com.fasterxml.jackson.databind.ObjectMapper.class).getIfUnique();
        return found != null || older == null ? found : Mapper.of(older);
    }

    record Indicator(Leasehold client) implements HealthIndicator {
        @Override
        public Health health() {
            try {
                client.checkHealth();
                return Health.up().build();
            } catch (RuntimeException error) {
                return Health.down(error).build();
            }
        }
    }
}
