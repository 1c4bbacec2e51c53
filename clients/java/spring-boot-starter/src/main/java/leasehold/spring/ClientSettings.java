package leasehold.spring;

import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Clock;
import java.util.HashMap;
import java.util.Map;
import leasehold.LeaseObserver;
import leasehold.Leasehold;
import leasehold.Mapper;
import leasehold.Tracing;
import org.springframework.beans.factory.config.ConfigurableListableBeanFactory;
import org.springframework.boot.SpringBootVersion;
import org.springframework.kafka.core.KafkaAdmin;

/** Configures a client from the application's properties and beans. */
record ClientSettings(ConfigurableListableBeanFactory beans, LeaseholdProperties properties, BeanProperties uses) {
    private static final String CONNECTION_KEYS = "bootstrap\\.servers|client\\.dns\\.lookup|(security|sasl|ssl)\\..*"
            + "|config\\.providers.*|org\\.springframework\\.boot\\.ssl\\.SslBundle";

    Leasehold.Builder toBuilder() {
        Leasehold.Builder client = Leasehold.builder().enabled(uses.enabled());
        if (uses.enabled() && uses.useSpringKafka()) {
            client.kafka(springKafka());
        }
        properties.applyTo(client);
        if (uses.database() != null) {
            client.database(Databases.named(beans, uses.database()));
        }
        client.application(new ApplicationBeans(beans, uses.database() == null, "", new DeclaredJobs(beans)));
        beans.getBeanProvider(LeaseObserver.class).ifUnique(client::observer);
        beans.getBeanProvider(Clock.class).ifUnique(client::clock);
        beans.getBeanProvider(Tracing.class).ifUnique(client::tracing);
        return client.mapper(mapper());
    }

    /** On Spring Boot 3, items that are already queued were written with the client's own mapper. */
    private Mapper mapper() {
        if (uses.useApplicationMapper() == null) {
            return SpringBootVersion.getVersion().startsWith("3.") ? null : applicationMapper();
        }
        Mapper mapper = uses.useApplicationMapper() ? applicationMapper() : null;
        if (uses.useApplicationMapper() && mapper == null) {
            throw new IllegalStateException("leasehold.use-application-mapper needs one primary Jackson mapper bean");
        }
        return mapper;
    }

    /** Jackson 3's, or else Jackson 2's. Null if the application has no single mapper. */
    private Mapper applicationMapper() {
        Mapper found = SpringTransactions.isPresent("tools.jackson.databind.json.JsonMapper")
                ? Jackson3Mapper.find(beans) : null;
        ObjectMapper older = beans.getBeanProvider(ObjectMapper.class).getIfUnique();
        return found != null || older == null ? found : Mapper.of(older);
    }

    private Map<String, Object> springKafka() {
        Map<String, Object> settings = SpringTransactions.isPresent("org.springframework.kafka.core.KafkaAdmin")
                ? Admin.settings(beans) : null;
        if (settings == null) {
            throw new IllegalStateException("leasehold.use-spring-kafka needs the KafkaAdmin bean of Spring Boot's "
                    + "Kafka support; add that, or set leasehold.brokers and leasehold.kafka.* instead");
        }
        settings.keySet().removeIf(key -> !key.matches(CONNECTION_KEYS));
        return settings;
    }

    /** Loaded only if the application has the optional library. */
    private static final class Admin {
        /** Unlike the properties, the bean also knows service connections and SSL bundles. */
        static Map<String, Object> settings(ConfigurableListableBeanFactory beans) {
            KafkaAdmin admin = beans.getBeanProvider(KafkaAdmin.class).getIfUnique();
            return admin == null ? null : new HashMap<>(admin.getConfigurationProperties());
        }
    }
}
