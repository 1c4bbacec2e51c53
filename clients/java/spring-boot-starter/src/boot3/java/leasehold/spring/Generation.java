package leasehold.spring;

import com.fasterxml.jackson.databind.ObjectMapper;
import leasehold.Leasehold;
import leasehold.Mapper;
import org.springframework.beans.factory.BeanFactory;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;

/** What this starter does differently from the one for Spring Boot 4. */
final class Generation {
    static final int BOOT = 3;
    static final String HEALTH_CLASS_NAME = "org.springframework.boot.actuate.health.HealthIndicator";

    private Generation() {}

    /** Null if the application has no single mapper. */
    static Mapper mapper(BeanFactory beans) {
        ObjectMapper jackson = beans.getBeanProvider(ObjectMapper.class).getIfUnique();
        return jackson == null ? null : Mapper.of(jackson);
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
