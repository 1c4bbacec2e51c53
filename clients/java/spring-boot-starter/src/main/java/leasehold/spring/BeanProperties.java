package leasehold.spring;

import org.springframework.boot.context.properties.ConfigurationProperties;

/**
 * The {@code leasehold.*} properties that say which of the application's beans the client uses.
 *
 * @param database Name of the DataSource bean whose guarded rows runs pin and verify, and whose queries they watch.
 */
@ConfigurationProperties("leasehold")
record BeanProperties(String database) {}
