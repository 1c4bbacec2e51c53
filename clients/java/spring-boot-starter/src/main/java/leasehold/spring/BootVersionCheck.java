package leasehold.spring;

import org.springframework.boot.SpringBootVersion;
import org.springframework.context.ApplicationContextInitializer;
import org.springframework.context.ConfigurableApplicationContext;

/** Names a Spring Boot version that does not fit the starter, before a linkage error can. */
final class BootVersionCheck implements ApplicationContextInitializer<ConfigurableApplicationContext> {
    @Override
    public void initialize(ConfigurableApplicationContext context) {
        String version = SpringBootVersion.getVersion();
        String[] parts = version.split("\\.");
        int major = Integer.parseInt(parts[0]);
        if (major < 3 || major == 3 && Integer.parseInt(parts[1]) < 5) {
            throw new IllegalStateException("Leasehold's starter needs Spring Boot 3.5 or later, but this is " + version
                    + "; upgrade it, or use leasehold-client alone");
        }
    }
}
