package leasehold.spring;

import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The {@code leasehold.*} properties that say which of the application's beans the client uses.
 *
 * @param database Name of the DataSource bean whose guarded rows runs pin and verify, and whose queries they watch.
 * @param useSpringKafka Whether to connect with the brokers, TLS and SASL settings of spring.kafka.
 * @param useApplicationMapper Whether payloads and results use the application's Jackson mapper. By default they do in
 *     the starter for Spring Boot 4, and not in the one for Spring Boot 3.
 */
@ConfigurationProperties("leasehold")
record BeanProperties(String database, @DefaultValue("false") boolean useSpringKafka, Boolean useApplicationMapper) {}
