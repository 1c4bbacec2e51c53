package leasehold.spring;

import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The {@code leasehold.*} properties that say which of the application's beans the client uses.
 *
 * @param database Name of the DataSource bean whose guarded rows runs pin and verify, and whose queries they watch.
 *     By default, the only or primary one is used where it has a guard; "none" prevents that.
 * @param useSpringKafka Whether to connect with the brokers, TLS and SASL settings of spring.kafka.
 * @param useApplicationMapper Whether payloads and results use the application's Jackson mapper. By default they do on
 *     Spring Boot 4, and not on Spring Boot 3.
 * @param checkDataSources Whether DataSource beans are proxied, so that the writes of leased work are also checked
 *     outside Spring's transactions.
 * @param enabled Whether the client connects. If false, the application starts with its beans, and no job, run or
 *     worker does. Saves still reach the outbox.
 */
@ConfigurationProperties("leasehold")
record BeanProperties(
        String database, @DefaultValue("false") boolean useSpringKafka, Boolean useApplicationMapper,
        @DefaultValue("true") boolean checkDataSources, @DefaultValue("true") boolean enabled) {}
