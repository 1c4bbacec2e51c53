package leasehold.spring;

import leasehold.Leasehold;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;

/** Spring Boot 4 moved the health classes. Only the indicator that fits the application is loaded. */
final class HealthIndicators {
    private HealthIndicators() {}

    record Boot3(Leasehold client) implements org.springframework.boot.actuate.health.HealthIndicator {
        @Override
        public org.springframework.boot.actuate.health.Health health() {
            if (!client.isEnabled()) {
                return org.springframework.boot.actuate.health.Health.unknown().withDetail("enabled", false).build();
            }
            try {
                client.checkHealth();
                return org.springframework.boot.actuate.health.Health.up().build();
            } catch (RuntimeException error) {
                return org.springframework.boot.actuate.health.Health.down(error).build();
            }
        }
    }

    record Boot4(Leasehold client) implements HealthIndicator {
        @Override
        public Health health() {
            if (!client.isEnabled()) {
                return Health.unknown().withDetail("enabled", false).build();
            }
            try {
                client.checkHealth();
                return Health.up().build();
            } catch (RuntimeException error) {
                return Health.down(error).build();
            }
        }
    }
}
