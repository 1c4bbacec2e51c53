package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import leasehold.spring.Leased;
import leasehold.spring.LeaseholdAutoConfiguration;
import org.junit.jupiter.api.Test;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.actuate.health.Status;
import org.springframework.boot.autoconfigure.AutoConfigurations;
import org.springframework.boot.test.context.runner.ApplicationContextRunner;
import org.springframework.scheduling.annotation.Scheduled;

/** An application on a machine without Leasehold. */
class DisabledTest {
    public static class Reports {
        @Scheduled(cron = "-")
        @Leased(kind = "settlement", name = "nightly")
        public void nightly() {
            throw new IllegalStateException("it has run unprotected");
        }

        @Leased(kind = "settlement", name = "asked")
        public void onRequest() {
            throw new IllegalStateException("it has run unprotected");
        }
    }

    @Test
    void noLeasedMethodRunsAndTheHealthIsNotDown() {
        new ApplicationContextRunner().withConfiguration(AutoConfigurations.of(LeaseholdAutoConfiguration.class))
                .withPropertyValues("leasehold.enabled=false").withBean(Reports.class).run(beans -> {
                    Reports reports = beans.getBean(Reports.class);
                    reports.nightly();
                    assertThatThrownBy(reports::onRequest).hasMessageContaining("leasehold.enabled=false");
                    assertThat(beans.getBean(HealthIndicator.class).health().getStatus()).isEqualTo(Status.UNKNOWN);
                });
    }
}
